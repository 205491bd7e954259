#include "coordinator/health/clock_rates.h"

#include <utility>

#include "absl/strings/str_format.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kRateWindow = std::chrono::seconds(60);
constexpr Duration kRateSpanMin = std::chrono::seconds(10);

Instant InstantOf(const v1::ClockReading& reading) {
  return {.raw = Duration(reading.raw_ns()), .boot = Duration(reading.boot_ns())};
}

double RatioOf(Duration part, Duration whole) {
  return std::chrono::duration<double>(part) / whole;
}

}  // namespace

void ClockRates::Record(const std::string& server, const v1::ClockEcho& echo, double allowed) {
  // The probe may be that of an earlier metadata leader.
  if (!echo.has_probe() || echo.probe().started_ns() != Probe().started_ns()) return;
  const Sample sample{InstantOf(echo.probe()), InstantOf(echo.received()), InstantOf(echo.sent()),
                      clock_.Now()};
  const auto is_old = [&sample](const Sample& each) {
    return WaiterElapsed(each.arrived, sample.arrived) > kRateWindow;
  };
  if (!servers_.contains(server))
    std::erase_if(servers_, [&](const auto& each) { return is_old(each.second.samples.back()); });
  Server& known = servers_[server];
  if (std::exchange(known.started_ns, echo.sent().started_ns()) != echo.sent().started_ns())
    known.samples.clear();
  known.allowed = allowed;
  if (!known.samples.empty() && sample.probed.raw <= known.samples.back().probed.raw) return;
  known.samples.push_back(sample);
  while (is_old(known.samples.front())) known.samples.pop_front();
}

void ClockRates::Record(const std::string& server, const v1::ClockReading& probe,
                        const v1::ClockReading& reading) {
  v1::ClockEcho echo;
  *echo.mutable_probe() = probe;
  *echo.mutable_received() = *echo.mutable_sent() = reading;
  Record(server, echo);
}

ClockRates::Spread ClockRates::Measure() const {
  Spread spread{.fastest = "the metadata leader", .slowest = "the metadata leader"};
  double highest = 1, lowest = 1;
  for (const auto& [name, server] : servers_) {
    const Sample& first = server.samples.front();
    const Sample& last = server.samples.back();
    if (WaiterElapsed(last.arrived, clock_.Now()) > kRateWindow) continue;
    if (server.allowed > 0 && (spread.allowed == 0 || server.allowed < spread.allowed))
      spread.allowed = server.allowed;
    const Duration inner = WaiterElapsed(first.arrived, last.probed);
    if (inner < kRateSpanMin) continue;
    const double at_least = RatioOf(WaiterElapsed(first.received, last.sent),
                                    HolderElapsed(first.probed, last.arrived));
    const double at_most = RatioOf(HolderElapsed(first.sent, last.received), inner);
    if (at_least > highest) {
      highest = at_least;
      spread.fastest = name;
    }
    if (at_most < lowest) {
      lowest = at_most;
      spread.slowest = name;
    }
  }
  spread.ratio = highest / lowest - 1;
  return spread;
}

std::string ClockRates::Spread::Alarm() const {
  return absl::StrFormat(
      "The clock of %s runs at least %.1f%% faster than that of %s, and --clock-drift allows %g%%. "
      "Reads under leases may be stale. Check the machines' clock sources, or raise --clock-drift.",
      fastest, 100 * ratio, slowest, 100 * allowed);
}

}  // namespace ringleader::coordinator
