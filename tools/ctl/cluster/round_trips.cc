#include "ctl/cluster/round_trips.h"

#include <map>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/net/link_report.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

constexpr size_t kRoundTripColumnsMax = 10;

std::string RoundTripCell(const coordinator::v1::Link& link) {
  if (std::string fault = LinkFaultText(link); !fault.empty()) return fault;
  if (link.round_trip_us() == 0) return "-";
  return absl::StrFormat("%.1f/%.1f", link.round_trip_us() / 1000.0,
                         link.slow_round_trip_us() / 1000.0);
}

}  // namespace

// The columns have numbers, because the names would not fit into a terminal.
std::string RoundTripsText(const coordinator::v1::StatusResponse& status) {
  std::set<std::string> targets;
  std::map<std::string, std::map<std::string, coordinator::v1::Link>> links;
  for (const coordinator::v1::RoundTrip& each : status.round_trips()) {
    if (targets.size() < kRoundTripColumnsMax) targets.insert(each.to());
    links[each.from()][each.to()] = each.link();
    links.try_emplace(each.to());
  }
  if (links.empty()) return "";
  std::vector<std::string> headings = {"from"};
  size_t number = 0;
  for (const auto& [server, own] : links) {
    ++number;
    if (targets.contains(server)) headings.push_back(absl::StrCat("to ", number));
  }
  Table table(headings);
  number = 0;
  for (auto& [server, own] : links) {
    std::vector<std::string> cells = {absl::StrCat(++number, ": ", server)};
    for (const std::string& target : targets) cells.push_back(RoundTripCell(own[target]));
    table.Add(cells);
  }
  return absl::StrCat("Round trips in ms (median/97th percentile):\n", table.Text(), "\n");
}

}  // namespace ringleader::ctl
