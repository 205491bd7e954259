#include "gateway/calls/request_admission.h"

#include <algorithm>

#include "common/base/check.h"

namespace ringleader::gateway {
namespace {

// A longer name is that of no table, and must not stay in memory with an idle flow.
constexpr size_t kFlowNameBytesMax = 1024;
constexpr size_t kIdleFlowsMax = 1024;
constexpr uint64_t kFirstPageBytes = 64 << 10;
// A full budget still takes requests of this size, one for each flow.
constexpr uint64_t kSmallBodyBytesMax = 64 << 10;
constexpr Duration kStallMin = std::chrono::milliseconds(500);
constexpr Duration kReviewPause = std::chrono::milliseconds(100);

// Faster answers are from the cache, and would hide a queue.
constexpr Duration kCachedAnswerMax = std::chrono::microseconds(200);

// Each waiting request makes an SDK open another connection, so the waits are short. A standing
// queue keeps the work of `wait_max`.
constexpr flow::QueueRule kAdmissionRule{.burst_max = std::chrono::milliseconds(200),
                                         .wait_max = std::chrono::milliseconds(100),
                                         .kept_min = 64};
// It ends before the 30 s after which some SDKs give up.
constexpr Duration kAdmissionWaitMax = std::chrono::seconds(15);
// The period of a flow without requests lasts until the next one, and is no news by then.
constexpr Duration kReportedPeriodMax = std::chrono::seconds(2);

// The sockets are a queue too, if this many requests of each period have waited in them.
constexpr Duration kLateSocketWait = std::chrono::milliseconds(150);
constexpr uint64_t kLateArrivalsMin = 64;
constexpr int kLatePeriodsMin = 2;
// Late requests start in runs, which make larger batches than single ones between refusals.
constexpr uint64_t kLateRunArrivals = 512;

}  // namespace

RequestAdmission::Flow& RequestAdmission::FlowOf(const Arrival& arrival, const Instant& now) {
  if (flows_.size() >= flows_kept_ + kIdleFlowsMax) {
    std::erase_if(flows_, [](const auto& each) { return each.second.tickets == 0; });
    flows_kept_ = flows_.size();
  }
  std::tuple key(arrival.operation, arrival.table.substr(0, kFlowNameBytesMax), arrival.form);
  if (const auto found = flows_.find(key); found != flows_.end()) return found->second;
  Flow added{.table = std::get<std::string>(key),
             .response_bytes = arrival.has_pages ? kFirstPageBytes : 0,
             .is_native = arrival.is_native,
             .window = flow::Window(bytes_max_ / 2, now),
             .waiting = flow::StandingQueue<Waiting>(kAdmissionRule)};
  return flows_.emplace(std::move(key), std::move(added)).first->second;
}

bool RequestAdmission::Throttles(Flow& flow, const Arrival& arrival, const Instant& now) {
  if (arrival.socket_wait > kLateSocketWait / 2) ++flow.late_arrivals;
  if (waiting_bytes_ >= bytes_max_ && !flow.waiting.empty()) return true;
  if (arrival.body_bytes > kSmallBodyBytesMax && budget_.IsFull()) return true;
  if (arrival.is_patient) return false;
  // Refusals alone can keep the sockets full, so a share of the late requests still starts. It
  // halves when their wait doubles.
  if (flow.late_periods >= kLatePeriodsMin &&
      arrival.socket_wait * (++flow.run_position % kLateRunArrivals) >
          kLateSocketWait * kLateRunArrivals)
    return true;
  return flow.waiting.IsFull(now);
}

bool RequestAdmission::HasRoom(const Flow& flow) const {
  if (running_bytes_ >= bytes_max_ || budget_.IsFull()) return flow.window.running() == 0;
  return flow.is_native ? flow.window.running_bytes() < bytes_max_ / 2 : flow.window.HasRoom();
}

RequestAdmission::Ticket RequestAdmission::Take(Flow& flow, uint64_t body_bytes, uint32_t requests,
                                                const Instant& now) {
  const uint64_t request_bytes = kRequestOverheadBytes + body_bytes / requests;
  const uint64_t bytes = request_bytes + std::min(flow.response_bytes, bytes_max_ / 2);
  for (uint32_t each = 0; each < requests; ++each) flow.window.Take(bytes);
  running_bytes_ += requests * bytes;
  flow.request_bytes += requests * request_bytes;
  flow.tickets += requests;
  flow.moved = now;
  return {&flow, bytes, request_bytes, flow.round, now};
}

uint64_t RequestAdmission::BytesOf(const Waiting& waiting) {
  return kRequestOverheadBytes + (waiting.requests - 1) * kBatchedOverheadBytes +
         waiting.body_bytes;
}

void RequestAdmission::Enter(const Arrival& arrival, Start start) {
  if (flow::HasLeft(arrival.has_left) && arrival.socket_wait > flow::kCallerPatienceMin)
    return start(std::nullopt, /*has_waited=*/false);
  std::optional<Ticket> ticket;
  Decisions decisions;
  {
    const Instant now = clock_.Now();
    MutexLock lock(mutex_);
    Flow& flow = FlowOf(arrival, now);
    Adapt(flow, now);
    Advance(flow, now, decisions);
    if (Throttles(flow, arrival, now)) {
      flow.is_overloaded = true;
    } else if (flow.waiting.empty() && HasRoom(flow)) {
      ticket = Take(flow, arrival.body_bytes, arrival.requests, now);
    } else {
      CHECK_GT(flow.window.running(), 0U);
      Waiting waiting{arrival.body_bytes, arrival.requests, std::exchange(start, nullptr)};
      waiting_bytes_ += BytesOf(waiting);
      flow.waiting.Push(std::move(waiting), now,
                        {now, std::min(kAdmissionWaitMax, arrival.timeout), arrival.has_left},
                        arrival.is_patient);
      ReviewSoon();
    }
  }
  for (auto& [earlier, next] : decisions) earlier(next, /*has_waited=*/true);
  if (start != nullptr) start(ticket, /*has_waited=*/false);
}

void RequestAdmission::Leave(const Ticket& ticket, bool has_succeeded, uint64_t response_bytes,
                             Duration other_waits, uint32_t requests) {
  const Instant now = clock_.Now();
  const Duration latency = WaiterElapsed(ticket.started, now);
  std::optional<Duration> queueing;
  if (has_succeeded && latency > kCachedAnswerMax) queueing = latency - other_waits;
  Decisions decisions;
  {
    MutexLock lock(mutex_);
    if (is_closed_) return;
    Flow& flow = *ticket.flow;
    flow.tickets -= requests;
    const bool is_aside = ticket.round != flow.round;
    const uint64_t bytes = is_aside ? ticket.request_bytes : ticket.bytes;
    (is_aside ? aside_bytes_ : running_bytes_) -= requests * bytes;
    if (!is_aside) {
      for (uint32_t each = 0; each < requests; ++each) flow.window.Return(bytes, queueing);
      flow.request_bytes -= requests * ticket.request_bytes;
      flow.moved = now;
    }
    // A request may have failed because its response was too large to hold.
    if (has_succeeded || response_bytes > flow.response_bytes)
      flow.response_bytes = (3 * flow.response_bytes + response_bytes) / 4;
    Adapt(flow, now);
    Advance(flow, now, decisions);
  }
  for (auto& [start, next] : decisions) start(next, /*has_waited=*/true);
}

void RequestAdmission::Adapt(Flow& flow, const Instant& now) const {
  const auto period = flow.window.Adapt(now, /*is_awaited=*/!flow.waiting.empty());
  if (!period.has_value()) return;
  if (period->has_doubled) flow.waiting.RestartBurst(now);
  const double kept =
      period->ended_per_second * std::chrono::duration<double>(kAdmissionRule.wait_max).count();
  flow.waiting.set_kept_min(std::max(kAdmissionRule.kept_min, static_cast<size_t>(kept)));
  const bool is_late = std::exchange(flow.late_arrivals, 0) >= kLateArrivalsMin;
  flow.late_periods = is_late ? std::min(flow.late_periods + 1, kLatePeriodsMin) : 0;
  if (std::exchange(flow.is_overloaded, false) && period->length < kReportedPeriodMax)
    on_overload_(flow.table);
}

void RequestAdmission::Advance(Flow& flow, const Instant& now, Decisions& decisions) {
  flow.is_overloaded |=
      flow.waiting.IsStanding(now) && flow.waiting.OldestWait(now) > kAdmissionRule.wait_max;
  while (!flow.waiting.empty()) {
    std::vector<Waiting> shed;
    flow.waiting.Shed(now, [&shed](Waiting refused, flow::Refusal /*cause*/) {
      shed.push_back(std::move(refused));
    });
    for (Waiting& refused : shed) {
      waiting_bytes_ -= BytesOf(refused);
      decisions.emplace_back(std::move(refused.start), std::nullopt);
    }
    if (flow.waiting.empty() || !HasRoom(flow)) break;
    Waiting next = flow.waiting.PopNext(now);
    waiting_bytes_ -= BytesOf(next);
    decisions.emplace_back(std::move(next.start), Take(flow, next.body_bytes, next.requests, now));
  }
}

void RequestAdmission::SetAside(Flow& flow) {
  if (aside_bytes_ + flow.request_bytes > 2 * bytes_max_) return;
  running_bytes_ -= flow.window.running_bytes();
  aside_bytes_ += flow.request_bytes;
  flow.window.Forget();
  flow.request_bytes = 0;
  ++flow.round;
}

void RequestAdmission::ReviewSoon() {
  if (waiting_bytes_ != 0 && !std::exchange(awaits_review_, true))
    post_after_(kReviewPause, [this] { Review(); });
}

// If all running requests of a flow wait for a dead partition, none ends. The waiting ones of
// every flow must start all the same, because they may be for other partitions.
void RequestAdmission::Review() {
  const Instant now = clock_.Now();
  Decisions decisions;
  {
    MutexLock lock(mutex_);
    awaits_review_ = false;
    for (auto& [key, flow] : flows_) {
      if (flow.window.running() != 0 && WaiterElapsed(flow.moved, now) >= kStallMin) SetAside(flow);
    }
    for (auto& [key, flow] : flows_) {
      if (flow.waiting.empty()) continue;
      Adapt(flow, now);
      Advance(flow, now, decisions);
    }
    ReviewSoon();
  }
  for (auto& [start, next] : decisions) start(next, /*has_waited=*/true);
}

void RequestAdmission::Close() {
  std::vector<Waiting> dropped;  // destroyed without the lock
  MutexLock lock(mutex_);
  is_closed_ = true;
  for (auto& [key, flow] : flows_) {
    while (!flow.waiting.empty()) dropped.push_back(flow.waiting.PopOldest());
  }
}

}  // namespace ringleader::gateway
