#include "node/partition/write/cache_leases.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "model/codec/collection_key.h"
#include "model/codec/key_codec.h"
#include "node/execution/reads.h"

namespace ringleader {
namespace {

// How long a transfer waits for the entry that closes the eras, beyond the wait for leases.
constexpr Duration kCloseWithin = std::chrono::seconds(1);
// How long a transfer may take before this leader grants leases again.
constexpr Duration kTransferWithin = std::chrono::seconds(5);
// After this time a requested transfer is visible in the replica's view, unless it was abandoned.
constexpr Duration kTransferBegins = std::chrono::milliseconds(500);
// Forgetting expired leases visits every leased key.
constexpr Duration kGatePeriod = std::chrono::seconds(1);

// Paces evictions, which run in each round of maintenance.
constexpr size_t kEvictedGrantsAtOnce = 4096;

constexpr std::array kPrefixSpaces = {model::KeySpace::kPrefixLease,
                                      model::KeySpace::kPrefixNotice};

uint32_t WholeMillis(Duration term) {
  return static_cast<uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(term).count());
}

}  // namespace

cache::v1::Event FilledEvent(uint64_t number, data::v1::Response response) {
  cache::v1::Event event;
  event.mutable_filled()->set_number(number);
  *event.mutable_filled()->mutable_response() = std::move(response);
  return event;
}

cache::v1::Denial DenialOf(LeaseGate::Refusal refusal) {
  using enum LeaseGate::Refusal;
  if (refusal == kPending) return cache::v1::DENIAL_BEING_WRITTEN;
  if (refusal == kOff) return cache::v1::DENIAL_LEASES_OFF;
  if (refusal == kTooLarge) return cache::v1::DENIAL_TOO_LARGE;
  if (refusal == kProbation) return cache::v1::DENIAL_PROBATION;
  if (refusal == kBlocked) return cache::v1::DENIAL_BLOCKED;
  const bool passes = refusal == kNoEra || refusal == kStale || refusal == kRevoking;
  return passes ? cache::v1::DENIAL_NOT_READY : cache::v1::DENIAL_LIMIT;
}

uint64_t LeaseMicros(Duration life) {
  return static_cast<uint64_t>(life / std::chrono::microseconds(1));
}

CacheLeases::CacheLeases(const ReplicaContext& context, replication::Term term,
                         const Instant& quiet_since, WritePipeline& pipeline,
                         const ItemLocks& locks)
    : context_(context),
      term_(term),
      pipeline_(pipeline),
      locks_(locks),
      gate_(context.place.options.lease, term, quiet_since, context.state.eras()) {}

// All keys enter at once, so a write waits for one round trip. A new leader does not know which
// prefixes were leased, so a write of a bucket also waits for the era that all of them share.
std::optional<std::string> CacheLeases::EnterGate(const std::string& key) {
  if (gate_.IsIdle()) return std::nullopt;
  std::optional<std::string> blocked;
  std::vector<Invalidation> to_send;
  const auto enter = [&](absl::string_view leased) {
    if (!gate_.IsUntouched(leased) && !gate_.Enter(leased, context_.Now(), &to_send))
      blocked.emplace(leased);
  };
  if (!MUTANT("insert-misses-collection") || context_.state.store().Get(key).ok())
    enter(model::CollectionOf(key));
  if (!MUTANT("write-misses-prefix")) leased_prefixes_.ForEachContaining(key, enter);
  if (gate_.HasEarlier() && !MUTANT("ignores-prefix-era")) {
    const auto table = context_.state.tables().Get(model::TableInKey(key));
    if (table != nullptr && model::BucketKindOf(table->schema.key) != model::BucketKind::kNone)
      enter(model::LeaseKeysOfTable(model::KeySpace::kPrefixLease, table->record.id).start);
  }
  enter(key);
  SendInvalidations(to_send);
  return blocked;
}

void CacheLeases::NotifyWatchers(const replication::Entry& entry) {
  const std::vector<std::string>* const keys =
      watched_prefixes_.empty() ? nullptr : pipeline_.KeysOf(entry);
  if (keys == nullptr || MUTANT("write-sends-no-notice")) return;
  std::vector<Invalidation> to_send;
  for (const std::string& key : *keys) {
    watched_prefixes_.ForEachContaining(
        key, [&](const std::string& watched) { gate_.Notify(watched, &to_send); });
  }
  SendInvalidations(to_send);
}

void CacheLeases::Recall(absl::string_view collection) {
  std::vector<Invalidation> to_send;
  gate_.Recall(collection, context_.Now(), &to_send);
  SendInvalidations(to_send);
}

void CacheLeases::RecallIndexes(const model::TableSchema& table) {
  std::vector<Invalidation> to_send;
  for (const model::IndexSchema& index : table.global_indexes) {
    const model::KeyRange range = model::TableRange(index.id, model::TokenRange());
    gate_.RecallRange(range.start, range.limit, &to_send);
  }
  SendInvalidations(to_send);
}

// A holder that cannot be reached is waited out.
void CacheLeases::SendInvalidations(const std::vector<Invalidation>& invalidations) {
  for (const Invalidation& invalidation : invalidations) {
    CHECK(context_.place.cache_sessions != nullptr) << "a holder without a session";
    cache::v1::Event event;
    const auto address = [&](auto* message) {
      message->set_partition(context_.group);
      message->set_term(term_);
      message->set_number(invalidation.number);
    };
    if (invalidation.key.empty()) {
      address(event.mutable_revoke());
    } else {
      address(event.mutable_invalidate());
      event.mutable_invalidate()->set_key(invalidation.key);
    }
    context_.place.cache_sessions->meters().invalidations.Add(
        invalidation.key.empty() ? gate_.CountsOf(invalidation.session).keys : 1);
    if (!context_.place.cache_sessions->Send(invalidation.session, context_.group,
                                             std::move(event))) {
      gate_.Ended(invalidation.session);
    }
  }
}

bool CacheLeases::MayEndTable(const TableRecord& table) {
  const model::KeyRange range = model::TableRange(table.id, model::TokenRange());
  std::vector<Invalidation> to_send;
  bool open = gate_.EnterRange(range.start, range.limit, context_.Now(), &to_send);
  for (const model::KeySpace space : kPrefixSpaces) {
    const model::KeyRange prefixes = model::LeaseKeysOfTable(space, table.id);
    open &= gate_.EnterRange(prefixes.start, prefixes.limit, context_.Now(), &to_send);
  }
  SendInvalidations(to_send);
  if (open) {
    tables_ending_.erase(table.id);
  } else {
    tables_ending_[table.id] = table;
  }
  return open;
}

// At most one change of eras is unapplied at a time.
void CacheLeases::TendEras() {
  if (era_batch_ != 0 || !context_.state.store().failure().ok()) return;
  const Instant now = context_.Now();
  EraRecord era;
  if (is_revoking_) {
    if (context_.state.eras().empty()) return;
    if (!gate_.IsRevoked(now) && !MUTANT("transfer-closes-early")) return;
    RARE_BRANCH("era: all are closed for a transfer");
    era.change = EraChange::kCloseAll;
  } else if (gate_.HasEarlier() && gate_.EarlierAreOver(now)) {
    RARE_BRANCH("era: earlier ones are closed");
    era.change = EraChange::kCloseEarlier;
  } else if (!eras_wanted_.empty()) {
    RARE_BRANCH("era: some are opened");
    const Duration lease_term = context_.place.options.lease.lease_term;
    era.buckets = context_.state.eras().ToOpen(term_, eras_wanted_, lease_term);
    era.lease_term_ms = WholeMillis(lease_term);
    eras_wanted_.clear();
    if (era.buckets.empty()) return;  // opened since they were asked for
  } else {
    return ShrinkEras(now);
  }
  Batch& batch = pipeline_.Building();
  batch.effects.Era(era);
  era_batch_ = batch.number;
}

// Each open bucket delays writes after a failover. One entry closes all buckets and reopens those
// with leases.
void CacheLeases::ShrinkEras(const Instant& now) {
  const PartitionOptions& options = context_.place.options;
  if (gate_.HasEarlier() || HolderElapsed(eras_shrunk_, now) < options.eras_period) return;
  eras_shrunk_ = now;
  gate_.Maintain(now);
  const EraBuckets held = gate_.HeldBuckets();
  const EraBuckets open = context_.state.eras().Own(term_);
  if (open.count() <= 2 * held.count() + options.eras_spare) return;
  RARE_BRANCH("era: closed where nothing is held");
  EraRecord kept{.lease_term_ms = WholeMillis(options.lease.lease_term)};
  for (size_t bucket = 0; bucket < kEraBuckets; ++bucket) {
    if (held[bucket]) kept.buckets.push_back(static_cast<uint16_t>(bucket));
  }
  gate_.Shrink(held);
  Batch& batch = pipeline_.Building();
  batch.effects.Era({.change = EraChange::kCloseAll});
  if (!kept.buckets.empty() && !MUTANT("shrinks-held")) batch.effects.Era(kept);
  era_batch_ = batch.number;
}

void CacheLeases::BatchFinished(const Batch& batch) {
  if (batch.number != 0 && era_batch_ == batch.number) {
    era_batch_ = 0;  // TendEras repeats a change that was refused
    gate_.Shrunk();
    if (gate_.HasEarlier() && context_.state.eras().Before(term_).none()) gate_.EarlierClosed();
  }
  for (const auto& [table, version] : batch.tables) {
    if (version != kRetiring) continue;
    gate_.LeaveRange(model::TableRange(table, model::TokenRange()).start);
    for (const model::KeySpace space : kPrefixSpaces)
      gate_.LeaveRange(model::LeaseKeysOfTable(space, table).start);
  }
}

void CacheLeases::HandOver(replication::ReplicaId to) {
  handing_over_ = HandingOver{.to = to, .began = context_.Now()};
  RevokeAll();
}

bool CacheLeases::AreAllRevoked() {
  return era_batch_ == 0 && context_.state.eras().empty() && gate_.IsRevoked(context_.Now());
}

// While the entry that closes the eras may still be applied, a new grant would be one that no era
// covers afterwards.
bool CacheLeases::Resume() {
  if (era_batch_ != 0) return false;
  gate_.Resume();
  is_revoking_ = false;
  return true;
}

void CacheLeases::RevokeAll() {
  is_revoking_ = true;
  std::vector<Invalidation> to_send;
  gate_.Revoke(&to_send);
  if (!to_send.empty()) RARE_BRANCH("lease: grants are revoked before a transfer");
  SendInvalidations(to_send);
}

// Active holders stay, because they would take their leases again at once.
void CacheLeases::EvictLapsed(const Instant& now) {
  if (gate_.counts().holders == 0) return;
  if (!std::exchange(has_met_bound_, false) && context_.place.cache_sessions->MayGrant()) return;
  std::vector<Invalidation> to_send;
  gate_.EvictLapsed(kEvictedGrantsAtOnce, now, &to_send);
  if (to_send.empty()) return;
  RARE_BRANCH("lease: a lapsed holder is evicted");
  if (!MUTANT("evicts-silently")) SendInvalidations(to_send);
  CountHeld(gate_.counts());
}

void CacheLeases::Advance(const ReplicaPointer& replica) {
  if (context_.place.cache_sessions != nullptr)
    context_.place.cache_sessions->clients().Charge(gate_.TakeFinishedWaits());
  TendEras();
  if (is_handing_over()) TendHandingOver(replica);
}

// A target that did not take over may be dead, so a repeated request prefers another voter that is
// caught up.
void CacheLeases::AskForTransfer(const ReplicaPointer& replica, bool is_again) {
  HandingOver& handing_over = *handing_over_;
  const replication::ReplicaView view = replica->view();
  const auto is_near = [&view](replication::ReplicaId voter) {
    return std::find(view.caught_up.begin(), view.caught_up.end(), voter) != view.caught_up.end();
  };
  if (is_again) {
    for (const replication::Member& voter : view.configuration.voters) {
      const bool is_other = voter.replica != replica->id() && voter.replica != handing_over.to;
      if (!is_other || !is_near(voter.replica)) continue;
      handing_over.to = voter.replica;
      break;
    }
  }
  handing_over.target_asked = context_.Now();
  replica->Transfer(handing_over.to, [](const absl::Status&) {});
}

// The next leader waits out eras that are still open, so an unresponsive client or disk delays the
// transfer only for a bounded time.
void CacheLeases::TendHandingOver(const ReplicaPointer& replica) {
  HandingOver& handing_over = *handing_over_;
  const Instant now = context_.Now();
  if (!handing_over.is_asked) {
    const bool closed = context_.state.eras().empty() && gate_.IsRevoked(now);
    const bool late = HolderElapsed(handing_over.began, now) >= gate_.WaitMax() + kCloseWithin;
    if (!closed && !late && context_.requests.TakesWrites()) return;
    handing_over.is_asked = true;
    handing_over.asked = now;
    return AskForTransfer(replica, /*is_again=*/false);
  }
  if (replica->view().transferee == 0 &&
      HolderElapsed(handing_over.target_asked, now) >= kTransferBegins &&
      HolderElapsed(handing_over.asked, now) < kTransferWithin) {
    return AskForTransfer(replica, /*is_again=*/true);  // that voter did not take it in time
  }
  if (HolderElapsed(handing_over.asked, now) < kTransferWithin || !Resume()) return;
  RARE_BRANCH("transfer: leadership did not go");
  handing_over_.reset();
}

void CacheLeases::ForgetGrants(const Instant& now) {
  EvictLapsed(now);
  if (WaiterElapsed(gate_maintained_, now) < kGatePeriod) return;
  gate_maintained_ = now;
  gate_.Maintain(now);
  for (model::PrefixMap<std::string>* prefixes : {&leased_prefixes_, &watched_prefixes_})
    prefixes->EraseIf([this](const std::string& key) { return !gate_.Knows(key); });
  CountHeld(gate_.counts());
}

void CacheLeases::CountHeld(const LeaseGate::Counts& now) {
  if (context_.place.cache_sessions == nullptr) return;
  context_.place.cache_sessions->CountHeld(gate_counts_, now);
  gate_counts_ = now;
}

// Until the cluster has prefixes, a successor would not wait for their leases. The prefix of an
// ordered bucket then takes the lease of its collection.
absl::StatusOr<CacheLeases::Leased> CacheLeases::LeasedBy(const data::v1::Request& read,
                                                          const TableInfo& table) const {
  const model::TokenRange& range = *context_.state.stored().range;
  const data::v1::Query& query = read.query();
  Leased leased;
  ASSIGN_OR_RETURN(leased.key, read.has_query() ? CollectionOfQuery(query, table, range)
                                                : ItemKeyOf(read.get().key(), table, range));
  if (!query.has_prefix()) return leased;
  leased.is_notice = query.prefix().purpose() == data::v1::Prefix::PURPOSE_NOTICE;
  if (!leased.is_notice && !context_.state.has_prefixes()) {
    if (model::BucketKindOf(table.schema.key) == model::BucketKind::kOrdered) return leased;
    return absl::UnimplementedError("the cluster has no leases on prefixes yet");
  }
  leased.prefix = model::KeyPrefix::Of(table.schema, query.prefix().text());
  leased.key = model::LeaseKeyOf(
      leased.is_notice ? model::KeySpace::kPrefixNotice : model::KeySpace::kPrefixLease,
      *leased.prefix, context_.group);
  return leased;
}

bool CacheLeases::IsChanging(const Leased& leased, const CacheFill& fill,
                             const TableInfo& table) const {
  const std::string& key = leased.key;
  if (leased.is_notice) return false;
  if (leased.prefix.has_value()) {
    return (pipeline_.IsPendingIn(*leased.prefix) && !MUTANT("grants-written-prefix")) ||
           (locks_.ForbidsPrefixLease(*leased.prefix) && !MUTANT("grants-locked-prefix"));
  }
  if (!fill.request.has_query()) {
    return pipeline_.IsPending(key) || (locks_.ForbidsLease(key) && !MUTANT("grants-locked-item"));
  }
  if (model::TableInKey(key) == table.record.id) {
    return pipeline_.MayBePendingIn(key) ||
           (locks_.ForbidsCollectionLease(key) && !MUTANT("grants-locked-collection"));
  }
  // Under another definition, the name could mean another global index. No new holder may prolong
  // the wait of a delivery.
  return pipeline_.MustDefer() || fill.request.schema_version() != table.record.schema_version ||
         gate_.UntilReleased(key, context_.Now()) > Duration(0);
}

// Reading, registering and sending are one turn, so no write comes between them. The read is first
// because a grant cannot be undone: the session may hold other pages of the collection.
LeaseGate::Refusal CacheLeases::TryGrant(const ReplicaPointer& replica, const CacheFill& fill,
                                         uint64_t& page_bytes) {
  using Refusal = LeaseGate::Refusal;
  const PartitionOptions& options = context_.place.options;
  if (!options.grants || options.quorum_reads || !context_.state.stored().range.has_value() ||
      fill.request.get().expressions().ByteSizeLong() > 0) {
    return Refusal::kOff;
  }
  const Refusal of_client = context_.place.cache_sessions->clients().RefusalOf(fill.session);
  if (of_client != Refusal::kNone) return of_client;
  const std::optional<Instant> confirmed = replica->ConfirmedRound(term_);
  data::v1::Response error;
  const auto table = context_.state.FindTable(fill.request, /*is_current=*/false, &error);
  if (!confirmed.has_value()) return Refusal::kStale;
  if (table == nullptr || pipeline_.BatchOf({table->record.id, kRetiring}) != 0)
    return Refusal::kOff;
  const model::TokenRange& range = *context_.state.stored().range;
  const bool is_query = fill.request.has_query();
  const absl::StatusOr<Leased> leased = LeasedBy(fill.request, *table);
  if (absl::IsUnimplemented(leased.status())) return Refusal::kNoEra;
  if (!leased.ok()) return Refusal::kOff;
  const std::string& key = leased->key;
  CapacityLimits* const capacity = context_.CapacityOf(fill.request);
  if (capacity != nullptr && capacity->CheckRead(model::TableInKey(key)).has_value())
    return Refusal::kOff;
  const Instant now = context_.Now();
  const Eras& eras = context_.state.eras();
  const Refusal refusal =
      gate_.RefusalOf(fill.session, key, *confirmed, now, IsChanging(*leased, fill, *table), eras);
  if (refusal == Refusal::kNoEra) {
    eras_wanted_.insert(EraBucketOf(key));
    TendEras();
  }
  has_met_bound_ |= refusal == Refusal::kSessions || refusal == Refusal::kHolders ||
                    (refusal == Refusal::kKeys &&
                     gate_.CountsOf(fill.session).keys < options.lease.session_keys_max);
  if (refusal != Refusal::kNone) return refusal;
  Store& store = context_.state.store();
  const PrefixSources prefixes = context_.state.prefix_sources();
  auto response =
      is_query ? Read(fill.request, *table, range, store, &prefixes) : ReadWholeItem(key, store);
  if (!response.ok()) {
    store.MarkDamaged(response.status());
    return Refusal::kOff;
  }
  page_bytes += PageBytes(response->page());
  if (is_query && response->page().ByteSizeLong() > client::kCachedPageBytesMax)
    return Refusal::kTooLarge;
  const LeaseGate::Answer answer =
      gate_.Grant(fill.session, key, fill.number, *confirmed, now, /*pending=*/false, eras);
  CHECK(answer.refusal == Refusal::kNone);
  if (leased->prefix.has_value())
    (leased->is_notice ? watched_prefixes_ : leased_prefixes_)[*leased->prefix] = key;
  AnswerGranted(fill, key, answer.life, *std::move(response));
  return Refusal::kNone;
}

void CacheLeases::AnswerGranted(const CacheFill& fill, const std::string& key, Duration life,
                                data::v1::Response response) {
  if (CapacityLimits* const capacity = context_.CapacityOf(fill.request))
    capacity->ChargeRead(model::TableInKey(key),
                         response.item().size() + PageBytes(response.page()), 1);
  cache::v1::Event event = FilledEvent(fill.number, std::move(response));
  cache::v1::Filled& filled = *event.mutable_filled();
  filled.set_partition(context_.group);
  filled.set_term(term_);
  filled.set_life_us(LeaseMicros(life));
  if (fill.request.has_query()) {
    filled.set_collection(key);
    filled.set_applied_index(context_.state.applied_index());
  }
  if (!context_.place.cache_sessions->Send(fill.session, context_.group, std::move(event))) {
    gate_.Ended(fill.session);
  }
}

Duration CacheLeases::Renew(const ReplicaPointer& replica, CacheSessionId session) {
  const std::optional<Instant> confirmed = replica->ConfirmedRound(term_);
  if (!confirmed.has_value()) return Duration(0);
  if (context_.place.cache_sessions->clients().RefusalOf(session) != LeaseGate::Refusal::kNone) {
    RARE_BRANCH("lease: a slow or blocked client is not renewed");
    return MUTANT("refused-renewal-extends") ? GrantLifeMax(context_.place.options.lease)
                                             : Duration(0);
  }
  const Duration life = gate_.Renew(session, *confirmed, context_.Now()).life;
  if (life > Duration(0)) context_.place.cache_sessions->meters().renewals.Add();
  return life;
}

}  // namespace ringleader
