#include "gateway/dynamodb/request_admission.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "common/async/callers.h"
#include "common/base/check.h"

namespace ringleader::dynamodb {
namespace {

using async::HasLeft;

constexpr size_t kGuessedNameBytesMax = 1024;
constexpr size_t kIdleFlowsMax = 1024;
// The state of a running request, besides its body and its response.
constexpr uint64_t kRequestOverheadBytes = 4 << 10;
constexpr uint64_t kFirstPageBytes = 64 << 10;

// The least window keeps requests flowing that are slow for another reason, such as a lease.
constexpr uint64_t kWindowBytesMin = 1 << 20;
constexpr uint64_t kRunningRequestsMin = 2;
constexpr Duration kSlowAnswer = std::chrono::milliseconds(100);
// Answers within this time show that twice the window would not be slow either.
constexpr Duration kQuickAnswer = std::chrono::milliseconds(35);
// If none of this many requests ends, they wait for something other than each other.
constexpr uint64_t kStalledRequestsMin = 32;
// A window that shrinks holds the work of this time.
constexpr Duration kWindowTime = std::chrono::milliseconds(70);
// Faster answers are from the cache, and would hide a queue.
constexpr Duration kCachedAnswerMax = std::chrono::microseconds(200);
constexpr Duration kAdmissionPeriodMin = std::chrono::milliseconds(100);
constexpr Duration kAdmissionPeriodMax = std::chrono::seconds(1);
constexpr uint64_t kPeriodSamplesMin = 4;
constexpr int kSlowPeriodsMin = 2;

// Any burst may wait for this long. Then the queue holds only the work of kQueuedTime. Each
// waiting request makes an SDK open another connection, so both are short.
constexpr Duration kAdmissionBurstMax = std::chrono::milliseconds(200);
constexpr Duration kCallerPatienceMin = std::chrono::milliseconds(500);
constexpr Duration kQueuedTime = std::chrono::milliseconds(100);
constexpr size_t kQueuedRequestsMin = 64;
// It ends before the 30 s after which some SDKs give up.
constexpr Duration kAdmissionWaitMax = std::chrono::seconds(15);

// The sockets are a queue too, if this many requests of each period have waited in them.
constexpr uint64_t kLateArrivalsMin = 64;
constexpr int kLatePeriodsMin = 2;
// Refusals alone can keep the sockets full, so one in this many late requests still starts.
constexpr uint64_t kLateArrivalsPerStart = 4;

// Returns the string that follows the first `member` and some of the `separators`.
absl::string_view StringAfter(absl::string_view body, absl::string_view member,
                              absl::string_view separators) {
  const void* const found = memmem(body.data(), body.size(), member.data(), member.size());
  if (found == nullptr) return "";
  body = body.substr(
      static_cast<size_t>(static_cast<const char*>(found) - body.data()) + member.size(),
      kGuessedNameBytesMax);
  const size_t quote = body.find_first_not_of(separators);
  if (quote == absl::string_view::npos || body[quote] != '"') return "";
  body.remove_prefix(quote + 1);
  return body.substr(0, body.find('"'));
}

// Returns the word that follows FROM, INTO or UPDATE in the first PartiQL statement.
absl::string_view TableOfStatement(absl::string_view body) {
  const size_t start = body.find(R"("Statement")");
  if (start == absl::string_view::npos) return "";
  bool follows = false;
  for (const absl::string_view word :
       absl::StrSplit(body.substr(start, kGuessedNameBytesMax), absl::ByAnyChar(R"( "\)"),
                      absl::SkipEmpty())) {
    if (follows) return word;
    // A keyword may follow the letter of an escaped line break.
    for (const char* keyword : {"from", "into", "update"})
      follows |= absl::EndsWithIgnoreCase(word, keyword) && word.size() <= strlen(keyword) + 1;
  }
  return "";
}

}  // namespace

absl::string_view GuessTableName(absl::string_view body) {
  absl::string_view table = StringAfter(body, R"("TableName")", ": \t\r\n");
  if (table.empty()) table = StringAfter(body, R"("RequestItems")", ":{ \t\r\n");
  return table.empty() ? TableOfStatement(body) : table;
}

RequestAdmission::Flow& RequestAdmission::FlowOf(Arrival& arrival, const Instant& now) {
  if (flows_.size() >= flows_kept_ + kIdleFlowsMax) {
    std::erase_if(flows_, [](const auto& each) { return each.second.running == 0; });
    flows_kept_ = flows_.size();
  }
  const absl::string_view operation = arrival.operation;
  const auto [at, is_new] = flows_.try_emplace({operation, std::move(arrival.table)});
  if (is_new) {
    const bool has_pages = operation == "Scan" || operation == "Query" ||
                           operation == "BatchGetItem" || operation == "GetRecords";
    at->second = {.table = at->first.second,
                  .is_patient = operation == "Scan" || operation == "GetRecords" ||
                                absl::StartsWith(operation, "Batch"),
                  .window = kWindowBytesMin,
                  .response_bytes = has_pages ? kFirstPageBytes : 0,
                  .waiting_max = kQueuedRequestsMin,
                  .period = {.began = now}};
  }
  return at->second;
}

bool RequestAdmission::IsStanding(const Flow& flow, const Instant& now) {
  return !flow.waiting.empty() && WaiterElapsed(flow.occupied, now) > kAdmissionBurstMax;
}

bool RequestAdmission::Throttles(Flow& flow, const Arrival& arrival, const Instant& now) {
  if (arrival.socket_wait > kSlowAnswer / 2) ++flow.period.late_arrivals;
  if (flow.is_patient) return false;
  if (arrival.socket_wait > kSlowAnswer && flow.late_periods >= kLatePeriodsMin &&
      flow.period.late_arrivals % kLateArrivalsPerStart != 0)
    return true;
  return IsStanding(flow, now) && flow.waiting.size() >= flow.waiting_max;
}

bool RequestAdmission::HasRoom(const Flow& flow) const {
  if (running_bytes_ >= bytes_max_) return flow.running == 0;
  return flow.running < kRunningRequestsMin || flow.running_bytes < flow.window;
}

RequestAdmission::Ticket RequestAdmission::Take(Flow& flow, uint64_t body_bytes,
                                                const Instant& now) {
  const uint64_t bytes = kRequestOverheadBytes + body_bytes + flow.response_bytes;
  ++flow.running;
  flow.running_bytes += bytes;
  running_bytes_ += bytes;
  return {&flow, bytes, now};
}

void RequestAdmission::Enter(Arrival arrival, Start start) {
  // A caller may close its side and still read, so only one that has waited long has given up.
  if (HasLeft(arrival.has_left) && arrival.socket_wait > kCallerPatienceMin)
    return start(std::nullopt, /*has_waited=*/false);
  std::optional<Ticket> ticket;
  Decisions decisions;
  {
    const Instant now = clock_.Now();
    MutexLock lock(mutex_);
    Flow& flow = FlowOf(arrival, now);
    Adapt(flow, now);
    decisions = Advance(flow, now);
    if (Throttles(flow, arrival, now)) {
      flow.period.is_overloaded = true;
    } else if (flow.waiting.empty() && HasRoom(flow)) {
      ticket = Take(flow, arrival.body_bytes, now);
    } else {
      CHECK_GT(flow.running, 0U);
      if (flow.waiting.empty()) flow.occupied = now;
      flow.waiting.push_back(
          {arrival.body_bytes, std::move(arrival.has_left), now, std::exchange(start, nullptr)});
    }
  }
  for (auto& [earlier, next] : decisions) earlier(next, /*has_waited=*/true);
  if (start != nullptr) start(ticket, /*has_waited=*/false);
}

void RequestAdmission::Leave(const Ticket& ticket, bool has_succeeded, uint64_t response_bytes) {
  const Instant now = clock_.Now();
  const Duration latency = WaiterElapsed(ticket.started, now);
  Decisions decisions;
  {
    MutexLock lock(mutex_);
    Flow& flow = *ticket.flow;
    CHECK_GE(flow.running_bytes, ticket.bytes);
    --flow.running;
    flow.running_bytes -= ticket.bytes;
    running_bytes_ -= ticket.bytes;
    ++flow.period.ended;
    if (has_succeeded) flow.response_bytes = (3 * flow.response_bytes + response_bytes) / 4;
    if (has_succeeded && latency > kCachedAnswerMax) {
      ++flow.period.samples;
      flow.period.quick_samples += latency < kQuickAnswer ? 1 : 0;
      flow.period.slow_samples += latency > kSlowAnswer ? 1 : 0;
      flow.period.sampled_bytes += ticket.bytes;
    }
    Adapt(flow, now);
    decisions = Advance(flow, now);
  }
  for (auto& [start, next] : decisions) start(next, /*has_waited=*/true);
}

// The median decides, so a minority of requests that wait for a dead leader shrinks no window.
void RequestAdmission::Adapt(Flow& flow, const Instant& now) const {
  const Duration elapsed = WaiterElapsed(flow.period.began, now);
  const bool is_stalled = flow.period.ended == 0 &&
                          (flow.running >= kStalledRequestsMin || elapsed >= kAdmissionPeriodMax);
  const bool is_telling = is_stalled || flow.period.ended >= kPeriodSamplesMin;
  if (elapsed < (is_telling ? kAdmissionPeriodMin : kAdmissionPeriodMax)) return;
  const Period period = std::exchange(flow.period, {.began = now});
  const auto within = [elapsed](Duration time, uint64_t amount) {
    return static_cast<uint64_t>(static_cast<double>(amount) * time / elapsed);
  };
  const bool is_slow = 2 * period.slow_samples > period.samples;
  flow.slow_periods = is_slow ? std::min(flow.slow_periods + 1, kSlowPeriodsMin) : 0;
  const bool is_late = period.late_arrivals >= kLateArrivalsMin;
  flow.late_periods = is_late ? std::min(flow.late_periods + 1, kLatePeriodsMin) : 0;
  if (flow.slow_periods == kSlowPeriodsMin) {
    flow.window = std::min(flow.window, within(kWindowTime, period.sampled_bytes));
  } else if (!is_slow && !flow.waiting.empty() && flow.window < bytes_max_ / 2) {
    const bool doubles = is_stalled || 2 * period.quick_samples > period.samples;
    flow.window += doubles ? flow.window : flow.window / 16;
    if (doubles) flow.occupied = now;
  }
  if (flow.running_bytes < flow.window / 4) flow.window -= flow.window / 16;
  flow.window = std::max(kWindowBytesMin, std::min(flow.window, bytes_max_ / 2));
  flow.waiting_max = std::max<size_t>(kQueuedRequestsMin, within(kQueuedTime, period.ended));
  if (period.is_overloaded && elapsed < 2 * kAdmissionPeriodMax) on_overload_(flow.table);
}

// While callers give up, the newest request goes first, because the oldest would be the next to.
RequestAdmission::Decisions RequestAdmission::Advance(Flow& flow, const Instant& now) {
  Decisions decisions;
  const bool is_standing = IsStanding(flow, now);
  std::deque<Waiting>& waiting = flow.waiting;
  while (!waiting.empty()) {
    Waiting& oldest = waiting.front();
    const Duration waited = WaiterElapsed(oldest.queued, now);
    flow.period.is_overloaded |= is_standing && waited > kSlowAnswer;
    const bool has_left = HasLeft(oldest.has_left);
    const bool is_excess = is_standing && !flow.is_patient && waiting.size() > flow.waiting_max &&
                           waited > kQueuedTime;
    if (has_left) flow.caller_left = now;
    if (has_left || is_excess || waited > kAdmissionWaitMax) {
      decisions.emplace_back(std::move(oldest.start), std::nullopt);
      waiting.pop_front();
      continue;
    }
    if (!HasRoom(flow)) break;
    const bool takes_newest =
        flow.caller_left.has_value() && WaiterElapsed(*flow.caller_left, now) < kCallerPatienceMin;
    Waiting& next = takes_newest ? waiting.back() : oldest;
    decisions.emplace_back(std::move(next.start), Take(flow, next.body_bytes, now));
    takes_newest ? waiting.pop_back() : waiting.pop_front();
  }
  return decisions;
}

}  // namespace ringleader::dynamodb
