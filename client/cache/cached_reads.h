// Reads from the application's own memory: the item cache with the lanes that fill it
// (docs/internals/cache-protocol.md).
//
// A read looks into memory on the caller's thread, without a lock. On a miss it goes to the
// executor. There reads of one key that miss at the same time become one fill; what can't be filled
// (a key that is not asked for often enough, a node without a lane, any error) goes the way of
// every request, through the router.
//
// Invariants
//   1. A read that had begun when a fill was asked for may be answered by it in any case. One that
//      joined it later is only if the grant holds at that moment, so that the answer is current in
//      every read that is under way; otherwise those that joined have one more fill, together.
//   2. Every read gets exactly one answer, by its deadline at the latest.
//
// Threads: the methods that read, ReleaseBeforeWrite, the counts and memory by any; everything else
// on the executor. The executor is stopped before it is destroyed.
#ifndef RINGLEADER_CLIENT_CACHE_CACHED_READS_H_
#define RINGLEADER_CLIENT_CACHE_CACHED_READS_H_

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "client/cache/cache_keys.h"
#include "client/cache/cache_lane.h"
#include "client/cache/cache_routes.h"
#include "client/cache/fill_credit.h"
#include "client/cache/invalidation_notices.h"
#include "client/cache/item_cache.h"
#include "client/cache/item_watches.h"
#include "client/cache/lease_policy.h"
#include "client/cache/page_holds.h"
#include "client/cache/read_sections.h"
#include "client/routing/request_sender.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/random.h"
#include "common/metrics/counters.h"
#include "ringleader/client.h"

namespace ringleader::client {

class CachedReads : private CacheLane::Observer {
 public:
  // How old an eventually consistent read from memory may be.
  static constexpr Duration kEventualStaleMax = std::chrono::seconds(5);
  // And how long it waits for the leader's grant, before it asks whichever replica answers.
  static constexpr Duration kEventualFillMax = std::chrono::milliseconds(200);

  // All outlive it. `options.bytes_max` is not 0. `application`: where on_invalidated runs, if
  // there is one; stopped before this is destroyed.
  CachedReads(const CacheOptions& options, RequestSender& router, Network& network,
              Executor& executor, Clock& clock, Random random, const CacheLaneOptions& lane = {},
              Executor* application = nullptr);
  ~CachedReads() override;

  // The key under which an item would be in memory. None: the key is invalid, or its table is not
  // cached.
  std::optional<std::string> KeyOf(absl::string_view table, const Item& key,
                                   const ReadOptions& options) const;
  // None: it is not in memory, or is of what is not cached.
  std::optional<ReadResult> Find(absl::string_view table, const Item& key,
                                 const ReadOptions& options);
  // From memory or by a fill. `done` on the executor. `is_watched`: see ReadResult.
  using ReadDone = absl::AnyInvocable<void(data::v1::Response, bool is_watched)>;
  void Read(std::string key, const ReadOptions& options, data::v1::Request request, ReadDone done);

  // Like Find and Read, for a Query. `read` gets a packed page (page_forms.h).
  bool FindPage(const data::v1::Request& query, absl::FunctionRef<void(absl::string_view)> read);
  void ReadPage(data::v1::Request query, ResponseCallback done);
  // Returns whether FindPage would find the page that was read at this log index. It counts no hit.
  bool HoldsPage(const data::v1::Request& query, uint64_t index) const;

  // Makes the caches drop and release the items that `request` writes, and their collections, so
  // that the leader need not ask for them. The caches must have the same tables.
  static void ReleaseBeforeWrite(absl::Span<CachedReads* const> caches,
                                 const data::v1::Request& request);

  // Carries out any request, for a process that routes those of others. What is in memory is
  // answered at once, `done` inside; otherwise `done` runs on the executor. An eventually
  // consistent read is answered from memory too, but brings nothing into it: any replica may answer
  // it. In a gateway, a miss that FillCredit keeps from the cache goes to `cold_router`, if that is
  // given, and `done` runs on that router's executor.
  void Execute(data::v1::Request request, ResponseCallback done,
               RequestSender* cold_router = nullptr);

  // Drops the attributes of a cached item, and keeps its version and its lease. Execute then misses
  // the item. It is for an owner that holds the item itself, and reads with no other method.
  void KeepOnlyVersion(const std::string& key);

  CacheStatistics statistics() const;
  // `reason` is a place in kUncachedNames.
  uint64_t uncached(size_t reason) const { return uncached_[reason]; }
  void CountUncached(Uncached reason, uint64_t reads = 1) {
    uncached_[static_cast<size_t>(reason)].fetch_add(reads, std::memory_order_relaxed);
  }
  // Receives the outcome and latency of each read that the cache did not answer. Precedes Start.
  using OnMiss = std::function<void(data::v1::Request::OperationCase, data::v1::Error, Duration)>;
  void ReportMissesTo(OnMiss on_miss) { on_miss_ = std::move(on_miss); }
  const ItemCache& memory() const { return cache_; }
  const CacheKeys& keys() const { return keys_; }
  void LendTo(ItemCache::Borrowers& borrowers) { cache_.LendTo(borrowers); }
  ItemWatches& watches() { return watches_; }

  void Start();
  // Before Shutdown, so that nobody has to wait for what is held here: nothing is kept any more,
  // and all is given back. `done` is called when the nodes have taken that in, or after kLeaveMax
  // or a lease's life, whichever is shorter.
  static constexpr Duration kLeaveMax = std::chrono::milliseconds(500);
  void Leave(absl::AnyInvocable<void()> done);
  // Answers every read.
  void Shutdown();
  // Nothing waits for its turn.
  bool IsIdle() {
    MutexLock lock(mutex_);
    return incoming_.empty();
  }

 private:
  struct Reader {
    Duration stale_max{0};
    bool is_filling = true;  // a miss may be worth a grant
    data::v1::Request request;
    ReadDone done;
    Duration began{0};
    Duration timeout{0};
    std::optional<model::Projection> projection = std::nullopt;  // of a Get
  };
  // Readers that wait for one item.
  struct Flight {
    uint64_t number = 0;  // an answer to an earlier flight of the key is not this one's
    size_t early = 0;     // so many of the readers, the first, were there when it was asked for
    std::vector<Reader> readers;
  };

  static Duration StaleMaxOf(const ReadOptions& options);
  // Returns false if the projection of a Get is invalid.
  bool TakeProjection(Reader& reader) const;
  std::optional<data::v1::Response> AnswerFromMemory(const std::string& key, const Reader& reader,
                                                     ItemCache::Found* found);
  // An empty key marks a read that cannot be cached.
  void BeginSoon(std::string key, Reader reader);
  void TakeIncoming();
  void WatchMap();
  void Begin(std::string key, Reader reader);
  std::optional<Uncached> ObjectionTo(const std::string& key, const Reader& reader) const;
  void Fly(const std::string& key, std::vector<Reader> readers);
  void ReadAlone(const std::string& key, Reader reader);
  Duration LeftOf(const Reader& reader) const;
  void NoteSize(const data::v1::Response& response);
  void NoteDenial(const std::string& key, const CacheLane::Answer& answer, size_t readers);
  void Filled(const std::string& key, uint64_t flight, const CacheLane& lane,
              std::optional<CacheLane::Answer> answer);
  void AnswerMiss(Reader& reader, data::v1::Response response, bool is_watched);
  // Reports the result to the lease policy, unless `judged_key` is empty.
  void AskRouter(Reader reader, std::string judged_key = "");
  void ReleaseWritten(const std::string& key);
  std::atomic<bool>& WasLeased(uint64_t table) {
    return leased_tables_[table % leased_tables_.size()];
  }
  void Invalidated(const ItemCache::Dropped& item) override {
    policy_.Invalidated(item.key, item.hits);
  }
  void PageGranted(const std::string& key, const cache::v1::Filled& grant,
                   const data::v1::Page& page,
                   const std::shared_ptr<const GrantDeadline>& deadline) override;
  void CollectionInvalidated(const std::string& key, const GrantDeadline* deadline) override {
    holds_.Invalidate(key, deadline);
  }
  void Inserted(const std::string& key, uint64_t version,
                const std::shared_ptr<const GrantDeadline>& deadline,
                const std::vector<ItemCache::Dropped>& dropped) override;
  void Erased(const std::string& key, const GrantDeadline* deadline) override;
  void DeadlineRevoked() override;
  void Revoked() override { LetGo(cache_.Clear()); }
  void LetGo(const std::vector<ItemCache::Dropped>& dropped);
  void GiveBack(const ItemCache::Dropped& dropped);
  void TendSoon(Duration within = CacheLane::kTendPeriod);
  void Tend();
  void ExpireReaders();

  RequestSender& router_;
  Executor& executor_;
  ItemCache cache_;
  CacheKeys keys_;
  LeasePolicy policy_;
  const std::unique_ptr<FillCredit> credit_;  // null unless it is a gateway's
  PageHolds holds_{cache_, policy_, [this](const std::string& page) { watches_.Gone(page); }};
  ItemWatches watches_{cache_, policy_, executor_};
  CacheRoutes routes_;
  OnMiss on_miss_;
  std::array<std::atomic<bool>, 256> leased_tables_{};  // writes to other tables release nothing
  std::array<std::atomic<uint64_t>, kUncachedNames.size()> uncached_{};
  StripedCounter misses_;   // reads that went on to the cluster
  StripedCounter expired_;  // of them, those of an item whose grant had run out
  StripedCounter joined_;   // of them, those that another one's request answered
  Mutex mutex_;
  // Reads that the executor has not taken yet, with their keys.
  std::vector<std::pair<std::string, Reader>> incoming_ ABSL_GUARDED_BY(mutex_);
  // By table: until when, and why, a Get with a projection does not ask for the whole item.
  std::map<uint64_t, std::pair<Duration, Uncached>> whole_items_denied_;
  std::unique_ptr<InvalidationNotices> notices_;  // null: nobody wants them
  std::map<std::string, Flight> flights_;         // by key
  uint64_t last_flight_ = 0;
  size_t readers_ = 0;     // of flights_
  double item_bytes_ = 0;  // of what was read lately
  Duration unused_looked_at_{0};
  TimerId tend_timer_ = 0;
  Duration tend_pause_{0};  // of that timer
  bool is_shut_down_ = false;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CACHE_CACHED_READS_H_
