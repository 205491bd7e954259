#include "common/net/link_probes.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/net/probe_call.h"

namespace ringleader {
namespace {

constexpr uint64_t kTurnsPerLargeProbe = 4;
constexpr uint64_t kLargeFailuresMin = 2;
// With 5% of packets lost, the percentile that these two give is slow nine times in ten.
constexpr size_t kRoundTripsKept = 100;
constexpr size_t kSlowRoundTripRank = 3;  // from the slowest
// With 5% of packets lost, a burst of this length ends without a slow probe once in twenty times.
constexpr int kBurstProbes = 60;
constexpr Duration kBurstPeriod = std::chrono::milliseconds(100);
constexpr int kBurstLinksAtOnce = 2;
constexpr Duration kUnusualDifferenceMin = std::chrono::milliseconds(20);
constexpr Duration kLateProbeMin = std::chrono::milliseconds(100);
constexpr Duration kProbeRetryStep = std::chrono::milliseconds(125);
constexpr uint64_t kProbeRetryStepsMax = 8;
// A failure stays visible for this long, so that a report carries it.
constexpr Duration kFailureShownFor = std::chrono::seconds(1);
// This outlasts the election of a metadata leader, which can then still learn of the failure.
constexpr Duration kFailureRememberedFor = std::chrono::seconds(10);

}  // namespace

// It reads the clock on the network's thread, so that a busy executor does not slow every link.
class LinkProbes::Handler : public CallHandler {
 public:
  Handler(LinkProbes& probes, std::string address, bool is_large, Instant sent)
      : probes_(&probes),
        loop_(probes.loop_),
        address_(std::move(address)),
        is_large_(is_large),
        sent_(sent) {}

  void OnMessage(std::string /*answer*/) override {}
  void OnEnd(const absl::Status& status) override {
    loop_.WhileOpen([&](Executor& executor) {
      std::optional<Duration> round_trip;
      if (IsProbeAnswer(status)) round_trip = WaiterElapsed(sent_, probes_->clock_.Now());
      executor.Post([probes = probes_, address = address_, is_large = is_large_, round_trip] {
        probes->Ended(address, is_large, round_trip);
      });
    });
  }

 private:
  LinkProbes* const probes_;
  const async::Loop loop_;
  const std::string address_;
  const bool is_large_;
  const Instant sent_;
};

LinkProbes::LinkProbes(LinkProbeOptions options, Network& network, Executor& executor,
                       const Clock& clock, Random random)
    : options_(std::move(options)),
      network_(network),
      executor_(executor),
      clock_(clock),
      random_(random) {
  executor_.PostAfter(options_.turn, [this] { TakeTurn(); });
}

LinkProbes::~LinkProbes() { loop_.Close(); }

void LinkProbes::SetTargets(const std::set<std::string>& addresses) {
  std::erase_if(links_, [&](const auto& each) { return !addresses.contains(each.first); });
  for (const std::string& address : addresses) {
    const auto [link, is_new] = links_.try_emplace(address);
    if (!is_new) continue;
    Probe(link, /*is_large=*/false);
    // The processes of a cluster must not all probe the same server at once.
    if (random_.Below(links_.size()) == 0) small_cursor_ = large_cursor_ = address;
  }
  changed_();
}

void LinkProbes::Suspect(std::string address) {
  executor_.Post([this, suspect = std::move(address)] {
    const auto link = links_.find(suspect);
    // A link that is known to fail has its own retries.
    if (link == links_.end() || link->second.small.failures > 0) return;
    Probe(link, /*is_large=*/false);
    if (link->second.large.failures == 0) Probe(link, /*is_large=*/true);
  });
}

// The pause is random, because a regular one could miss a peer's regular pauses for ever.
void LinkProbes::TakeTurn() {
  const int64_t turn = options_.turn.count();
  executor_.PostAfter(Duration(random_.Between(turn / 2, 3 * turn / 2)), [this] { TakeTurn(); });
  if (links_.empty()) return;
  Probe(Advance(small_cursor_), /*is_large=*/false);
  if (++turns_ % kTurnsPerLargeProbe == 0) Probe(Advance(large_cursor_), /*is_large=*/true);
}

void LinkProbes::ContinueBursts() {
  int sent = 0;
  for (size_t left = links_.size(); left > 0 && sent < kBurstLinksAtOnce; --left) {
    const auto link = Advance(burst_cursor_);
    if (link->second.burst == 0) continue;
    ++sent;
    if (link->second.small.is_under_way) continue;
    --link->second.burst;
    Probe(link, /*is_large=*/false);
  }
  is_bursting_ = sent > 0;
  if (!is_bursting_) return;
  // A burst begins when a peer's pause ends, so a regular period would meet each later pause at
  // the same point.
  const int64_t period = kBurstPeriod.count();
  executor_.PostAfter(Duration(random_.Between(period / 2, 3 * period / 2)),
                      [this] { ContinueBursts(); });
}

LinkProbes::Links::iterator LinkProbes::Advance(std::string& cursor) {
  auto next = links_.upper_bound(cursor);
  if (next == links_.end()) next = links_.begin();
  cursor = next->first;
  return next;
}

// A large probe that cannot pass would block the small ones behind it on their connection.
void LinkProbes::Probe(Links::iterator link, bool is_large) {
  auto& [address, state] = *link;
  if (is_large && state.small.failures > 0) return;
  if (std::exchange((is_large ? state.large : state.small).is_under_way, true)) return;
  const Instant now = clock_.Now();
  if (!is_large && state.small.failures == 0) state.failing_since = now;
  const std::shared_ptr<Call> call =
      network_.Start(address, kProbeMethod,
                     {.timeout = kProbeTimeout,
                      .connection = is_large          ? "large-probes"
                                    : state.burst > 0 ? kQuietProbeConnection
                                                      : options_.connection,
                      .server_role = options_.server_role},
                     std::make_unique<Handler>(*this, address, is_large, now));
  call->Send(ProbeRequest(is_large));
  call->Finish(absl::OkStatus());
}

void LinkProbes::ProbeLater(Duration delay, const std::string& address, bool is_large) {
  executor_.PostAfter(delay, [this, address, is_large] {
    if (const auto link = links_.find(address); link != links_.end()) Probe(link, is_large);
  });
}

void LinkProbes::Ended(const std::string& address, bool is_large,
                       std::optional<Duration> round_trip) {
  const auto found = links_.find(address);
  if (found == links_.end()) return;
  Link& link = found->second;
  Probing& probing = is_large ? link.large : link.small;
  probing.is_under_way = false;
  // One slow link does not show which end is at fault, so the next link gets a burst too.
  if (round_trip > 2 * link.median + kLateProbeMin && !link.round_trips.empty() &&
      link.small.failures == 0) {
    std::string cursor = address;
    for (Link* const each : {&link, &Advance(cursor)->second}) {
      if (each->small.failures == 0) each->burst = kBurstProbes;
    }
  }
  if (!is_large) {
    round_trip.has_value() ? TakeRoundTrip(link, *round_trip) : TakeFailure(found);
  } else if (round_trip.has_value() || link.small.failures > 0) {
    probing.failures = 0;
  } else {
    ++probing.failures;
    Probe(found, /*is_large=*/false);
    for (auto other = links_.begin(); probing.failures == 1 && other != links_.end(); ++other) {
      if (other->second.large.failures == 0) Probe(other, /*is_large=*/true);
    }
    ProbeLater(kProbeRetryStep, address, /*is_large=*/true);
  }
  if (link.burst > 0 && !std::exchange(is_bursting_, true))
    executor_.PostAfter(kBurstPeriod, [this] { ContinueBursts(); });
  changed_();
}

void LinkProbes::TakeFailure(Links::iterator found) {
  Link& link = found->second;
  link.failed = clock_.Now();
  // A pause of this process itself fails one probe, however long it lasts.
  link.is_broken =
      link.small.failures > 0 && WaiterElapsed(link.failing_since, *link.failed) >= kBrokenAfter;
  link.burst = 0;
  link.large.failures = 0;
  const uint64_t failures = ++link.small.failures;
  ProbeLater(static_cast<int>(std::min(failures, kProbeRetryStepsMax)) * kProbeRetryStep,
             found->first, /*is_large=*/false);
  for (auto other = links_.begin(); failures == 1 && other != links_.end(); ++other) {
    if (other->second.small.failures == 0) Probe(other, /*is_large=*/false);
  }
}

void LinkProbes::TakeRoundTrip(Link& link, Duration round_trip) {
  const bool has_connected = !std::exchange(link.has_answered, true) || link.small.failures > 0;
  link.small.failures = 0;
  link.is_broken = false;
  // The links between zones must show a general slowdown as early as those inside a zone.
  const bool is_unusual =
      round_trip > std::max(3 * link.slow, kUnusualDifferenceMin) ||
      std::max(round_trip, link.slow) > 2 * std::min(round_trip, link.slow) + kUnusualDifferenceMin;
  // A first probe has waited for a name lookup and a handshake, so one more follows.
  link.burst = std::max(link.burst, has_connected ? 1 : is_unusual ? kBurstProbes : 0);
  if (has_connected) return;
  if (link.round_trips.size() == kRoundTripsKept) link.round_trips.pop_front();
  link.round_trips.push_back(round_trip);
  std::vector<Duration> sorted(link.round_trips.begin(), link.round_trips.end());
  std::ranges::sort(sorted, std::greater());
  const size_t middle = sorted.size() / 2;
  link.median = sorted[middle];
  link.slow = sorted[std::min(middle, kSlowRoundTripRank - 1)];
}

bool LinkProbes::Reaches(const std::string& address) const {
  const auto found = links_.find(address);
  return found != links_.end() && found->second.has_answered && !found->second.is_broken;
}

std::vector<std::string> LinkProbes::Broken() const {
  std::vector<std::string> broken;
  for (const auto& [address, link] : links_) {
    if (link.is_broken && broken.size() < kReportedMax) broken.push_back(address);
  }
  return broken;
}

std::vector<LinkState> LinkProbes::States() const {
  const Instant now = clock_.Now();
  std::vector<LinkState> states;
  for (const auto& [address, link] : links_) {
    const Duration since_failure =
        link.failed.has_value() ? WaiterElapsed(*link.failed, now) : Duration::max();
    states.push_back({.address = address,
                      .round_trip = link.median,
                      .slow_round_trip = link.slow,
                      .is_failing = link.small.failures > 0 || since_failure < kFailureShownFor,
                      .drops_large_packets = link.large.failures >= kLargeFailuresMin,
                      .has_failed_lately = since_failure < kFailureRememberedFor});
  }
  std::ranges::stable_sort(states, std::greater(), [](const LinkState& state) {
    return std::tuple(state.is_failing, state.drops_large_packets, state.slow_round_trip);
  });
  return states;
}

}  // namespace ringleader
