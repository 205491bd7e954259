// The dispatch, and the services for nodes and for other coordinators. The cluster's own service is
// in cluster_service.cc.
#include "coordinator/service/services.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/net/call_relay.h"
#include "common/net/unary_server.h"
#include "coordinator/control/leader_route.h"
#include "coordinator/control/opening.h"
#include "coordinator/metadata/former_addresses.h"
#include "coordinator/metadata/server_labels.h"
#include "coordinator/recovery/recovery.h"

namespace ringleader::coordinator {

absl::StatusOr<std::unique_ptr<CallHandler>> ServiceDispatch::Accept(const IncomingCall& incoming) {
  const size_t slash = incoming.method.rfind('/');
  if (slash != absl::string_view::npos) {
    const auto found = services_.find(std::string(incoming.method.substr(0, slash + 1)));
    if (found != services_.end()) return found->second->Accept(incoming);
  }
  return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
}

absl::StatusOr<std::unique_ptr<CallHandler>> LateService::Accept(const IncomingCall& incoming) {
  Service* service = service_.load();
  if (service == nullptr) return absl::UnavailableError("this coordinator is not formed yet");
  return service->Accept(incoming);
}

// --- Formation ----------------------------------------------------------------------------------

absl::StatusOr<std::unique_ptr<CallHandler>> FormationService::Accept(
    const IncomingCall& incoming) {
  if (incoming.method == kHelloMethod) {
    return ServeUnary<v1::HelloRequest, v1::HelloResponse>(
        control_, incoming.call,
        [this, role = incoming.role](const v1::HelloRequest& request,
                                     const std::function<void(const v1::HelloResponse&)>& done) {
          if (role != PeerRole::kNode) formation_.Greeted(request);
          v1::HelloResponse response = formation_.Hello(request);
          response.set_is_unsettled(!director_.store().is_settled());
          response.set_map_version(director_.store().metadata().version());
          DescribeOwnReplica(director_.store(), response);
          for (std::string& what : missing_()) response.add_missing(std::move(what));
          done(response);
        });
  }
  if (incoming.method != kRejoinMethod) {
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  }
  return ServeUnary<v1::RejoinRequest, v1::RejoinResponse>(
      control_, incoming.call,
      [this](const v1::RejoinRequest& request, const SizeChanges::Rejoined& done) {
        sizes_.Rejoin(request, done);
      });
}

// --- Membership ---------------------------------------------------------------------------------

namespace {

constexpr absl::string_view kRegisterMethod = "/ringleader.coordinator.v1.Membership/Register";
constexpr size_t kRegistrationBytesMax = 4096;  // the metadata keeps it, for a thousand nodes
constexpr absl::string_view kAttendMethod = "/ringleader.coordinator.v1.Membership/Attend";

v1::RegisterRequest LoggedPartOf(v1::RegisterRequest request) {
  request.clear_copy();
  request.clear_unencrypted();
  request.clear_process();
  return request;
}

// Posts what a stream says; the stream's number is drawn on the control executor with its first
// report.
class AttendHandler : public CallHandler {
 public:
  AttendHandler(Executor& control, Director& director, std::shared_ptr<Call> call)
      : control_(control), director_(director), call_(std::move(call)) {}

  void OnMessage(std::string message) override {
    v1::NodeReport report;
    if (!report.ParseFromString(message)) {
      call_->Finish(absl::InvalidArgumentError("malformed report"));
      return;
    }
    control_.Post([&director = director_, call = call_, number = number_,
                   report = std::move(report)]() mutable {
      // Only a registration removes the mark.
      const v1::NodeRecord* const known = director.store().metadata().FindNode(report.node());
      if (known != nullptr && IsMarkedAsFormer(known->node().address()))
        return call->Finish(absl::UnavailableError("the node's address has to be confirmed"));
      if (*number == 0) *number = director.NewAttendance();
      director.Reported(*number, call, std::move(report));
    });
  }
  void OnPeerFinished() override { call_->Finish(absl::OkStatus()); }
  void OnEnd(const absl::Status&) override {
    control_.Post([&director = director_, number = number_] { director.AttendanceEnded(*number); });
  }

 private:
  Executor& control_;
  Director& director_;
  const std::shared_ptr<Call> call_;
  const std::shared_ptr<uint64_t> number_ = std::make_shared<uint64_t>(0);
};

}  // namespace

void MembershipService::FollowLeader() {
  std::string address = director_.leader_address();
  MutexLock lock(mutex_);
  leader_address_.swap(address);
}

// Each stream has its own upstream, so the leader still fences duplicates and sees a hang-up.
absl::StatusOr<std::unique_ptr<CallHandler>> MembershipService::Relay(
    absl::string_view method, const IncomingCall& incoming) {
  MutexLock lock(mutex_);
  const std::string leader = leader_address_;
  lock.Unlock();
  if (leader.empty()) return absl::UnavailableError("this coordinator knows no metadata leader");
  return RelayCall(network_, leader, method, {.connection = "membership-relay"}, incoming.call);
}

absl::StatusOr<std::unique_ptr<CallHandler>> MembershipService::Accept(
    const IncomingCall& incoming) {
  if (absl::EndsWith(incoming.method, "/RelayRegister")) return Relay(kRegisterMethod, incoming);
  if (absl::EndsWith(incoming.method, "/RelayAttend")) return Relay(kAttendMethod, incoming);
  if (incoming.method == kAttendMethod) {
    return std::make_unique<AttendHandler>(control_, director_, incoming.call);
  }
  if (incoming.method != kRegisterMethod) {
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  }
  return ServeUnary<v1::RegisterRequest, v1::RegisterResponse>(
      control_, incoming.call, [this](const v1::RegisterRequest& request, const Registered& done) {
        if (const auto refusal = CheckEncryption(request)) return done(*refusal);
        // The metadata of a copy that has run elsewhere must not count as newer than this one.
        copies_.Check(request, [this, request, done](const auto& is_copy) {
          if (is_copy.has_value()) return done(*is_copy);
          lost_.Check(request, [this, plain = LoggedPartOf(request), done](const auto& refusal) {
            refusal.has_value() ? done(*refusal) : Register(plain, done);
          });
        });
      });
}

// A cluster in which some node does not encrypt is being converted, and gets a warning instead.
std::optional<v1::RegisterResponse> MembershipService::CheckEncryption(
    const v1::RegisterRequest& request) const {
  if (!request.unencrypted() || request.formation() != 0 || !director_.store().leads())
    return std::nullopt;
  bool some_encrypt = false;
  bool some_are_unknown = false;
  for (const auto& [id, record] : director_.store().metadata().nodes()) {
    if (record.incarnation() == request.incarnation()) return std::nullopt;
    if (record.node().state() == v1::NODE_STATE_REMOVED) continue;
    const auto seen = director_.observations().find(id);
    const bool has_reported = seen != director_.observations().end() && seen->second.complete;
    if (has_reported && !seen->second.encrypted) return std::nullopt;
    some_encrypt |= has_reported;
    some_are_unknown |= !has_reported;
  }
  if (!some_encrypt && !(encrypts_ && some_are_unknown)) return std::nullopt;
  v1::RegisterResponse refusal;
  refusal.set_is_final(some_encrypt);
  refusal.mutable_outcome()->set_error(v1::ERROR_CONFLICT);
  refusal.mutable_outcome()->set_message(kNeedsMasterKeys);
  return refusal;
}

void MembershipService::Register(const v1::RegisterRequest& request, const Registered& done) {
  v1::RegisterResponse refused;
  if (const size_t bytes = request.ByteSizeLong(); bytes > kRegistrationBytesMax) {
    refused.mutable_outcome()->set_error(v1::ERROR_INVALID);
    refused.mutable_outcome()->set_message(
        absl::StrCat("a registration of ", bytes, " bytes, more than the ", kRegistrationBytesMax,
                     " for addresses, zone and versions together"));
    return done(refused);
  }
  *refused.mutable_outcome() = MayHaveAddress(request);
  if (refused.outcome().error() != v1::ERROR_NONE) return done(refused);
  director_.BeginRegistration(request.address());
  v1::Command command;
  *command.mutable_register_node() = request;
  const Metadata& metadata = director_.store().metadata();
  if (!IsServerName(request.name())) command.mutable_register_node()->clear_name();
  // Every release refuses a logged registration whose range lacks the cluster's version.
  const bool is_outdated = director_.store().is_outdated();
  if (is_outdated && request.versions().oldest() == director_.store().oldest_version())
    command.mutable_register_node()->mutable_versions()->set_oldest(metadata.cluster_version());
  director_.store().Propose(
      std::move(command),
      [this, done, is_outdated, address = request.address()](const CommandOutcome& outcome) {
        director_.EndRegistration(address);
        v1::RegisterResponse response;
        response.mutable_outcome()->set_error(outcome.error);
        response.mutable_outcome()->set_message(outcome.message);
        response.mutable_outcome()->set_leader_address(RedirectionToLeader(director_));
        response.set_cluster_version(director_.store().metadata().cluster_version());
        // Of the refusals only that of a removed node names one.
        response.set_removed(outcome.error == v1::ERROR_CONFLICT && outcome.id != 0);
        const v1::NodeRecord* known = director_.store().metadata().FindNode(outcome.id);
        response.set_lost(response.removed() && known != nullptr && known->lost());
        if (outcome.ok()) director_.Registered(outcome.id);
        if (outcome.ok() && is_outdated) {
          response.mutable_outcome()->set_error(v1::ERROR_UNAVAILABLE);
          response.mutable_outcome()->set_message(OutdatedReason(director_.store()));
        } else if (outcome.ok()) {
          response.set_progress(director_.ProgressOf(outcome.id));
          response.set_node(outcome.id);
          response.set_formation(director_.store().metadata().plan().formation());
        }
        done(response);
      });
}

// Of two nodes at one address nobody could reach the second, and the younger id condemns the older
// one, as it stands for a disk that was replaced. One whose disk was replaced is taken as soon as
// its former id has been silent for the alive timeout.
v1::Outcome MembershipService::MayHaveAddress(const v1::RegisterRequest& request) const {
  v1::Outcome outcome;
  if (!director_.store().leads()) return outcome;  // the proposal is refused as that
  if (director_.IsRegistering(request.address())) {
    outcome.set_error(v1::ERROR_UNAVAILABLE);
    outcome.set_message(
        absl::StrCat("another registration of ", request.address(), " is under way"));
    return outcome;
  }
  for (const auto& [id, record] : director_.store().metadata().nodes()) {
    const v1::Node& node = record.node();
    const bool is_same = record.incarnation() == request.incarnation();
    if (is_same && node.state() == v1::NODE_STATE_REMOVED) return {};  // it hears that instead
    if (is_same || node.address() != request.address() || node.state() == v1::NODE_STATE_REMOVED ||
        !node.alive()) {
      continue;
    }
    outcome.set_error(v1::ERROR_CONFLICT);
    outcome.set_message(absl::StrCat(
        NodeLabel(director_.store().metadata(), id), " is alive at ", node.address(),
        ": every node needs an --advertise address of its own. If this is that node with an empty "
        "disk, it is accepted once the old id has been unresponsive for some seconds"));
  }
  return outcome;
}

}  // namespace ringleader::coordinator
