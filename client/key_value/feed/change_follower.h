// ChangeFollower is the feed of one prefix: it follows the shards of the bucket's stream, and
// begins with the present entries (node/prefixes.md).
//
// The start needs no snapshot, as in Netflix's DBLog. A shard reads its entries page by page.
// Before a page is delivered, so are the shard's changes up to the log index at which that page was
// read, without the keys beyond the **cursor**, the last key of the previous page.
//
// Invariants
//   1. The position changes only by a response that is delivered, or that has nothing to deliver.
//   2. For each shard, the deliveries so far give the keys up to its cursor as they were just
//   before
//      its next sequence, and no other key.
//   3. A shard is idle only if its notice was armed before the read that found its end.
//   4. It buffers a few responses at most, and one page once its reader has paused for a second.
//
// Threads: the connection's executor.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_FEED_CHANGE_FOLLOWER_H_
#define RINGLEADER_CLIENT_KEY_VALUE_FEED_CHANGE_FOLLOWER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/key_value/feed/feed_position.h"
#include "client/key_value/opened_table.h"
#include "client/key_value/watches/prefix_notice.h"
#include "ringleader/bucket_feed.h"

namespace ringleader::key_value {

struct FeedStep {
  ChangeBatch batch;
  bool renews_position =
      false;  // the program has not had a batch for long, and should get this one
};

class ChangeFollower : public std::enable_shared_from_this<ChangeFollower> {
 public:
  using Pointer = std::shared_ptr<ChangeFollower>;

  // Checks the position, and reads nothing yet. A follower lasts until Close, or the runtime's end.
  static void Open(const OpenedTable& bucket, absl::string_view prefix, const FeedOptions& options,
                   Callback<Pointer> done);
  ChangeFollower(OpenedTable bucket, BucketPrefix prefix, FeedPosition position, uint32_t limit);

  // Passes the next changes to `done`, or none after `wait`. It may do so before it returns.
  void Next(Duration wait, Callback<FeedStep> done);
  void Close();

  // These return the reads for which a caller needs the permission.
  data::v1::Request EntriesRead() const { return prefix_.Query(); }
  data::v1::Request ChangesRead() const { return ReadOfChanges({}); }

 private:
  struct Shard {
    bool is_loaded() const { return at.next() != 0 && at.cursor().empty(); }

    FeedPosition::Shard at;
    std::optional<data::v1::Response> page = std::nullopt;  // it waits for the changes before it
    std::shared_ptr<PrefixNotice> notice = nullptr;
    bool is_due = true;
    bool is_busy = false;  // it has a read under way, or a response in `ready_`
    bool is_resting = false;
    bool wants_notice = false;
    Duration poll_pause{0};
  };
  using Changes = std::vector<BucketChange>;

  void Pump();
  void Answer(absl::StatusOr<Changes> changes);
  void SetTimer(Duration delay);
  void OnTimer();
  void RefreshLater();

  void StartReads();
  void StartRead(Shard& shard);
  void ArmAndRead(Shard& shard);
  void Send(uint64_t id, data::v1::Request request);
  void Receive(uint64_t id, data::v1::Response response);
  data::v1::Request ReadOfPage(const FeedPosition::Shard& at) const;
  data::v1::Request ReadOfChanges(const FeedPosition::Shard& at) const;

  absl::StatusOr<Changes> Take(Shard& shard, data::v1::Response response);
  absl::StatusOr<Changes> TakePage(Shard& shard, data::v1::Response response);
  absl::StatusOr<Changes> TakeChanges(Shard& shard, const data::v1::Response& response);
  void AwaitChanges(Shard& shard, size_t records);
  void Rest(Shard& shard, Duration pause);
  void Split(Shard& parent, const coordinator::v1::Split& split);

  const OpenedTable bucket_;
  Runtime& runtime_ = bucket_.runtime();
  const BucketPrefix prefix_;
  const uint32_t limit_;
  const uint64_t id_ = runtime_.NewId();
  FeedPosition position_;  // without its shards
  std::map<uint64_t, Shard> shards_;
  std::deque<std::pair<uint64_t, data::v1::Response>> ready_;  // with the id of the shard
  uint64_t last_started_ = 0;                                  // the shards take turns
  Callback<FeedStep> waiter_;
  TimerId timer_ = 0;  // ends the wait, or without one notices a reader that has paused
  bool is_paused_ = true;
  bool is_closed_ = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_FEED_CHANGE_FOLLOWER_H_
