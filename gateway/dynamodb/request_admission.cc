#include "gateway/dynamodb/request_admission.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "client/protocol/request_kind.h"
#include "common/base/check.h"

namespace ringleader::dynamodb {
namespace {

constexpr size_t kGuessedNameBytesMax = 1024;
constexpr size_t kIdleFlowsMax = 1024;
// The state of a running request, besides its body and its response.
constexpr uint64_t kRequestOverheadBytes = 4 << 10;
constexpr uint64_t kFirstPageBytes = 64 << 10;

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

// A limit is a number, so only its presence counts.
uint8_t GuessQueryForm(absl::string_view body) {
  const auto text = [body](const char* member) { return StringAfter(body, member, ": \t\r\n"); };
  return client::FormOfQuery(absl::StrContains(body, R"("Limit")"), text(R"("IndexName")"),
                             text(R"("KeyConditionExpression")"), text(R"("FilterExpression")"));
}

RequestAdmission::Flow& RequestAdmission::FlowOf(Arrival& arrival, const Instant& now) {
  if (flows_.size() >= flows_kept_ + kIdleFlowsMax) {
    std::erase_if(flows_, [](const auto& each) { return each.second.window.running() == 0; });
    flows_kept_ = flows_.size();
  }
  const absl::string_view operation = arrival.operation;
  std::tuple key(operation, std::move(arrival.table), arrival.form);
  if (const auto found = flows_.find(key); found != flows_.end()) return found->second;
  const bool has_pages = operation == "Scan" || operation == "Query" ||
                         operation == "BatchGetItem" || operation == "GetRecords";
  Flow added{.table = std::get<std::string>(key),
             .is_patient = operation == "Scan" || operation == "GetRecords" ||
                           absl::StartsWith(operation, "Batch"),
             .response_bytes = has_pages ? kFirstPageBytes : 0,
             .window = flow::Window(bytes_max_ / 2, now),
             .waiting = flow::StandingQueue<Waiting>(kAdmissionRule)};
  return flows_.emplace(std::move(key), std::move(added)).first->second;
}

bool RequestAdmission::Throttles(Flow& flow, const Arrival& arrival, const Instant& now) {
  if (arrival.socket_wait > kLateSocketWait / 2) ++flow.late_arrivals;
  if (flow.is_patient) return false;
  // Refusals alone can keep the sockets full, so a share of the late requests still starts. It
  // halves when their wait doubles.
  if (flow.late_periods >= kLatePeriodsMin &&
      arrival.socket_wait * (++flow.run_position % kLateRunArrivals) >
          kLateSocketWait * kLateRunArrivals)
    return true;
  return flow.waiting.IsFull(now);
}

bool RequestAdmission::HasRoom(const Flow& flow) const {
  return running_bytes_ >= bytes_max_ ? flow.window.running() == 0 : flow.window.HasRoom();
}

RequestAdmission::Ticket RequestAdmission::Take(Flow& flow, uint64_t body_bytes,
                                                const Instant& now) {
  const uint64_t bytes = kRequestOverheadBytes + body_bytes + flow.response_bytes;
  flow.window.Take(bytes);
  running_bytes_ += bytes;
  return {&flow, bytes, now};
}

void RequestAdmission::Enter(Arrival arrival, Start start) {
  if (flow::HasLeft(arrival.has_left) && arrival.socket_wait > flow::kCallerPatienceMin)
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
      flow.is_overloaded = true;
    } else if (flow.waiting.empty() && HasRoom(flow)) {
      ticket = Take(flow, arrival.body_bytes, now);
    } else {
      CHECK_GT(flow.window.running(), 0U);
      flow.waiting.Push({arrival.body_bytes, std::exchange(start, nullptr)}, now,
                        {now, kAdmissionWaitMax, std::move(arrival.has_left)}, flow.is_patient);
    }
  }
  for (auto& [earlier, next] : decisions) earlier(next, /*has_waited=*/true);
  if (start != nullptr) start(ticket, /*has_waited=*/false);
}

void RequestAdmission::Leave(const Ticket& ticket, bool has_succeeded, uint64_t response_bytes,
                             Duration other_waits) {
  const Instant now = clock_.Now();
  const Duration latency = WaiterElapsed(ticket.started, now);
  std::optional<Duration> queueing;
  if (has_succeeded && latency > kCachedAnswerMax) queueing = latency - other_waits;
  Decisions decisions;
  {
    MutexLock lock(mutex_);
    Flow& flow = *ticket.flow;
    flow.window.Return(ticket.bytes, queueing);
    running_bytes_ -= ticket.bytes;
    if (has_succeeded) flow.response_bytes = (3 * flow.response_bytes + response_bytes) / 4;
    Adapt(flow, now);
    decisions = Advance(flow, now);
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

RequestAdmission::Decisions RequestAdmission::Advance(Flow& flow, const Instant& now) {
  Decisions decisions;
  flow.is_overloaded |=
      flow.waiting.IsStanding(now) && flow.waiting.OldestWait(now) > kAdmissionRule.wait_max;
  while (!flow.waiting.empty()) {
    flow.waiting.Shed(now, [&decisions](Waiting refused, flow::Refusal /*cause*/) {
      decisions.emplace_back(std::move(refused.start), std::nullopt);
    });
    if (flow.waiting.empty() || !HasRoom(flow)) break;
    Waiting next = flow.waiting.PopNext(now);
    decisions.emplace_back(std::move(next.start), Take(flow, next.body_bytes, now));
  }
  return decisions;
}

}  // namespace ringleader::dynamodb
