#include "coordinator/control/gateway_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/control/rpc.h"
#include "ringleader/audit/v1/relay.pb.h"

namespace ringleader::coordinator {
namespace {

constexpr size_t kGatewayReportBytesMax = 4096;
constexpr size_t kReportsPassedOnMax = 1000;
constexpr Duration kReportPassOnTimeout = std::chrono::seconds(1);

}  // namespace

absl::StatusOr<std::unique_ptr<CallHandler>> GatewayService::Accept(const IncomingCall& incoming) {
  if (incoming.method == absl::StrCat(kReportsPrefix, "Report")) {
    return ServeUnary<v1::GatewayReport, v1::GatewayReportResponse>(
        control_, incoming.call,
        [this](const v1::GatewayReport& report, const Reported& done) { Report(report, done); });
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

void GatewayService::Report(v1::GatewayReport report, const Reported& done) {
  v1::GatewayReportResponse response;
  if (report.ByteSizeLong() > kGatewayReportBytesMax) return done(response);
  if (director_.store().leads()) {
    director_.GatewayReported(std::move(report));
    response.set_reached_leader(true);
    return done(response);
  }
  const std::string leader = director_.leader_address();
  if (leader.empty() || report.passed_on() || passed_on_ >= kReportsPassedOnMax) {
    return done(response);
  }
  report.set_passed_on(true);
  ++passed_on_;
  client_.Call(leader, absl::StrCat(kReportsPrefix, "Report"), report.SerializeAsString(),
               {.timeout = kReportPassOnTimeout},
               [this, done](const absl::StatusOr<std::string>& answer) {
                 --passed_on_;
                 v1::GatewayReportResponse passed;
                 if (answer.ok() && !passed.ParseFromString(*answer)) passed.Clear();
                 done(passed);
               });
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
