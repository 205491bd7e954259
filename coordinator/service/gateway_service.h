// GatewayService serves the Gateways service, whose calls it passes on to the metadata leader, and
// Relay.Store, by which a ring-gateway adds to this coordinator's audit trail.
//
// Threads: any thread may call Accept. The rest runs on the control executor.
#ifndef RINGLEADER_COORDINATOR_SERVICE_GATEWAY_SERVICE_H_
#define RINGLEADER_COORDINATOR_SERVICE_GATEWAY_SERVICE_H_

#include <functional>
#include <memory>
#include <string>

#include "access/audit/trail.h"
#include "common/net/unary_client.h"
#include "coordinator/control/director.h"
#include "coordinator/control/leader_route.h"
#include "coordinator/health/gateway_targets.h"
#include "coordinator/health/traffic_history.h"
#include "coordinator/service/inspections.h"

namespace ringleader::coordinator {

class GatewayService : public Service {
 public:
  static constexpr const char* kReportsPrefix = "/ringleader.coordinator.v1.Gateways/";
  static constexpr const char* kAuditPrefix = "/ringleader.audit.v1.Relay/";

  // All outlive the service. `trail` is null in an open cluster.
  GatewayService(Executor& control, Director& director, const Clock& clock, UnaryClient& client,
                 access::AuditTrail* trail, Inspections* inspections = nullptr)
      : control_(control),
        director_(director),
        clock_(clock),
        client_(client),
        trail_(trail),
        inspections_(inspections) {}

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

  // Copies the metadata leader's list of gateways, unless this coordinator leads.
  void FollowLeader();
  v1::GatewayList ListGateways() { return targets_.List(clock_.Now()); }

 private:
  template <typename Response>
  using Answer = std::function<void(const Response&)>;

  void Report(Hop hop, const std::string& source_ip, v1::GatewayReport report,
              const Answer<v1::GatewayReportResponse>& done);
  void ServeTraffic(Hop hop, const std::string& method, const v1::TrafficRequest& request,
                    const Answer<v1::TrafficResponse>& done);
  // Returns the metadata leader's response, or `unreached` if there is none.
  template <typename Request, typename Response>
  void PassOn(Hop hop, const std::string& method, Request request, const Response& unreached,
              const Answer<Response>& done);
  void StoreEvents(const std::shared_ptr<Call>& call, const std::string& message);

  Executor& control_;
  Director& director_;
  const Clock& clock_;
  UnaryClient& client_;
  access::AuditTrail* const trail_;
  Inspections* const inspections_;  // null: gateways are not inspected
  size_t passed_on_ = 0;            // calls that the leader has not answered
  TrafficHistory traffic_;
  GatewayTargets targets_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SERVICE_GATEWAY_SERVICE_H_
