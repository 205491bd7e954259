// Turns what LinkProbes has measured into its part of a server's report, and that into words.
#ifndef RINGLEADER_COMMON_NET_LINK_REPORT_H_
#define RINGLEADER_COMMON_NET_LINK_REPORT_H_

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "common/net/link_probes.h"
#include "ringleader/coordinator/v1/process_state.pb.h"

namespace ringleader {

// Sets the fields `links` and `unreachable`. A large cluster reports only each server's worst
// links, because a coordinator refuses a gateway's report of more than 4 KiB.
inline coordinator::v1::ProcessState ReportLinks(const LinkProbes& probes) {
  constexpr size_t kLinksBytesMax = 1500;
  const auto micros = [](Duration time) {
    return static_cast<uint32_t>(std::chrono::ceil<std::chrono::microseconds>(time).count());
  };
  coordinator::v1::ProcessState report;
  size_t bytes = 0;
  for (const LinkState& state : probes.States()) {
    if (bytes >= kLinksBytesMax) break;
    coordinator::v1::Link& link = *report.add_links();
    link.set_address(state.address);
    link.set_round_trip_us(micros(state.round_trip));
    link.set_slow_round_trip_us(micros(state.slow_round_trip));
    link.set_is_broken(state.is_failing);
    link.set_drops_large_packets(state.drops_large_packets);
    link.set_has_failed_lately(state.has_failed_lately);
    bytes += link.ByteSizeLong();
  }
  for (std::string& address : probes.Broken()) report.add_unreachable(std::move(address));
  return report;
}

// Returns an empty string for a link that passes all packets.
inline std::string LinkFaultText(const coordinator::v1::Link& link) {
  return link.is_broken() ? "no answer" : link.drops_large_packets() ? "small packets only" : "";
}

// Returns words such as "slow disk".
inline std::string SymptomText(coordinator::v1::Sickness::Symptom symptom) {
  return absl::StrReplaceAll(
      absl::AsciiStrToLower(coordinator::v1::Sickness::Symptom_Name(symptom)),
      {{"symptom_", ""}, {"_", " "}});
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_LINK_REPORT_H_
