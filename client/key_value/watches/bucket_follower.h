// BucketFollower keeps all watched prefixes of one ordered bucket current. It needs one lease, and
// one read for each write, however many prefixes there are. WatchedReads holds the lease, and
// starts a round when it ends.
//
// A round first reads some pages of the prefixes that are not loaded. It then reads the keys that
// were written since its last position (Query.since), until a response reaches the newest write.
// Each key was then read after its last write, so the loaded prefixes are one state. A large prefix
// is loaded over several rounds, and does not hold up the others.
//
// If the node does not know the position, as after an election, all prefixes are loaded again.
//
// A single small prefix needs no position. The request for its lease returns all its keys, which
// saves a round trip. For other prefixes, that request returns the changes.
//
// A lease makes the next write wait for its revocation. While its prefixes change often, a follower
// therefore takes none, and the leader holds each request until the next change.
//
// Threads: the connection's executor. One round is under way at a time.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_WATCHES_BUCKET_FOLLOWER_H_
#define RINGLEADER_CLIENT_KEY_VALUE_WATCHES_BUCKET_FOLLOWER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/key_value/watches/watched_prefixes.h"
#include "client/routing/request_sender.h"

namespace ringleader::key_value {

class BucketFollower {
 public:
  // Gets the bytes that the round has read. It must keep the follower alive.
  using RoundDone = std::function<void(const absl::StatusOr<uint64_t>&)>;

  BucketFollower(std::string bucket, client::RequestSender& router, const Clock& clock,
                 std::shared_ptr<flow::ByteBudget> budget)
      : bucket_(std::move(bucket)), router_(router), prefixes_(clock, std::move(budget)) {}

  WatchedPrefixes& prefixes() { return prefixes_; }

  // Begins a round, and returns the query with which the owner must ask for the lease.
  // While the owner has that lease, the query stays the same.
  data::v1::Request BeginRound(bool has_lease);
  // Takes the response to that query, and does the round's reads. `is_unchanged` returns true while
  // the lease of the previous round lasts. The owner ends the round with Commit or Fail.
  void Continue(const data::v1::Response& leased, std::function<bool()> is_unchanged,
                RoundDone done);
  // Reports that a prefix has a new listener, which must not wait for a change.
  void NoteListener() { last_change_ = busy_until_ = Duration::min(); }
  // Reports the end of a successful round. Returns true if it has awaited a change.
  bool EndRound(bool has_changes);
  // Returns true if the next round has pages to read, and so must not wait for a write.
  bool has_work() const { return prefixes_.has_page_reads(); }

 private:
  struct Round;

  data::v1::Request ChangesOf(const std::string& scope) const;
  void ReadPages(const std::shared_ptr<Round>& round);
  void ReadChanges(const std::shared_ptr<Round>& round);
  void TakeChanges(const std::shared_ptr<Round>& round, const std::string& scope,
                   const data::v1::Response& response);

  const std::string bucket_;
  client::RequestSender& router_;
  WatchedPrefixes prefixes_;
  bool is_large_ = false;                    // it stays so
  std::optional<std::string> small_prefix_;  // that this round's lease reads
  std::optional<std::string> leased_scope_;  // whose changes this round's lease reads
  std::optional<data::v1::Request> lease_query_;
  data::v1::ChangePosition position_;  // of the staged changes; empty if unknown
  // These are times of the router.
  Duration last_change_ = Duration::min();
  Duration busy_until_ = Duration::min();
  std::optional<Duration> awaits_since_;  // of a round that awaits a change
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_WATCHES_BUCKET_FOLLOWER_H_
