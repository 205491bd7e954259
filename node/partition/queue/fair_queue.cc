#include "node/partition/queue/fair_queue.h"

#include <algorithm>
#include <set>

#include "common/base/check.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/execution/evaluate.h"
#include "node/partition/queue/footprints.h"
#include "node/storage/reads/read_pool.h"

namespace ringleader {
namespace {

constexpr int kTurnsPerSlice = 4;
constexpr Duration kBlockedLanesPeriod = std::chrono::milliseconds(50);
constexpr Duration kBudgetedLanesPeriod = std::chrono::milliseconds(10);
// A pause of the process must not count against the table that had its turn.
constexpr Duration kTurnDebtMax = std::chrono::milliseconds(50);
// A response is encoded and sent after its evaluation was measured.
constexpr uint64_t kSentBytesPerNanosecond = 2;
constexpr uint64_t kWaitingWriteBytesMin = 1024;
constexpr uint64_t kBytesPerModelledCost = 4096;
// In a slice, the grants of a table that has no backlog may take this long. It is generous, so that
// a thread that was merely preempted still grants.
constexpr Duration kIdleGrantsMax = std::chrono::milliseconds(50);

// An earlier copy of the write may have been applied, which only its evaluation finds out.
bool IsResentWrite(const data::v1::Request& request) {
  return request.session().session() != 0 && !request.session().sole_copy();
}

// Scans and queries must leave threads of the pool to other tables.
size_t ParkedMax(const Footprint& footprint) {
  if (footprint.page.empty()) return 128;
  return footprint.fills_cache ? 24 : 8;
}

data::v1::Response TableIsOverloaded(const FairQueueOptions& options) {
  data::v1::Response refusal =
      ErrorResponse(data::v1::ERROR_RESOURCE_EXHAUSTED,
                    "the node is overloaded: too many requests for this table are waiting");
  refusal.set_throttling(data::v1::THROTTLING_TABLE_QUEUE);
  refusal.set_retry_after_ms(
      static_cast<uint32_t>(options.lane.burst_max / std::chrono::milliseconds(1)));
  return refusal;
}

}  // namespace

bool FairQueue::Lane::IsReady() const {
  if (!loaded.empty()) return !loaded.begin()->second->IsBlocked();
  return !entries.empty() && !parking.IsFull() && !is_over_budget &&
         !entries.oldest().source->IsBlocked();
}

FairQueue::Lane* FairQueue::Table::NextLane() {
  Lane* next = nullptr;
  for (auto& [key, lane] : lanes) {
    if (lane.IsReady() && (next == nullptr || lane.used < next->used)) next = &lane;
  }
  return next;
}

FairQueue::LaneKey FairQueue::ParkingKey(LaneKey key) {
  if (std::get<client::RequestKind>(key) != client::RequestKind::kWrite)
    std::get<uint64_t>(key) = 0;
  return key;
}

// A small write counts for more, because admission also bounds the number of requests.
uint64_t FairQueue::WriteBytes(const Entry& entry) {
  return std::get<client::RequestKind>(entry.lane) == client::RequestKind::kWrite
             ? std::max(entry.request.bytes, kWaitingWriteBytesMin)
             : 0;
}

bool FairQueue::HasWaiting(uint64_t table, const LaneKey& key) const {
  const auto found = tables_.find(table);
  if (found == tables_.end()) return false;
  const auto lane = found->second.lanes.find(key);
  if (lane != found->second.lanes.end() && !lane->second.entries.empty()) return true;
  const auto parking = found->second.parkings.find(ParkingKey(key));
  return parking != found->second.parkings.end() && parking->second.IsFull();
}

bool FairQueue::HasBacklogOfWrites(uint64_t table) const {
  const auto found = debt_ > 0 && budget_.is_limiting() ? tables_.find(table) : tables_.end();
  return found != tables_.end() && found->second.write_bytes >= budget_.WaitingBytesMax();
}

bool FairQueue::HasWaitingFills(uint64_t table) const {
  const auto found = tables_.find(table);
  return found != tables_.end() && std::ranges::any_of(found->second.lanes, [&](const auto& lane) {
           return std::get<bool>(lane.first) && HasWaiting(table, lane.first);
         });
}

bool FairQueue::IsOverBudget(uint64_t table, const LaneKey& key) const {
  return std::get<client::RequestKind>(key) == client::RequestKind::kWrite &&
         !budget_.HasRoom(table);
}

void FairQueue::Submit(Source& source, uint64_t table, uint64_t partition,
                       WaitingRequest&& request) {
  const PendingRequest& pending = request.pending;
  const client::RequestKind kind = client::KindOfRequest(pending.request);
  const bool is_write = kind == client::RequestKind::kWrite;
  const LaneKey key(pending.is_fill, kind,
                    is_write ? partition : client::FormOfRequest(pending.request));
  if (is_write) budget_.Advance(clock_.Now(), debt_);
  const bool is_blocked = source.IsBlocked() || IsOverBudget(table, key);
  if (table == 0 || (!is_slice_posted_ && !is_blocked && !HasWaiting(table, key))) {
    Entry entry{std::move(request), &source, key};
    Run(entry, table, /*may_park=*/true);
    return;
  }
  const Instant now = clock_.Now();
  flow::Deadline deadline = DeadlineOf(pending);
  if (pending.is_fill) deadline = {now, std::min(deadline.Left(now), options_.fill_wait_max)};
  const bool is_patient = IsResentWrite(pending.request);
  if (is_write && !is_patient && HasBacklogOfWrites(table)) {
    is_overloaded_ = true;
    return source.Refuse(request, TableIsOverloaded(options_));
  }
  Entry entry{std::move(request), &source, key};
  Lane& lane = JoinLane(table, key);
  tables_.at(table).write_bytes += WriteBytes(entry);
  lane.entries.Push(std::move(entry), now, std::move(deadline), is_patient);
  is_blocked ? PostTimer() : PostSlice();
}

Duration FairQueue::Run(Entry& entry, uint64_t table, bool may_park) {
  Source& source = *entry.source;
  const auto kind = std::get<client::RequestKind>(entry.lane);
  if (kind == client::RequestKind::kWrite && table != 0 && may_park)
    budget_.Charge(table, entry.request.bytes);
  const Duration time = Charge(table, [&] {
    return may_park ? EvaluateOrPark(entry, table) : source.Evaluate(entry.request);
  });
  if (kind != client::RequestKind::kJobScan) source.times_.evaluated += time;
  return time;
}

FairQueue::Lane& FairQueue::JoinLane(uint64_t table, const LaneKey& key) {
  Table& waiting = tables_[table];
  Lane& lane = waiting.lanes.try_emplace(key, options_.lane, waiting.parkings[ParkingKey(key)])
                   .first->second;
  waiting.used = std::max(waiting.used, level_);
  lane.used = std::max(lane.used, waiting.lanes_level);
  ++waiting_;
  return lane;
}

uint64_t FairQueue::EvaluateOrPark(Entry& entry, uint64_t table) {
  const PartitionState* const state = entry.source->state();
  if (state == nullptr || (write_order_.empty() && !state->store().ReadsWait()))
    return entry.source->Evaluate(entry.request);
  Footprint footprint = FootprintOf(entry.request.pending.request, *state);
  const bool is_write = std::get<client::RequestKind>(entry.lane) == client::RequestKind::kWrite;
  WriteOrder::Keys written =
      is_write && !MUTANT("write-overtakes-parked") ? footprint.keys : WriteOrder::Keys();
  const bool is_loaded = state->store().IsInMemory(footprint);
  if (is_loaded && write_order_.IsFirst(last_parked_ + 1, written))
    return entry.source->Evaluate(entry.request);
  const uint64_t id = ++last_parked_;
  Lane& lane = JoinLane(table, entry.lane);
  ++lane.parked;
  ++lane.parking.parked;
  lane.parking.parked_max = ParkedMax(footprint);
  const Instant now = clock_.Now();
  entry.request.Enter(RequestStages::kRead, now);
  write_order_.Add(id, written);
  parked_.emplace(id, Parked{std::move(entry), &lane, std::move(written), now, is_loaded});
  if (!is_loaded)
    state->store().Load(std::move(footprint), applier_, [this, id] { MarkLoaded(id); });
  PostTimer();
  return 0;
}

void FairQueue::MarkLoaded(uint64_t id) {
  const auto found = parked_.find(id);
  if (found == parked_.end()) return;
  Parked& parked = found->second;
  if (!std::exchange(parked.is_loaded, true) &&
      std::get<client::RequestKind>(parked.entry.lane) != client::RequestKind::kJobScan)
    parked.entry.source->times_.parked += WaiterElapsed(parked.since, clock_.Now());
  if (!write_order_.IsFirst(id, parked.written)) return;
  parked.entry.request.Enter(RequestStages::kQueue, clock_.Now());
  parked.lane->loaded.emplace(id, parked.entry.source);
  PostSlice();
}

FairQueue::Entry FairQueue::Unpark(uint64_t id) {
  Parked parked = std::move(parked_.extract(id).mapped());
  CHECK_GT(parked.lane->parked, 0U);
  --parked.lane->parked;
  --parked.lane->parking.parked;
  --waiting_;
  parked.lane->loaded.erase(id);
  for (const uint64_t next : write_order_.Remove(id, parked.written)) {
    if (next > id && parked_.at(next).is_loaded) MarkLoaded(next);
  }
  return std::move(parked.entry);
}

void FairQueue::ExpireParked(const Instant& now) {
  for (auto& [id, parked] : parked_) {
    Entry& entry = parked.entry;
    const Duration waited = WaiterElapsed(parked.since, now);
    if (waited <= options_.fill_wait_max) return;
    if (!parked.is_loaded && std::exchange(entry.request.pending.is_fill, false)) {
      std::exchange(entry.source, &answered_)->Refuse(entry.request, TableIsOverloaded(options_));
    } else if (waited > kParkedTimeMax) {
      MarkLoaded(id);
    }
  }
}

void FairQueue::GrantIfTimeLeft(Source& source, uint64_t table,
                                absl::FunctionRef<uint64_t()> grant) {
  Duration& spent = spent_on_grants_[table];
  if (spent >= (HasWaitingFills(table) ? options_.slice : kIdleGrantsMax)) return;
  const Duration time = Charge(table, grant);
  spent += time;
  source.times_.evaluated += time;
  // Its requests would starve if the table's grants put it ever further behind.
  if (const auto found = tables_.find(table); found != tables_.end()) {
    Duration& used = found->second.used;
    used = std::max(used, std::min(used + time, level_ + options_.slice / 2));
  }
}

Duration FairQueue::Charge(uint64_t table, absl::FunctionRef<uint64_t()> work) {
  const Instant began = clock_.Now();
  const uint64_t bytes = work();
  const Duration modelled =
      options_.modelled_cost * static_cast<int64_t>(1 + bytes / kBytesPerModelledCost);
  const Duration time = WaiterElapsed(began, clock_.Now()) + modelled +
                        Duration(static_cast<int64_t>(bytes / kSentBytesPerNanosecond));
  modelled_ += modelled;
  spent_ += time;
  spent_by_table_[table] += time;
  if (spent_ >= options_.slice) PostSlice();
  return time;
}

void FairQueue::Wake() {
  if (waiting_ > 0) PostSlice();
}

void FairQueue::PostSlice() {
  if (!std::exchange(is_slice_posted_, true)) applier_.Post([this] { RunSlice(); });
}

// Blocked lanes must be shed too.
void FairQueue::PostTimer() {
  if (std::exchange(is_timer_posted_, true)) return;
  applier_.PostAfter(budget_.is_limiting() ? kBudgetedLanesPeriod : kBlockedLanesPeriod, [this] {
    is_timer_posted_ = false;
    Wake();
  });
}

void FairQueue::RunSlice() {
  CHECK(is_slice_posted_);
  if (modelled_ > Duration(0)) {
    applier_.PostAfter(modelled_, [this, paid = modelled_] {
      // The grants and urgent requests of this pause delay the next slice.
      const Duration owed = std::exchange(modelled_, Duration(0)) - paid;
      RunSlice();
      modelled_ += owed;
    });
    return;
  }
  report_(std::exchange(spent_by_table_, {}), std::exchange(is_overloaded_, false));
  spent_on_grants_.clear();
  spent_ = Duration(0);
  Sweep();
  std::set<std::pair<Duration, uint64_t>> order;
  for (const auto& [id, table] : tables_) order.emplace(table.used, id);
  std::vector<Source*> sources;
  while (!order.empty() && spent_ < options_.slice) {
    const uint64_t id = order.extract(order.begin()).value().second;
    Table& table = tables_.at(id);
    if (Lane* const lane = table.NextLane()) {
      RunTurn(id, table, *lane, sources);
      order.emplace(table.used, id);
    }
  }
  for (Source* const source : sources) source->EndSlice();
  is_slice_posted_ = false;
  // The end of the slice may have unblocked a source.
  if (spent_ >= options_.slice || (waiting_ > 0 && !sources.empty())) return PostSlice();
  if (waiting_ > 0) PostTimer();
}

void FairQueue::RunTurn(uint64_t id, Table& table, Lane& lane, std::vector<Source*>& sources) {
  const Instant now = clock_.Now();
  is_overloaded_ |=
      lane.entries.IsStanding(now) && lane.entries.OldestWait(now) > options_.lane.wait_max / 2;
  level_ = std::max(level_, table.used);
  table.lanes_level = std::max(table.lanes_level, lane.used);
  Duration time{0};
  while (time < options_.slice / kTurnsPerSlice && lane.IsReady()) {
    const bool is_loaded = !lane.loaded.empty();
    Entry entry = is_loaded ? Unpark(lane.loaded.begin()->first) : lane.entries.PopOldest();
    if (!is_loaded) {
      --waiting_;
      table.write_bytes -= WriteBytes(entry);
    }
    if (std::ranges::find(sources, entry.source) == sources.end()) sources.push_back(entry.source);
    const LaneKey key = entry.lane;
    time += Run(entry, id, /*may_park=*/!is_loaded || MUTANT("loaded-parks-again"));
    lane.is_over_budget = IsOverBudget(id, key);
  }
  time = std::min(time, kTurnDebtMax);
  table.used = level_ + time;
  lane.used = table.lanes_level + time;
}

// An empty lane or table stays until the others have caught up with it. Otherwise one caller of
// large pages would begin each of them without a debt.
void FairQueue::Sweep() {
  if (waiting_ == 0) return tables_.clear();
  const Instant now = clock_.Now();
  ExpireParked(now);
  budget_.Advance(now, debt_);
  for (auto at = tables_.begin(); at != tables_.end();) {
    Table& table = at->second;
    bool is_idle = true;
    for (auto lane = table.lanes.begin(); lane != table.lanes.end();) {
      Shed(table, lane->second, now);
      lane->second.is_over_budget = IsOverBudget(at->first, lane->first);
      const bool is_empty = lane->second.entries.empty() && lane->second.parked == 0;
      is_idle &= is_empty;
      const bool is_done = is_empty && lane->second.used <= table.lanes_level;
      lane = is_done ? table.lanes.erase(lane) : std::next(lane);
    }
    at = is_idle && table.used <= level_ ? tables_.erase(at) : std::next(at);
  }
}

void FairQueue::Shed(Table& table, Lane& lane, const Instant& now) {
  lane.entries.Shed(now, [&](Entry entry, flow::Refusal cause) {
    --waiting_;
    table.write_bytes -= WriteBytes(entry);
    // The deadline of a fill in its lane is earlier than that of its request.
    if (DeadlineOf(entry.request.pending).HasPassed(now))
      return entry.source->Refuse(entry.request, PastItsTime());
    RARE_BRANCH("node: an overloaded table is refused");
    is_overloaded_ |= cause == flow::Refusal::kExcess;
    entry.source->Refuse(entry.request, TableIsOverloaded(options_));
  });
}

void FairQueue::Drop(Source& source, const data::v1::Response& why) {
  // The newest go first, so that none of them is released for a slice.
  std::vector<uint64_t> dropped;
  for (const auto& [id, parked] : parked_) {
    if (parked.entry.source == &source) dropped.push_back(id);
  }
  for (; !dropped.empty(); dropped.pop_back()) {
    Entry entry = Unpark(dropped.back());
    source.Refuse(entry.request, MUTANT("dropped-parked-succeeds") ? data::v1::Response() : why);
  }
  for (auto& [id, table] : tables_) {
    for (auto& [key, lane] : table.lanes) {
      lane.entries.RemoveIf([&, &write_bytes = table.write_bytes](Entry& entry) {
        if (entry.source != &source) return false;
        --waiting_;
        write_bytes -= WriteBytes(entry);
        source.Refuse(entry.request, why);
        return true;
      });
    }
  }
}

}  // namespace ringleader
