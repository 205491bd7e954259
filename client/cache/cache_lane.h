// A client's cache session with one node: the lane on which the node grants items, renews what it
// granted and takes it back (docs/internals/cache-protocol.md).
//
// Invariants
//   1. What the node sent is taken in its order. An invalidation is acknowledged after no lookup
//      that begins can find the entry any more.
//   2. A stream is one incarnation: its deadlines are extended by its own answers only, and by each
//      from when its request was made, which is before it was sent.
//   3. What memory dropped is given back to the node that granted it, by the fill that brought it.
//      It then costs no invalidation, and no place there.
//   4. A fill gets exactly one answer; none was to be had if the stream ends before.
//
// A partition is renewed while it has entries that are read. Otherwise its grants lapse, and the
// next grant there revives them. A stream that leaves a request unanswered for
// `answer_max` is ended. Outstanding requests are bounded.
//
// Threads: the executor; of its streams' events, those that come after it is gone find nothing.
#ifndef RINGLEADER_CLIENT_CACHE_CACHE_LANE_H_
#define RINGLEADER_CLIENT_CACHE_CACHE_LANE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "client/cache/grant_deadline.h"
#include "client/cache/item_cache.h"
#include "client/protocol/cache_frames.h"
#include "common/async/backoff.h"
#include "common/async/loop.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/net/network.h"
#include "ringleader/cache/v1/cache.pb.h"

namespace ringleader::client {

struct CacheLaneOptions {
  size_t fills_max = 4096;  // outstanding
  size_t reads_max = 256;   // of them, those for no grant: a fill waits for what is before it
  Duration answer_max = std::chrono::seconds(3);
  // Who waits for a fill asks elsewhere after this; the grant that may still come is taken.
  Duration fill_wait_max = answer_max;
  // Between two attempts to open a stream, doubling while none is answered.
  Duration reopen_min = std::chrono::milliseconds(50);
  Duration reopen_max = std::chrono::seconds(5);
  // A partition is renewed for at least this long after its last use.
  Duration unused_min = std::chrono::seconds(5);
  // These go into the message Open.
  std::string name = {};
  bool is_gateway = false;
};

class CacheLane : public std::enable_shared_from_this<CacheLane> {
 public:
  struct Answer {
    data::v1::Response response;
    // Granted, and at this moment neither taken back nor over: the answer holds for every read that
    // is under way now, whenever it began.
    bool holds_now = false;
    std::optional<cache::v1::Denial> denial = std::nullopt;  // none: it was granted
  };
  // Told of what the lane did to memory, before it does anything else.
  class Observer {
   public:
    virtual ~Observer() = default;
    // An item came in, and `dropped` made room for it, of whichever lane; or it is among them
    // itself.
    virtual void Inserted(const std::string& key, uint64_t version,
                          const std::shared_ptr<const GrantDeadline>& deadline,
                          const std::vector<ItemCache::Dropped>& dropped) = 0;
    virtual void Erased(const std::string& key, const GrantDeadline* deadline) = 0;
    // Precedes Erased, with the number of hits that the item had.
    virtual void Invalidated(const ItemCache::Dropped&) {}
    // The observer keeps the pages of queries. It must have removed those of an invalidated
    // collection when it returns.
    virtual void PageGranted(const std::string& /*key*/, const cache::v1::Filled&,
                             const data::v1::Page&, const std::shared_ptr<const GrantDeadline>&) {}
    virtual void CollectionInvalidated(const std::string& /*key*/, const GrantDeadline*) {}
    // A partition has revoked its grants. Their entries stay until ItemCache::DropRevoked.
    virtual void DeadlineRevoked() {}
    // The node ended the session because the client's rights have changed.
    virtual void Revoked() {}
  };
  // None: no answer is to be had here; ask elsewhere.
  using FillDone = absl::AnyInvocable<void(std::optional<Answer>)>;

  // All outlive it. `client`: a random number of this process.
  CacheLane(Network& network, Executor& executor, Clock& clock, ItemCache& cache,
            std::string address, uint64_t client, const CacheLaneOptions& options,
            Observer& observer)
      : network_(network),
        executor_(executor),
        clock_(clock),
        cache_(cache),
        address_(std::move(address)),
        client_(client),
        options_(options),
        observer_(observer),
        reopening_(options.reopen_min, options.reopen_max) {}
  ~CacheLane();
  CacheLane(const CacheLane&) = delete;
  CacheLane& operator=(const CacheLane&) = delete;

  // Makes the next stream go through the coordinator or gateway at `relay`.
  void RelayThrough(std::string relay, uint64_t node);

  // Asks for an item or page and its grant, and waits so long at most; `key` is the whole key.
  // False, and `done` is not called: there is no stream at the moment, or it has enough to do.
  bool Fill(data::v1::Request request, const std::string& key, Duration wait_max, FillDone done);
  // Asks for an item alone, for so long at most: what is asked on one stream travels in fewer
  // frames.
  bool Read(data::v1::Request request, Duration wait_max, FillDone done);

  // Answers what is asked for with nothing: all, or that which has waited for its longest time. The
  // grants that still come are taken.
  void GiveUpFills();
  void GiveUpOverdue();

  // Gives back what memory dropped, if this stream was granted it.
  // A release that a write is about to need is sent `at_once`.
  void GiveBack(const ItemCache::Dropped& dropped, bool at_once = false);

  // Renews what is due. Returns the time until the next call, or nothing if none is needed. A new
  // request needs a call within `kTendPeriod`.
  static constexpr Duration kTendPeriod = std::chrono::milliseconds(100);
  std::optional<Duration> Tend();

  // After all was given back: takes no grant any more, and calls `left` when the node has taken
  // that in, or the stream is over.
  void Leave(absl::AnyInvocable<void()> left);
  // Answers everything, and ends the stream.
  void Close();

  // Returns the longest life of its grants.
  Duration LongestLife() const;
  bool is_open() const { return call_ != nullptr; }
  // Returns true if the last stream ended because the relay or the node is of an older release.
  bool is_unsupported() const { return is_unsupported_; }
  uint64_t incarnation() const { return stream_; }

 private:
  class Handler;
  struct Request {
    Instant made;
    std::string key;  // of a fill
    FillDone done;    // null: a renewal, or a fill that was given up
    bool is_fill = false;
    bool is_query = false;
    bool no_grant = false;
    Duration wait_max{0};        // for a fill's answer
    int64_t wall_offset_ns = 0;  // see WallOffsetNs
  };
  // What was granted in one partition and term, by this stream.
  struct Grants {
    std::shared_ptr<GrantDeadline> deadline;
    Duration life{0};  // that the last answer gave
    Instant extended;  // when that was asked for
    Instant used;
    Duration unused_max{0};  // it is renewed for so long after that
    bool is_asked = false;
    bool is_refused = false;
  };
  using PartitionTerm = std::pair<uint64_t, uint64_t>;

  bool Open();
  bool MaySend();
  void FlushSoon();
  void Flush();
  void End(const absl::Status& status);
  void Ask(Request request, data::v1::Request read);
  void Release(uint64_t partition, uint64_t term, const std::string& key, uint64_t fill);
  template <typename Condition>
  void GiveUp(Condition is_given_up);
  void NoteUse(Grants& grants, const Instant& now) const;
  // Returns the time until the next renewal may be due.
  Duration RenewUsed(const Instant& now);
  void Acknowledge(uint64_t partition, uint64_t term, uint64_t number);
  void NoteDenial(cache::v1::Denial denial);
  void Renew(const PartitionTerm& where, Grants& grants, const Instant& now);

  // Of stream number `stream`; ignored if that is over.
  void Taken(uint64_t stream, cache::v1::ToClient message);
  void SendIdle(uint64_t stream);
  void Ended(uint64_t stream, const absl::Status& status);
  void TakeFilled(cache::v1::Filled& filled);
  void TakeRenewed(const cache::v1::Renewed& renewed);
  void TakeInvalidate(const cache::v1::Invalidate& invalidate);
  void TakeRevoke(const cache::v1::Revoke& revoke);

  Network& network_;
  Executor& executor_;
  Clock& clock_;
  ItemCache& cache_;
  std::string address_;
  uint64_t relayed_node_ = 0;  // 0: `address_` is the node's
  bool is_unsupported_ = false;
  const uint64_t client_;
  const CacheLaneOptions options_;
  Observer& observer_;
  async::Loop loop_{executor_};  // for the events of its streams
  // The handler of a stream shares this, so that a frame that leaves costs no task.
  struct Sending {
    Mutex mutex;
    bool is_frame_out ABSL_GUARDED_BY(mutex) = false;  // in the network's hands
    bool wants_idle ABSL_GUARDED_BY(mutex) = false;    // to be told when it is not any more
  };
  std::shared_ptr<Sending> sending_ = std::make_shared<Sending>();  // a new one for each stream
  std::shared_ptr<Call> call_;                                      // null: no stream
  uint64_t stream_ = 0;                                             // the incarnation
  CacheFrames<cache::v1::ToNode> waiting_;                          // to be sent
  bool has_waiting_ = false;                                        // and somebody waits for it
  bool is_flush_posted_ = false;
  bool has_answered_ = false;      // this stream
  Instant heard_;                  // of the node, last
  Instant sent_;                   // the latest frame
  std::optional<Instant> warned_;  // of a probation or a block
  std::optional<Instant> ended_;
  async::Backoff reopening_;
  uint64_t last_number_ = 0;
  std::map<uint64_t, Request> requests_;
  size_t fills_ = 0;  // of requests_
  size_t reads_ = 0;  // of fills_
  std::map<PartitionTerm, Grants> grants_;
  bool is_leaving_ = false;
  uint64_t last_renewal_ = 0;        // whose answer says that it has left
  absl::AnyInvocable<void()> left_;  // null: it does not leave, or has left
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_CACHE_LANE_H_
