#include "coordinator/service/gateway_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/net/unary_server.h"
#include "coordinator/health/scrape_targets.h"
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
  const Hop hop = HopOf(incoming, /*is_passed_on=*/false);  // PassOn finds that in the request
  if (incoming.method == absl::StrCat(kReportsPrefix, "Report")) {
    return ServeUnary<v1::GatewayReport, v1::GatewayReportResponse>(
        control_, incoming.call,
        std::bind_front(&GatewayService::Report, this, hop, incoming.source_ip));
  }
  if (incoming.method == absl::StrCat(kReportsPrefix, "List")) {
    return ServeUnary<v1::GatewayListRequest, v1::GatewayList>(
        control_, incoming.call,
        [this](const auto&, const Answer<v1::GatewayList>& done) { done(ListGateways()); });
  }
  if (incoming.method == absl::StrCat(kReportsPrefix, "ReportTraffic") ||
      incoming.method == absl::StrCat(kReportsPrefix, "GetTraffic")) {
    return ServeUnary<v1::TrafficRequest, v1::TrafficResponse>(
        control_, incoming.call,
        std::bind_front(&GatewayService::ServeTraffic, this, hop, std::string(incoming.method)));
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
void GatewayService::PassOn(Hop hop, const std::string& method, Request request,
                            const Response& unreached, const Answer<Response>& done) {
  if (hop == Hop::kFromCaller && request.passed_on()) hop = Hop::kToLeader;
  const std::optional<LeaderRoute> route = RouteToLeader(director_, hop);
  if (!route.has_value() || passed_on_ >= kReportsPassedOnMax) return done(unreached);
  request.set_passed_on(true);
  ++passed_on_;
  client_.Call(route->address, method, request.SerializeAsString(),
               {.metadata = route->metadata, .timeout = kReportPassOnTimeout},
               [this, unreached, done](const absl::StatusOr<std::string>& answer) {
                 --passed_on_;
                 Response passed;
                 done(answer.ok() && passed.ParseFromString(*answer) ? passed : unreached);
               });
}

void GatewayService::FollowLeader() {
  const std::string leader = RedirectionToLeader(director_);
  if (director_.store().leads() || leader.empty()) return;
  client_.Call(leader, absl::StrCat(kReportsPrefix, "List"), "", {.timeout = kReportPassOnTimeout},
               [this](const absl::StatusOr<std::string>& answer) {
                 v1::GatewayList list;
                 if (!director_.store().leads() && answer.ok() && list.ParseFromString(*answer))
                   targets_.Copy(list, clock_.Now());
               });
}

void GatewayService::Report(Hop hop, const std::string& source_ip, v1::GatewayReport report,
                            const Answer<v1::GatewayReportResponse>& done) {
  v1::GatewayReportResponse response;
  const bool is_regular = report.inspections().empty();
  if (report.ByteSizeLong() > (is_regular ? kGatewayReportBytesMax : kGatewayInspectionBytesMax))
    return done(response);
  // The host name of a gateway in a container may be unknown to everyone else.
  if (is_regular && !report.passed_on()) {
    const std::string host = absl::StrContains(source_ip, ':') ? "[" + source_ip + "]" : source_ip;
    report.mutable_gateway()->set_admin_address(
        AdminAddressSeenFrom(report.gateway().admin_address(), host + ":1"));
  }
  if (!director_.store().leads()) {
    return PassOn(hop, absl::StrCat(kReportsPrefix, "Report"), std::move(report), response, done);
  }
  if (inspections_ != nullptr) inspections_->Exchange(report, response);
  director_.clock_rates().Record("gateway " + report.gateway().name(), report.clock());
  *response.mutable_clock_probe() = director_.clock_rates().Probe();
  if (is_regular) targets_.Take(report, clock_.Now());
  if (is_regular) director_.GatewayReported(std::move(report));
  response.set_reached_leader(true);
  done(response);
}

void GatewayService::ServeTraffic(Hop hop, const std::string& method,
                                  const v1::TrafficRequest& request,
                                  const Answer<v1::TrafficResponse>& done) {
  v1::TrafficResponse response;
  if (!director_.store().leads()) {
    response.mutable_outcome()->set_error(v1::ERROR_UNAVAILABLE);
    response.mutable_outcome()->set_message("the metadata leader does not answer");
    return PassOn(hop, method, request, response, done);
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
