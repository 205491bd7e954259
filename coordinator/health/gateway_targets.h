// GatewayTargets holds the gateways that Prometheus should scrape. Gateways are not members of the
// cluster, so this list decides when one that stopped reporting is no longer expected:
//
//   - A gateway that stops in an orderly way leaves at once.
//   - A gateway that dies stays, so that an alert fires. It leaves when a new gateway has started
//     in its place, or after a day.
//
// The metadata leader fills its list from the reports. The other coordinators copy it, so it
// survives a change of leader. Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_HEALTH_GATEWAY_TARGETS_H_
#define RINGLEADER_COORDINATOR_HEALTH_GATEWAY_TARGETS_H_

#include <cstdint>
#include <map>
#include <string>

#include "common/env/clock.h"
#include "ringleader/coordinator/v1/gateways.pb.h"

namespace ringleader::coordinator {

class GatewayTargets {
 public:
  static constexpr Duration kExpectedFor = std::chrono::hours(24);

  void Take(const v1::GatewayReport& report, const Instant& now);
  // Replaces the list with the metadata leader's.
  void Copy(const v1::GatewayList& list, const Instant& now);
  // Returns the name and the admin address of each gateway.
  v1::GatewayList List(const Instant& now);

 private:
  struct Target {
    std::string admin_address;
    Instant first_report;
    Instant last_report;
    bool may_replace = false;          // it is new, and has not taken another's place
    uint64_t stopped_incarnation = 0;  // not 0: it is kept only to recognize late reports
  };

  void Vacate(const std::string& address);
  void Prune(const Instant& now);

  std::map<std::string, Target> targets_;  // by name
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_GATEWAY_TARGETS_H_
