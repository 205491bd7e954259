// The part of Partition that serves caching clients: their fills, renewals and releases.
#include <utility>

#include "client/serving/activity/table_metrics.h"
#include "common/base/check.h"
#include "common/probes/rare_branches.h"
#include "node/execution/reads.h"
#include "node/partition/partition.h"
#include "node/partition/queue/footprints.h"

namespace ringleader {
namespace {

// A fill is answered without a grant after this time, so a watch follows a key that is always being
// written.
constexpr Duration kFillHoldMax = std::chrono::milliseconds(100);
constexpr size_t kHeldFillsMax = 4096;
constexpr size_t kHeldFillBytesMax = 4096;
// Further fills are plain reads, which the fair queue bounds.
constexpr size_t kLoadingFillsMax = 64;

// A client repeats a failed fill as a plain read, which counts with its own result.
void CountFill(serving::TableCounts* counts, const Instant& received, const Clock& clock) {
  if (counts == nullptr) return;
  counts->Record(serving::TableAccess::kRead, serving::TableResult::kOk,
                 HolderElapsed(received, clock.Now()));
}

}  // namespace

LeaseGate::Refusal Partition::TryGrant(const Turn& turn, const CacheFill& fill,
                                       uint64_t& page_bytes, std::optional<Footprint>* cold) {
  // Further queries of one frame go through the read queue, which yields to other work.
  if (page_bytes >= 4 * kPageBytesMax) return LeaseGate::Refusal::kLaneFull;
  // The item's size is not known yet, but any item fits into a lane that is half free.
  if (!place_.cache_sessions->HasRoom(fill.session, 0)) return LeaseGate::Refusal::kLaneFull;
  if (!place_.cache_sessions->MayGrant()) return LeaseGate::Refusal::kHolders;
  if (leader_ == nullptr) return LeaseGate::Refusal::kOff;
  if (cold != nullptr && state_.store().ReadsWait()) {
    if (Footprint read = FootprintOf(fill.request, state_); !state_.store().IsInMemory(read)) {
      *cold = std::move(read);
      return LeaseGate::Refusal::kLaneFull;
    }
  }
  LeaseGate::Refusal refusal = LeaseGate::Refusal::kLaneFull;
  place_.queues->Of(turn.replica()->applier())
      .GrantIfTimeLeft(reads_, fill.request.table_id(), [&] {
        const uint64_t bytes_before = page_bytes;
        refusal = leader_->leases(turn).TryGrant(turn.replica(), fill, page_bytes);
        return page_bytes - bytes_before;
      });
  return refusal;
}

bool Partition::MayHoldFill(const CacheFill& fill) const {
  return fill.request.awaits_write() && held_fills_.size() < kHeldFillsMax &&
         WaiterElapsed(fill.received, context_.Now()) < kFillHoldMax &&
         fill.request.ByteSizeLong() <= kHeldFillBytesMax;
}

// The fills run in a task of their own, like those that have just arrived.
void Partition::RetryHeldFills() {
  const ReplicaPointer replica = held_fills_.empty() ? nullptr : held_for_.lock();
  if (replica == nullptr) return;
  replica->applier().Post([&registry = place_.registry, replica] {
    Partition* const partition = registry.Open(replica->group());
    if (partition != nullptr && !partition->held_fills_.empty())
      partition->Fill(replica, std::exchange(partition->held_fills_, {}));
  });
}

// Pages take long, so the fair queue loads them for a plain read, and the next fill gets a lease.
bool Partition::LoadForGrant(const ReplicaPointer& replica, CacheFill& fill, Footprint footprint) {
  if (!fill.request.has_get() || loading_fills_.size() >= kLoadingFillsMax ||
      fill.request.ByteSizeLong() > kHeldFillBytesMax ||
      WaiterElapsed(fill.received, context_.Now()) >= kFillHoldMax) {
    return false;
  }
  loading_fills_.emplace(++last_load_, std::move(fill));
  auto loaded = [&registry = place_.registry, weak = std::weak_ptr(replica), load = last_load_] {
    const ReplicaPointer alive = weak.lock();
    Partition* const partition = alive != nullptr ? registry.Open(alive->group()) : nullptr;
    if (partition != nullptr) partition->AnswerLoadedFill(alive, load);
  };
  state_.store().Load(std::move(footprint), replica->applier(), std::move(loaded));
  return true;
}

void Partition::AnswerLoadedFill(const ReplicaPointer& replica, uint64_t load) {
  auto loaded = loading_fills_.extract(load);
  if (loaded.empty() || !loaded.mapped().has_value()) return;
  std::vector<CacheFill> fills;
  fills.push_back(*std::move(loaded.mapped()));
  AnswerFills(replica, std::move(fills), /*are_loaded=*/true);
}

// An unanswered fill would end its session. The retry makes it a plain read, which may be refused.
void Partition::GiveUpSlowLoads(const ReplicaPointer& replica) {
  for (auto& [load, fill] : loading_fills_) {
    if (!fill.has_value() || WaiterElapsed(fill->received, context_.Now()) < kFillHoldMax) continue;
    held_for_ = replica;
    held_fills_.push_back(*std::exchange(fill, std::nullopt));
  }
}

void Partition::Fill(const ReplicaPointer& replica, std::vector<CacheFill> fills) {
  AnswerFills(replica, std::move(fills), /*are_loaded=*/false);
}

// A fill that gets no grant becomes a plain read.
void Partition::AnswerFills(const ReplicaPointer& replica, std::vector<CacheFill> fills,
                            bool are_loaded) {
  CacheSessions* const sessions = place_.cache_sessions;
  CHECK(sessions != nullptr);
  const Turn turn = BeginTurn(replica);
  const Clock& clock = place_.store.clock;
  std::vector<PendingRequest> reads;
  uint64_t page_bytes = 0;
  for (CacheFill& fill : fills) {
    if (!sessions->IsOpen(fill.session)) continue;
    // A grant that cannot be sent ends its session. If the lane is full, the fill therefore becomes
    // a plain read, which may be refused.
    cache::v1::Denial denial = cache::v1::DENIAL_NOT_ALLOWED;
    if (!fill.no_grant) {
      std::optional<Footprint> cold;
      const auto refusal = TryGrant(turn, fill, page_bytes, are_loaded ? nullptr : &cold);
      if (cold.has_value() && LoadForGrant(replica, fill, *std::move(cold))) continue;
      if (refusal == LeaseGate::Refusal::kPending && MayHoldFill(fill)) {
        held_for_ = replica;
        held_fills_.push_back(std::move(fill));
        continue;
      }
      denial = DenialOf(refusal);
      sessions->meters().Count(refusal);
      if (refusal == LeaseGate::Refusal::kNone) {
        usage_.Count(fill.request, /*is_write=*/false);
        CountFill(fill.counts.get(), fill.received, clock);
        continue;
      }
    }
    reads.push_back({std::move(fill.request), fill.received,
                     [sessions, denial, group = group_, session = fill.session,
                      number = fill.number, counts = std::move(fill.counts),
                      received = fill.received, &clock](data::v1::Response response) {
                       cache::v1::Event event = FilledEvent(number, std::move(response));
                       // A large response must not end the session. The client reads it again.
                       if (!sessions->HasRoom(session, event.ByteSizeLong())) {
                         event =
                             FilledEvent(number, ErrorResponse(data::v1::ERROR_RESOURCE_EXHAUSTED,
                                                               "the cache's lane is full"));
                       }
                       if (event.filled().response().error() == data::v1::ERROR_NONE)
                         CountFill(counts.get(), received, clock);
                       event.mutable_filled()->set_denial(denial);
                       sessions->Send(session, group, std::move(event));
                     }});
    reads.back().is_fill = true;
  }
  if (!reads.empty()) Execute(replica, std::move(reads));
}

void Partition::Renew(const ReplicaPointer& replica, CacheSessionId session,
                      const cache::v1::Renew& renewal) {
  cache::v1::Event event;
  cache::v1::Renewed& renewed = *event.mutable_renewed();
  renewed.set_number(renewal.number());
  renewed.set_partition(group_);
  renewed.set_term(renewal.term());
  if (leader_ != nullptr && leader_->term() == renewal.term()) {
    renewed.set_life_us(LeaseMicros(leader_->leases(BeginTurn(replica)).Renew(replica, session)));
  }
  const bool sent = place_.cache_sessions->Send(session, group_, std::move(event));
  if (!sent && leader_ != nullptr) leader_->gate().Ended(session);
}

void Partition::Acknowledged(const ReplicaPointer& replica, CacheSessionId session,
                             replication::Term term, const std::vector<uint64_t>& numbers) {
  if (leader_ == nullptr || leader_->term() != term) return;
  for (const uint64_t number : numbers) leader_->gate().Acknowledged(session, number);
  leader_->AdvanceLeases(BeginTurn(replica));
}

void Partition::Released(const ReplicaPointer& replica, CacheSessionId session,
                         const std::vector<cache::v1::Release>& releases) {
  if (leader_ == nullptr) return;
  LeaseGate& gate = leader_->gate();
  const size_t waits = gate.counts().waits;
  for (const cache::v1::Release& release : releases) {
    if (leader_->term() == release.term() && gate.Returned(session, release.key(), release.fill()))
      place_.cache_sessions->meters().releases.Add();
  }
  if (gate.counts().waits == waits) return;
  RARE_BRANCH("lease: a release crosses its invalidation");
  leader_->AdvanceLeases(BeginTurn(replica));
}

std::vector<CacheSessionId> Partition::HoldersOf(const data::v1::Request& get) const {
  data::v1::Response error;
  const auto table = state_.FindTable(get, /*is_current=*/false, &error);
  if (leader_ == nullptr || table == nullptr || !state().range.has_value()) return {};
  const absl::StatusOr<std::string> key = ItemKeyOf(get.get().key(), *table, *state().range);
  return key.ok() ? leader_->gate().HoldersOf(*key) : std::vector<CacheSessionId>();
}

void Partition::CacheSessionEnded(const ReplicaPointer& replica, CacheSessionId session) {
  if (leader_ == nullptr) return;
  leader_->gate().Ended(session);
  leader_->AdvanceLeases(BeginTurn(replica));
}

}  // namespace ringleader
