#include "coordinator/service/gateway_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/net/unary_server.h"
#include "coordinator/health/usage.h"
#include "ringleader/audit/v1/relay.pb.h"

namespace ringleader::coordinator {
namespace {

constexpr size_t kGatewayReportBytesMax = 4096;
constexpr size_t kGatewayInspectionBytesMax = 1 << 20;
constexpr size_t kReportsPassedOnMax = 1000;
constexpr Duration kReportPassOnTimeout = std::chrono::seconds(1);

}  // namespace

absl::StatusOr<std::unique_ptr<CallHandler>> GatewayService::Accept(const IncomingCall& incoming) {
  if (incoming.method == absl::StrCat(kReportsPrefix, "Report")) {
    return ServeUnary<v1::GatewayReport, v1::GatewayReportResponse>(
        control_, incoming.call, std::bind_front(&GatewayService::Report, this));
  }
  if (incoming.method == absl::StrCat(kReportsPrefix, "ReportTraffic") ||
      incoming.method == absl::StrCat(kReportsPrefix, "GetTraffic")) {
    return ServeUnary<v1::TrafficRequest, v1::TrafficResponse>(
        control_, incoming.call,
        std::bind_front(&GatewayService::ServeTraffic, this, std::string(incoming.method)));
  }
  if (incoming.method != absl::StrCat(kAuditPrefix, "Store") || trail_ == nullptr) {
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  }
  if (incoming.role != PeerRole::kGateway) {
    return absl::PermissionDeniedError("only gateways may add to a coordinator's audit trail");
  }
  return NewUnaryHandler(control_, incoming.call,
                         [this](const std::shared_ptr<Call>& call, const std::string& message) {
                           StoreEvents(call, message);
                         });
}

template <typename Request, typename Response>
void GatewayService::PassOn(const std::string& method, Request request, const Response& unreached,
                            const Answer<Response>& done) {
  const std::string leader = director_.leader_address();
  if (leader.empty() || request.passed_on() || passed_on_ >= kReportsPassedOnMax) {
    return done(unreached);
  }
  request.set_passed_on(true);
  ++passed_on_;
  client_.Call(leader, method, request.SerializeAsString(), {.timeout = kReportPassOnTimeout},
               [this, unreached, done](const absl::StatusOr<std::string>& answer) {
                 --passed_on_;
                 Response passed;
                 done(answer.ok() && passed.ParseFromString(*answer) ? passed : unreached);
               });
}

void GatewayService::Report(v1::GatewayReport report,
                            const Answer<v1::GatewayReportResponse>& done) {
  v1::GatewayReportResponse response;
  const bool is_regular = report.inspections().empty();
  if (report.ByteSizeLong() > (is_regular ? kGatewayReportBytesMax : kGatewayInspectionBytesMax))
    return done(response);
  if (!director_.store().leads()) {
    return PassOn(absl::StrCat(kReportsPrefix, "Report"), std::move(report), response, done);
  }
  if (inspections_ != nullptr) inspections_->Exchange(report, response);
  director_.clock_rates().Record("gateway " + report.gateway().name(), report.clock());
  *response.mutable_clock_probe() = director_.clock_rates().Probe();
  if (is_regular) director_.GatewayReported(std::move(report));
  response.set_reached_leader(true);
  done(response);
}

void GatewayService::ServeTraffic(const std::string& method, const v1::TrafficRequest& request,
                                  const Answer<v1::TrafficResponse>& done) {
  v1::TrafficResponse response;
  if (!director_.store().leads()) {
    response.mutable_outcome()->set_error(v1::ERROR_UNAVAILABLE);
    response.mutable_outcome()->set_message("the metadata leader does not answer");
    return PassOn(method, request, response, done);
  }
  if (absl::EndsWith(method, "/GetTraffic")) return done(traffic_.Describe(clock_.Now()));
  traffic_.Take(request, clock_.Now(), [this] {
    return LoadOfAllNodes(director_.store().metadata(), director_.observations());
  });
  done(response);
}

void GatewayService::StoreEvents(const std::shared_ptr<Call>& call, const std::string& message) {
  audit::v1::StoreRequest request;
  access::AuditLines lines;
  const auto is_whole = [](const std::string& each) { return each.empty() || each.back() == '\n'; };
  if (!request.ParseFromString(message) || std::cmp_not_equal(request.lines_size(), lines.size()) ||
      !std::ranges::all_of(request.lines(), is_whole)) {
    return call->Finish(absl::InvalidArgumentError("malformed audit events"));
  }
  std::ranges::move(*request.mutable_lines(), lines.begin());
  trail_->Store(lines, [call](const absl::Status& status) {
    if (status.ok()) call->Send(audit::v1::StoreResponse().SerializeAsString());
    call->Finish(status);
  });
}

}  // namespace ringleader::coordinator
