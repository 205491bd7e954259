#include "client/cache/cached_reads.h"

#include <algorithm>
#include <utility>

#include "client/cache/page_forms.h"
#include "client/routing/marking_network.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "model/codec/collection_key.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"

namespace ringleader::client {
namespace {

constexpr Duration kMapWait = std::chrono::hours(1);
constexpr std::chrono::milliseconds kStaleMax = std::chrono::hours(24 * 365);
// What an item is taken to have before it has been read.
constexpr size_t kItemBytesExpected = 128;
// Larger ones, on average, take ways on which they hold up no invalidation, if no grant is wanted.
constexpr double kLaneItemBytesMax = 4096;
// A relay cannot tell that its node is unresponsive, so a miss soon asks the router.
constexpr Duration kRelayedFillWait = std::chrono::milliseconds(500);
constexpr Duration kWholeItemRetry = std::chrono::minutes(10);
// How long an item stays that nobody reads: once to twice this.
constexpr Duration kUnusedRound = std::chrono::minutes(2);
constexpr double kItemWeight = 1.0 / 16;  // of the newest in the average

bool IsEventualRead(const data::v1::Request& read) {
  return (read.has_query() ? read.query().consistency() : read.get().consistency()) ==
         data::v1::CONSISTENCY_EVENTUAL;
}

Uncached ReasonOfDenial(cache::v1::Denial denial) {
  constexpr std::array kReasons = {
      Uncached::kOldServer,    Uncached::kNotAllowed,     Uncached::kLeasesOff,
      Uncached::kBeingWritten, Uncached::kLeaderNotReady, Uncached::kLimit,
      Uncached::kTooLarge,     Uncached::kProbation,      Uncached::kBlocked};
  static_assert(kReasons.size() == cache::v1::Denial_ARRAYSIZE);
  return cache::v1::Denial_IsValid(denial) ? kReasons[denial] : Uncached::kLimit;
}

Uncached ReasonOfSilence(const CacheLane& lane) {
  return lane.is_unsupported() ? Uncached::kOldServer : Uncached::kNoSession;
}

void ReportUnleased(const std::string& key, const data::v1::Response& response,
                    LeasePolicy& policy) {
  if (!response.has_page()) return policy.ReadUnleased(key, response.item_version(), false);
  if (response.page().ByteSizeLong() > kCachedPageBytesMax)
    return policy.ReadUnleased(key, 0, true);
  auto checksum = static_cast<uint32_t>(response.page().scanned_bytes());
  for (const std::string& item : response.page().items()) checksum = crc32c::Extend(checksum, item);
  policy.ReadUnleased(key, checksum, false);
}

CacheLaneOptions Named(CacheLaneOptions lane, const std::string& name) {
  lane.name = name;
  return lane;
}

CachedReads::ReadDone IgnoringWatch(ResponseCallback done) {
  return [reply = std::move(done)](data::v1::Response response, bool) mutable {
    reply(std::move(response));
  };
}

}  // namespace

CachedReads::CachedReads(const CacheOptions& options, RequestSender& router, Network& network,
                         Executor& executor, Clock& clock, Random random,
                         const CacheLaneOptions& lane, Executor* application)
    : router_(router),
      executor_(executor),
      cache_(clock, {.bytes_max = options.bytes_max}),
      keys_(options.tables, cache_.sections()),
      policy_(options.bytes_max),
      credit_(lane.is_gateway ? std::make_unique<FillCredit>(options.bytes_max) : nullptr),
      routes_(router, [this, &network, &clock, named = Named(lane, options.name),
                       id = random.Next()](const std::string& address) {
        CacheLane::Observer& observer = *this;
        return MakeMarking<CacheLane>(network, router_.map(), executor_, clock, cache_, address, id,
                                      named, observer);
      }) {
  if (!options.on_invalidated) return;
  CHECK(application != nullptr);
  notices_ =
      std::make_unique<InvalidationNotices>(options.on_invalidated, cache_, *application, clock);
}

CachedReads::~CachedReads() = default;

// --- Any thread ---------------------------------------------------------------------------------

std::optional<std::string> CachedReads::KeyOf(absl::string_view table, const Item& key,
                                              const ReadOptions&) const {
  const ReadSections::Section section(cache_.sections());
  std::string bytes;
  if (!CacheKeys::EncodeKey(keys_.FindTable(table), key, &bytes)) return std::nullopt;
  return bytes;
}

Duration CachedReads::StaleMaxOf(const ReadOptions& options) {
  // Compared as it is given: the longest has no nanoseconds.
  const Duration stale_max = std::min(options.stale_max, kStaleMax);
  return options.consistency == Consistency::kEventual ? std::max(kEventualStaleMax, stale_max)
                                                       : stale_max;
}

std::optional<ReadResult> CachedReads::Find(absl::string_view table, const Item& key,
                                            const ReadOptions& options) {
  thread_local std::string bytes;  // allocated once, not for every read
  const uint64_t tables = keys_.changes();
  ReadSections::Section section(cache_.sections());  // of the table and of the item: one is cheaper
  const model::TableSchema* const schema = keys_.FindTable(table);
  std::optional<ReadResult> result;  // every path returns it, so that it is built in place
  if (!CacheKeys::EncodeKey(schema, key, &bytes)) return result;
  std::optional<model::Projection> projection;
  if (!options.projection.empty() || !options.names.empty()) {
    projection = CacheKeys::ParseProjection(*schema, options.projection, options.names);
    if (!projection.has_value()) return result;
  }
  result.emplace();
  const ItemCache::Found found =
      cache_.Lookup(section, bytes, StaleMaxOf(options), &result->item_version,
                    [&](model::PackedItem item) { item.UnpackTo(&result->item); });
  if (ItemCache::IsMiss(found)) {
    result.reset();
    return result;
  }
  if (projection.has_value()) result->item = projection->Apply(result->item);
  result->found = found == ItemCache::Found::kItem;
  result->incarnation = keys_.IncarnationOf(schema->id);
  result->watched = notices_ != nullptr && keys_.changes() == tables;
  return result;
}

void CachedReads::Read(std::string key, const ReadOptions& options, data::v1::Request request,
                       ReadDone done) {
  Reader reader{
      .stale_max = StaleMaxOf(options), .request = std::move(request), .done = std::move(done)};
  if (!TakeProjection(reader)) key.clear();
  BeginSoon(std::move(key), std::move(reader));
}

bool CachedReads::TakeProjection(Reader& reader) const {
  const data::v1::Get& get = reader.request.get();
  if (!get.has_expressions() || get.expressions().ByteSizeLong() == 0) return true;
  reader.projection = keys_.ProjectionOf(reader.request);
  return reader.projection.has_value();
}

bool CachedReads::FindPage(const data::v1::Request& query,
                           absl::FunctionRef<void(absl::string_view)> read) {
  const std::string key = PackedPageKey(keys_.KeyOfRead(query).value_or(""));
  return !key.empty() && !ItemCache::IsMiss(cache_.LookupPage(key, read));
}

bool CachedReads::HoldsPage(const data::v1::Request& query, uint64_t index) const {
  const auto held = cache_.Peek(PackedPageKey(keys_.KeyOfRead(query).value_or("")));
  return held.has_value() && !held->is_over && held->version == index;
}

void CachedReads::ReadPage(data::v1::Request query, ResponseCallback done) {
  std::string key = PackedPageKey(keys_.KeyOfRead(query).value_or(""));
  BeginSoon(std::move(key), {.request = std::move(query), .done = IgnoringWatch(std::move(done))});
}

void CachedReads::Execute(data::v1::Request request, ResponseCallback done,
                          RequestSender* cold_router) {
  if (!request.has_get() && !request.has_query())
    return router_.Execute(std::move(request), std::move(done));
  std::optional<std::string> key = keys_.KeyOfRead(request);
  const bool is_eventual = IsEventualRead(request);
  Reader reader{.stale_max = is_eventual ? kEventualStaleMax : Duration(0),
                .is_filling = !is_eventual,
                .request = std::move(request)};
  if (!key.has_value() || !TakeProjection(reader)) {
    CountUncached(Uncached::kIneligible);
    return router_.Execute(std::move(reader.request), std::move(done));
  }
  ItemCache::Found found = ItemCache::Found::kMiss;
  auto answer = AnswerFromMemory(*key, reader, &found);
  if (answer.has_value()) return done(*std::move(answer));
  if (credit_ != nullptr && !credit_->MayTry(model::TableInKey(*key))) {
    misses_.Add();
    CountUncached(Uncached::kRarelyRead);
    return (cold_router == nullptr ? router_ : *cold_router)
        .Execute(std::move(reader.request), std::move(done));
  }
  reader.done = IgnoringWatch(std::move(done));
  BeginSoon(*std::move(key), std::move(reader));
}

// In the form of a node's answer.
std::optional<data::v1::Response> CachedReads::AnswerFromMemory(const std::string& key,
                                                                const Reader& reader,
                                                                ItemCache::Found* found) {
  data::v1::Response response;
  uint64_t version = 0;
  if (reader.request.has_query()) {
    *found = cache_.LookupPage(
        key, [&](absl::string_view page) { RestorePage(key, page, *response.mutable_page()); });
  } else {
    bool is_only_version = false;
    *found = cache_.Lookup(key, reader.stale_max, &version, [&](model::PackedItem packed) {
      Item item = packed.Unpack();
      is_only_version = item.empty();
      if (reader.projection.has_value()) item = reader.projection->Apply(item);
      response.set_found(true);
      response.set_item(model::EncodeItem(item));
    });
    if (is_only_version) *found = ItemCache::Found::kMiss;
  }
  if (ItemCache::IsMiss(*found)) return std::nullopt;
  response.set_id(reader.request.id());
  response.set_item_version(version);
  return response;
}

// A real item is never empty, because it has its key.
void CachedReads::KeepOnlyVersion(const std::string& key) {
  const std::optional<ItemCache::Held> held = cache_.Peek(key);
  if (!held.has_value() || held->is_absent) return;
  if (const std::optional<ItemCache::Dropped> whole = cache_.Drop(key, nullptr))
    LetGo(cache_.Insert(key, Item(), held->version, whole->deadline, whole->fill));
}

void CachedReads::ReleaseBeforeWrite(absl::Span<CachedReads* const> caches,
                                     const data::v1::Request& request) {
  if (caches.empty()) return;
  const auto was_leased = [caches](uint64_t table) {
    return std::ranges::any_of(
        caches, [table](CachedReads* each) { return each->WasLeased(table).load(); });
  };
  for (const std::string& key : caches.front()->keys_.WrittenKeys(request, was_leased)) {
    for (CachedReads* const each : caches) {
      if (each->holds_.MayHold(model::CollectionOf(key)) || each->cache_.Peek(key).has_value())
        each->executor_.Post([each, key] { each->ReleaseWritten(key); });
    }
  }
}

void CachedReads::BeginSoon(std::string key, Reader reader) {
  reader.began = router_.Now();
  const Duration timeout = reader.request.timeout_ms() == 0
                               ? router_.options().timeout
                               : Duration(std::chrono::milliseconds(reader.request.timeout_ms()));
  reader.timeout = std::min(timeout, router_.options().timeout_max);
  bool is_full = false;
  bool is_first = false;
  {
    MutexLock lock(mutex_);
    is_full = incoming_.size() >= router_.options().requests_max;
    if (!is_full) {
      is_first = incoming_.empty();
      incoming_.emplace_back(std::move(key), std::move(reader));
    }
  }
  // The router refuses what is too much.
  if (is_full) CountUncached(Uncached::kLimit);
  if (is_full) return AskRouter(std::move(reader));
  if (is_first) executor_.Post([this] { TakeIncoming(); });
}

void CachedReads::TakeIncoming() {
  std::vector<std::pair<std::string, Reader>> incoming;
  {
    MutexLock lock(mutex_);
    incoming.swap(incoming_);
  }
  for (auto& [key, reader] : incoming) Begin(std::move(key), std::move(reader));
}

CacheStatistics CachedReads::statistics() const {
  const ItemCache::Statistics now = cache_.statistics();
  return {.hits = now.hits,
          .misses = misses_.value(),
          .joined = joined_.value(),
          .expired = expired_.value(),
          .inserted = now.inserted,
          .refused = now.refused,
          .invalidated = now.invalidated,
          .evicted = now.evicted,
          .entries = now.entries,
          .bytes = now.bytes,
          .on_probation = uncached(static_cast<size_t>(Uncached::kProbation))};
}

// --- Tables -------------------------------------------------------------------------------------

void CachedReads::Start() {
  keys_.TakeMap(router_.map());
  WatchMap();
}

void CachedReads::WatchMap() {
  router_.WhenMapChanges(kMapWait, [this] {
    if (is_shut_down_) return;
    keys_.TakeMap(router_.map());
    WatchMap();
  });
}

// --- Misses -------------------------------------------------------------------------------------

void CachedReads::Begin(std::string key, Reader reader) {
  if (key.empty()) {
    CountUncached(Uncached::kIneligible);
    return AskRouter(std::move(reader));
  }
  const bool is_page = reader.request.has_query();
  if (!is_shut_down_) {
    // It came into memory while the read waited for its turn, or the read did not look before.
    ItemCache::Found found = ItemCache::Found::kMiss;
    auto answer = AnswerFromMemory(key, reader, &found);
    if (answer.has_value()) return reader.done(*std::move(answer), notices_ != nullptr);
    if (found == ItemCache::Found::kOver) expired_.Add();
  }
  misses_.Add();
  const uint32_t hits = cache_.TakeTableHits(key);
  policy_.CreditTable(key, hits);
  if (credit_ != nullptr && reader.is_filling) credit_->NoteTry(model::TableInKey(key), hits);
  if (const std::optional<Uncached> objection = ObjectionTo(key, reader)) {
    CountUncached(*objection);
    return AskRouter(std::move(reader), std::move(key));
  }
  if (const auto joined = flights_.find(key); joined != flights_.end()) {
    ++readers_;
    joined->second.readers.push_back(std::move(reader));
    return;
  }
  if (!cache_.IsWorthAGrant(key, kItemBytesExpected)) {
    CountUncached(Uncached::kRarelyRead);
    return is_page || reader.projection.has_value() ? AskRouter(std::move(reader))
                                                    : ReadAlone(key, std::move(reader));
  }
  std::vector<Reader> readers;
  readers.push_back(std::move(reader));
  Fly(key, std::move(readers));
}

std::optional<Uncached> CachedReads::ObjectionTo(const std::string& key,
                                                 const Reader& reader) const {
  if (is_shut_down_ || !reader.is_filling) return Uncached::kIneligible;
  if (readers_ >= router_.options().requests_max) return Uncached::kLimit;
  if (reader.projection.has_value()) {
    const auto denied = whole_items_denied_.find(model::TableInKey(key));
    if (denied != whole_items_denied_.end() && router_.Now() < denied->second.first)
      return denied->second.second;
  }
  const bool is_page = reader.request.has_query();
  if (is_page || notices_ == nullptr) return policy_.Objection(key, is_page);
  return notices_->MayWatchMore() ? std::nullopt : std::optional(Uncached::kLimit);
}

// Begins a fill for all of them. There is none for the key.
void CachedReads::Fly(const std::string& key, std::vector<Reader> readers) {
  data::v1::Request request = readers.front().request;
  const CacheRoutes::Route route =
      is_shut_down_ ? CacheRoutes::Route() : routes_.Prepare(key, request);
  CacheLane* const lane = route.lane;
  const uint64_t flight = ++last_flight_;
  Duration wait_max = route.is_relayed ? kRelayedFillWait : Duration::max();
  if (std::ranges::all_of(readers, IsEventualRead, &Reader::request)) wait_max = kEventualFillMax;
  auto filled = [this, flight, key, lane](auto answer) {
    Filled(key, flight, *lane, std::move(answer));
  };
  if (lane == nullptr || !lane->Fill(std::move(request), key, wait_max, std::move(filled))) {
    CountUncached(lane == nullptr ? route.obstacle : ReasonOfSilence(*lane), readers.size());
    for (Reader& reader : readers) AskRouter(std::move(reader));
    return;
  }
  WasLeased(model::TableInKey(key)).store(true, std::memory_order_relaxed);
  readers_ += readers.size();
  const size_t early = readers.size();
  flights_.emplace(key, Flight{flight, early, std::move(readers)});
  TendSoon();
}

// On the lane too: its frames carry more then than two half-empty streams would. What any replica
// may answer goes to whichever the router takes.
void CachedReads::ReadAlone(const std::string& key, Reader reader) {
  data::v1::Request request = reader.request;
  const bool suits = !IsEventualRead(request) && item_bytes_ <= kLaneItemBytesMax;
  const CacheRoutes::Route route = suits ? routes_.Prepare(key, request) : CacheRoutes::Route();
  if (route.lane == nullptr || route.is_relayed) return AskRouter(std::move(reader));
  const auto waiting = std::make_shared<Reader>(std::move(reader));
  const bool is_asked =
      route.lane->Read(std::move(request), LeftOf(*waiting), [this, waiting](auto answer) {
        if (!answer.has_value() || answer->response.error() != data::v1::ERROR_NONE) {
          return AskRouter(std::move(*waiting));
        }
        NoteSize(answer->response);
        AnswerMiss(*waiting, std::move(answer->response), false);
      });
  if (!is_asked) return AskRouter(std::move(*waiting));
  TendSoon();
}

void CachedReads::NoteSize(const data::v1::Response& response) {
  if (response.error() != data::v1::ERROR_NONE) return;
  item_bytes_ += (static_cast<double>(response.item().size()) - item_bytes_) * kItemWeight;
}

// A watcher would read the item again at once, and so take a new lease ahead of the write.
void CachedReads::ReleaseWritten(const std::string& key) {
  if (const auto hold = holds_.Invalidate(std::string(model::CollectionOf(key)), nullptr))
    routes_.Release(*hold, /*at_once=*/true);
  const auto item = watches_.Has(key) ? std::nullopt : cache_.Erase(key, nullptr);
  if (!item.has_value()) return;
  routes_.Release(*item, /*at_once=*/true);
  Invalidated(*item);
  Erased(key, item->deadline.get());
}

void CachedReads::PageGranted(const std::string& key, const cache::v1::Filled& grant,
                              const data::v1::Page& page,
                              const std::shared_ptr<const GrantDeadline>& deadline) {
  if (const auto form = CachedFormOf(key, page)) LetGo(holds_.Insert(key, grant, *form, deadline));
}

void CachedReads::Inserted(const std::string& key, uint64_t version,
                           const std::shared_ptr<const GrantDeadline>& deadline,
                           const std::vector<ItemCache::Dropped>& dropped) {
  const model::TableSchema* const table = keys_.FindTable(model::TableInKey(key));
  const bool is_gone = table == nullptr;
  if (notices_ != nullptr && !is_gone) {
    notices_->Inserted(key, version, deadline, *table);
  }
  // Also of the new entry itself: a lookup may have found it before it had to go.
  LetGo(dropped);
  if (notices_ == nullptr || !is_gone) return;
  // Who finds it sees that the tables are others, and does not count on a notice.
  if (const auto gone = cache_.Drop(key, deadline.get()); gone.has_value()) GiveBack(*gone);
  notices_->Gone(key, nullptr);
}

void CachedReads::LetGo(const std::vector<ItemCache::Dropped>& dropped) {
  for (const ItemCache::Dropped& each : dropped) {
    GiveBack(each);
    watches_.Gone(each.key);
    if (notices_ != nullptr) notices_->Gone(each.key, each.deadline.get());
  }
}

void CachedReads::GiveBack(const ItemCache::Dropped& dropped) {
  if (dropped.collection.empty()) return routes_.Release(dropped);
  if (const auto hold = holds_.Evicted(dropped)) routes_.Release(*hold);
}

void CachedReads::Erased(const std::string& key, const GrantDeadline* deadline) {
  watches_.Gone(key);
  if (notices_ != nullptr) notices_->Gone(key, deadline);
}

void CachedReads::DeadlineRevoked() {
  watches_.EndExpired();
  if (notices_ != nullptr) notices_->Tend([this](const auto& gone) { GiveBack(gone); });
  TendSoon();
}

// A caller may have the right to read a projection but not the whole item.
void CachedReads::NoteDenial(const std::string& key, const CacheLane::Answer& answer,
                             size_t readers) {
  if (!answer.denial.has_value()) return;
  const data::v1::Error error = answer.response.error();
  Uncached reason =
      error == data::v1::ERROR_NONE ? ReasonOfDenial(*answer.denial) : Uncached::kError;
  if (error == data::v1::ERROR_PERMISSION_DENIED) reason = Uncached::kNotAllowed;
  CountUncached(reason, readers);
  if (reason == Uncached::kTooLarge) ReportUnleased(key, answer.response, policy_);
  if (reason != Uncached::kNotAllowed && reason != Uncached::kLeasesOff) return;
  const Duration now = router_.Now();
  std::erase_if(whole_items_denied_, [now](const auto& each) { return each.second.first <= now; });
  // Only the first case is costly to repeat: it leaves a denial in the audit trail.
  const Duration pause =
      error == data::v1::ERROR_PERMISSION_DENIED ? kWholeItemRetry : std::chrono::seconds(1);
  whole_items_denied_.try_emplace(model::TableInKey(key), now + pause, reason);
}

void CachedReads::AnswerMiss(Reader& reader, data::v1::Response response, bool is_watched) {
  if (reader.projection.has_value() && response.found()) {
    const absl::StatusOr<Item> item = model::DecodeItem(response.item());
    if (!item.ok()) return AskRouter(std::move(reader));
    response.set_item(model::EncodeItem(reader.projection->Apply(*item)));
  }
  if (on_miss_)
    on_miss_(reader.request.operation_case(), response.error(), router_.Now() - reader.began);
  response.set_id(reader.request.id());
  reader.done(std::move(response), is_watched);
}

// Invariant 1.
void CachedReads::Filled(const std::string& key, uint64_t flight, const CacheLane& lane,
                         std::optional<CacheLane::Answer> answer) {
  const auto found = flights_.find(key);
  // The time of its readers was over.
  if (found == flights_.end() || found->second.number != flight) return;
  std::vector<Reader> readers = std::move(found->second.readers);
  const size_t early = found->second.early;
  flights_.erase(found);
  readers_ -= readers.size();
  const bool is_read = answer.has_value() && answer->response.error() == data::v1::ERROR_NONE;
  const bool is_watched = is_read && answer->holds_now && notices_ != nullptr &&
                          notices_->IsWatched(key, answer->response.item_version());
  const size_t answered = !is_read ? 0 : answer->holds_now ? readers.size() : early;
  answer.has_value() ? NoteDenial(key, *answer, is_read ? answered : readers.size())
                     : CountUncached(ReasonOfSilence(lane), readers.size());
  for (size_t i = 0; i < answered; ++i) {
    if (i > 0) joined_.Add();
    data::v1::Response response = i + 1 < answered ? answer->response : std::move(answer->response);
    AnswerMiss(readers[i], std::move(response), is_watched);
  }
  if (answered == readers.size()) return;
  readers.erase(readers.begin(), readers.begin() + static_cast<int64_t>(answered));
  if (is_read) return Fly(key, std::move(readers));
  for (Reader& reader : readers) AskRouter(std::move(reader));
}

Duration CachedReads::LeftOf(const Reader& reader) const {
  return reader.timeout - (router_.Now() - reader.began);
}

// With what is left of its time.
void CachedReads::AskRouter(Reader reader, std::string judged_key) {
  const int64_t left_ms = LeftOf(reader) / std::chrono::milliseconds(1);
  reader.request.set_timeout_ms(static_cast<uint32_t>(std::max<int64_t>(1, left_ms)));
  auto answered = [this, operation = reader.request.operation_case(), began = reader.began,
                   key = std::move(judged_key),
                   done = std::move(reader.done)](data::v1::Response response) mutable {
    if (!response.has_page()) NoteSize(response);
    if (!key.empty() && response.error() == data::v1::ERROR_NONE)
      ReportUnleased(key, response, policy_);
    if (on_miss_) on_miss_(operation, response.error(), router_.Now() - began);
    done(std::move(response), false);
  };
  router_.Execute(std::move(reader.request), std::move(answered));
}

// --- What time brings ---------------------------------------------------------------------------

// Only while something is held or asked for.
void CachedReads::TendSoon(Duration within) {
  if (tend_timer_ != 0 && tend_pause_ <= within) return;
  if (tend_timer_ != 0) executor_.Cancel(tend_timer_);
  tend_pause_ = within;
  tend_timer_ = executor_.PostAfter(within, [this] {
    tend_timer_ = 0;
    if (!is_shut_down_) Tend();
  });
}

void CachedReads::Tend() {
  LetGo(cache_.DropRevoked());
  const bool again =
      notices_ != nullptr && notices_->Tend([this](const auto& gone) { GiveBack(gone); });
  const std::optional<Duration> pause = routes_.Maintain();
  ExpireReaders();
  const Duration now = router_.Now();
  if (now - unused_looked_at_ >= kUnusedRound / static_cast<int64_t>(cache_.shards())) {
    unused_looked_at_ = now;
    LetGo(cache_.LetGoOfUnused());
  }
  if (again || !flights_.empty()) TendSoon();
  if (pause.has_value()) TendSoon(notices_ == nullptr ? *pause : CacheLane::kTendPeriod);
}

void CachedReads::ExpireReaders() {
  const Duration now = router_.Now();
  std::vector<Reader> expired;
  for (auto at = flights_.begin(); at != flights_.end();) {
    std::vector<Reader>& readers = at->second.readers;
    for (size_t i = readers.size(); i-- > 1;) {
      if (now - readers[i].began < readers[i].timeout) continue;
      if (i < at->second.early) --at->second.early;
      expired.push_back(std::move(readers[i]));
      readers.erase(readers.begin() + static_cast<int64_t>(i));
    }
    const bool first_is_over = now - readers[0].began >= readers[0].timeout;
    if (!first_is_over) {
      ++at;
      continue;
    }
    // Those that joined go their own way.
    for (Reader& reader : readers) expired.push_back(std::move(reader));
    at = flights_.erase(at);
  }
  readers_ -= expired.size();
  CountUncached(Uncached::kNoSession, expired.size());
  for (Reader& reader : expired) AskRouter(std::move(reader));
}

void CachedReads::Leave(absl::AnyInvocable<void()> done) {
  is_shut_down_ = true;
  struct Leaving {
    size_t lanes;
    absl::AnyInvocable<void()> done;
  };
  const auto leaving = std::make_shared<Leaving>(Leaving{routes_.lanes().size(), std::move(done)});
  const auto end = [leaving] {
    if (leaving->done) std::exchange(leaving->done, nullptr)();
  };
  if (routes_.lanes().empty()) return end();
  for (const ItemCache::Dropped& each : cache_.Clear()) GiveBack(each);
  Duration life(0);
  for (const auto& [route, lane] : routes_.lanes()) {
    life = std::max(life, lane->LongestLife());
    lane->Leave([leaving, end] {
      if (--leaving->lanes == 0) end();
    });
  }
  executor_.PostAfter(std::min(life, kLeaveMax), end);
}

void CachedReads::Shutdown() {
  is_shut_down_ = true;
  for (const auto& [route, lane] : routes_.lanes()) lane->Close();
}

}  // namespace ringleader::client
