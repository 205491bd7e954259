// GatewayService serves the two methods that only ring-gateway calls: Gateways.Report, which it
// passes on to the metadata leader, and Relay.Store, which adds to this coordinator's audit trail.
//
// Threads: any thread may call Accept. The rest runs on the control executor.
#ifndef RINGLEADER_COORDINATOR_CONTROL_GATEWAY_SERVICE_H_
#define RINGLEADER_COORDINATOR_CONTROL_GATEWAY_SERVICE_H_

#include <functional>
#include <memory>
#include <string>

#include "access/audit/trail.h"
#include "common/net/unary_client.h"
#include "coordinator/control/director.h"

namespace ringleader::coordinator {

class GatewayService : public Service {
 public:
  static constexpr const char* kReportsPrefix = "/ringleader.coordinator.v1.Gateways/";
  static constexpr const char* kAuditPrefix = "/ringleader.audit.v1.Relay/";

  // All outlive the service. `trail` is null in an open cluster.
  GatewayService(Executor& control, Director& director, UnaryClient& client,
                 access::AuditTrail* trail)
      : control_(control), director_(director), client_(client), trail_(trail) {}

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  using Reported = std::function<void(const v1::GatewayReportResponse&)>;

  void Report(v1::GatewayReport report, const Reported& done);
  void StoreEvents(const std::shared_ptr<Call>& call, const std::string& message);

  Executor& control_;
  Director& director_;
  UnaryClient& client_;
  access::AuditTrail* const trail_;
  size_t passed_on_ = 0;  // reports that the leader has not answered
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_GATEWAY_SERVICE_H_
