#include "coordinator/auth/access_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "access/audit/search.h"
#include "access/audit/trail_service.h"
#include "access/call_guard.h"
#include "access/iam/query_protocol.h"
#include "access/identity/errors.h"
#include "access/identity/ticket.h"
#include "access/verdict_class.h"
#include "common/base/status.h"
#include "common/net/unary_server.h"
#include "coordinator/control/director.h"
#include "coordinator/control/leader_route.h"

namespace ringleader::coordinator {
namespace {

using access::v1::CallResponse;
using access::v1::ForwardRequest;
using audit::v1::SearchRequest;
using audit::v1::SearchResponse;

constexpr Duration kForwardTimeout = std::chrono::seconds(5);
constexpr Duration kTrailSearchTimeout = std::chrono::seconds(8);
// Each report that saves a use makes all processes load the records again.
constexpr uint64_t kQuestionsPerKeyReport = 10;

}  // namespace

AccessService::AccessService(Executor& control, Clock& clock, Director& director,
                             UnaryClient& client, iam::Authenticator& authenticator,
                             Threads& threads, oidc::KeySetLoader issuer_keys)
    : control_(control),
      director_(director),
      client_(client),
      authenticator_(authenticator),
      publisher_(control, clock, director.store(), authenticator,
                 std::bind_front(&AccessService::AskVersions, this)),
      queue_(control, clock, director.store(), authenticator, publisher_, threads,
             std::move(issuer_keys)) {}

void AccessService::AskVersions(
    const std::function<void(std::optional<RecordsPublisher::Versions>)>& answer) {
  ForwardRequest question;
  if (++questions_ % kQuestionsPerKeyReport == 0)
    *question.mutable_key_uses() = authenticator_.UnsavedKeyUses();
  SendToLeader(Hop::kFromCaller, question, [answer](const CallResponse& response) {
    if (!response.error().empty()) return answer(std::nullopt);
    answer(RecordsPublisher::Versions{response.access_version(), response.map_version()});
  });
}

absl::StatusOr<std::unique_ptr<CallHandler>> AccessService::Accept(const IncomingCall& incoming) {
  const absl::string_view method = absl::StripPrefix(incoming.method, kPrefix);
  if (incoming.role == PeerRole::kClient) return AcceptClient(method, incoming);
  const bool is_gateway = incoming.role == PeerRole::kGateway;
  // A coordinator watches while its own copy does not follow. It checks signatures like a gateway.
  const bool needs_secrets = is_gateway || incoming.role == PeerRole::kCoordinator;
  if ((incoming.role == PeerRole::kNode || needs_secrets) && method == "Watch") {
    return NewUnaryHandler(control_, incoming.call,
                           [this, needs_secrets](std::shared_ptr<Call> call, const std::string&) {
                             publisher_.AddWatcher(std::move(call), needs_secrets);
                           });
  }
  if (needs_secrets && method == "Forward") {
    return ServeUnary<ForwardRequest, CallResponse>(
        control_, incoming.call,
        std::bind_front(&AccessService::SendToLeader, this,
                        HopOf(incoming, /*is_passed_on=*/!is_gateway)));
  }
  return absl::PermissionDeniedError(absl::StrCat("this caller may not use ", incoming.method));
}

absl::StatusOr<std::unique_ptr<CallHandler>> AccessService::AcceptClient(
    absl::string_view method, const IncomingCall& incoming) {
  access::Authorizer& authorizer = authenticator_.authorizer();
  const auto guard = access::CallGuard::For(&authorizer, incoming);
  if (method == "Call") {
    return NewUnaryHandler(
        control_, incoming.call,
        [this, guard](const std::shared_ptr<Call>& call, const std::string& bytes) {
          ServeCall(call, *guard, bytes);
        });
  }
  ASSIGN_OR_RETURN(const access::CallerPtr caller,
                   guard->Authenticate(absl::StrCat("ringleader:", method)));
  if (method == "Ticket") {
    return ServeUnary<access::v1::TicketRequest, access::v1::TicketResponse>(
        control_, incoming.call,
        [this, caller](const auto&, const auto& done) { done(IssueTicket(*caller)); });
  }
  if (method != "Audit") return absl::UnimplementedError(absl::StrCat("no method ", method));
  constexpr absl::string_view kAction = "ringleader:LookupEvents";
  RETURN_IF_ERROR(authorizer.Authorize(caller, kAction, {}));
  authorizer.trail().RecordUsage(
      {.caller = caller, .action = std::string(kAction), .is_read_only = true});
  return ServeUnary<SearchRequest, SearchResponse>(
      control_, incoming.call,
      [this](const auto& request, const auto& done) { SearchAllTrails(request, done); });
}

void AccessService::ServeCall(const std::shared_ptr<Call>& call, access::CallGuard& guard,
                              const std::string& bytes) {
  access::v1::CallRequest request;
  const bool is_parsed =
      bytes.size() <= 2 * iam::kActionRequestBytesMax && request.ParseFromString(bytes);
  const absl::StatusOr<access::CallerPtr> caller =
      is_parsed && iam::TakesWebToken(request.action())
          ? access::Caller::Anonymous({}, guard.origin(), guard.authorizer().snapshot())
          : guard.Authenticate("ringleader:Call");
  if (!caller.ok()) return call->Finish(caller.status());
  const auto serve = [this, &caller](const auto& parsed, const auto& done) {
    if (parsed.action() != access::kDescribeVerdictClass) return Execute(*caller, parsed, done);
    done(access::VerdictClass::Of(**caller, authenticator_.authorizer().NowSeconds()).AsResponse());
  };
  ServerOf<access::v1::CallRequest, CallResponse>(serve)(call, bytes);
}

access::v1::TicketResponse AccessService::IssueTicket(const access::Caller& caller) const {
  access::v1::TicketBody body;
  *body.mutable_identity() = caller.identity();
  body.set_access_version(caller.snapshot()->records->version());
  body.set_expires_s(authenticator_.authorizer().NowSeconds() + access::kTicketLifeS);
  access::v1::TicketResponse response;
  response.set_ticket(access::SignTicket(body, *caller.snapshot()->keys->ticket_keys().rbegin()));
  response.set_principal_id(std::string(caller.principal_id()));
  return response;
}

void AccessService::Execute(const access::CallerPtr& caller, access::v1::CallRequest request,
                            ActionQueue::Done done) {
  absl::StatusOr<ForwardRequest> forward =
      iam::ForwardRequestOf(caller, std::move(request), authenticator_);
  if (!forward.ok()) return done(iam::ErrorResponse(forward.status()));
  control_.Post([this, sent = *std::move(forward), done = std::move(done)]() mutable {
    SendToLeader(Hop::kFromCaller, sent, std::move(done));
  });
}

void AccessService::SendToLeader(Hop hop, const ForwardRequest& request, ActionQueue::Done done) {
  const std::optional<LeaderRoute> route = RouteToLeader(director_, hop);
  if (!route.has_value()) return queue_.Submit(request, std::move(done));
  client_.Call(
      route->address, absl::StrCat(kPrefix, "Forward"), request.SerializeAsString(),
      {.metadata = route->metadata,
       .timeout = kForwardTimeout,
       .server_role = PeerRole::kCoordinator},
      [this, address = route->address,
       done = std::move(done)](const absl::StatusOr<std::string>& answer) {
        CallResponse response;
        if (!answer.ok() || !response.ParseFromString(*answer)) {
          response = iam::ErrorResponse(access::Error(
              access::Code::kServiceFailure, "The metadata leader did not answer by way of ",
              address, ", so the outcome is unknown: ", answer.status().message()));
        }
        const auto version = [this] {
          publisher_.Publish();
          // The records may be borrowed from another coordinator.
          return authenticator_.authorizer().snapshot()->records->version();
        };
        iam::AwaitRecords(version, std::move(response), done);
      });
}

void AccessService::SearchAllTrails(const SearchRequest& request,
                                    const std::function<void(const SearchResponse&)>& done) {
  std::vector<std::string> addresses = director_.members().AddressList();
  for (const auto& [id, record] : director_.store().metadata().nodes()) {
    const v1::Node& node = record.node();
    if (node.state() != v1::NODE_STATE_REMOVED) addresses.push_back(node.address());
  }
  struct Search {
    SearchRequest request;
    SearchResponse merged;
    size_t unanswered = 0;
  };
  const auto search = std::make_shared<Search>(Search{request, {}, addresses.size()});
  for (const std::string& address : addresses) {
    client_.Call(
        address, access::kTrailSearchMethod, request.SerializeAsString(),
        {.timeout = kTrailSearchTimeout, .connection = "audit"},
        [search, address, done](const absl::StatusOr<std::string>& answer) {
          if (!answer.ok() || !search->merged.MergeFromString(*answer)) {
            search->merged.add_unreachable(absl::StrCat(address, ": ", answer.status().message()));
          }
          access::KeepNewest(search->request, search->merged);
          if (--search->unanswered == 0) done(search->merged);
        });
  }
}

}  // namespace ringleader::coordinator
