#include "coordinator/auth/cluster_guard.h"

#include <atomic>
#include <utility>

#include "access/call_guard.h"
#include "access/table_copies.h"
#include "common/base/status.h"
#include "coordinator/auth/cluster_actions.h"
#include "coordinator/control/services.h"

namespace ringleader::coordinator {
namespace {

class WrappedCall : public Call {
 public:
  explicit WrappedCall(std::shared_ptr<Call> call) : call_(std::move(call)) {}
  void Finish(absl::Status status) override { call_->Finish(std::move(status)); }
  void Cancel() override { call_->Cancel(); }
  uint64_t queued_bytes() const override { return call_->queued_bytes(); }

 protected:
  const std::shared_ptr<Call> call_;
};

// A map subscription, which ends when its caller's credentials do.
class GuardedWatch : public WrappedCall {
 public:
  GuardedWatch(std::shared_ptr<Call> call, std::shared_ptr<access::CallGuard> guard)
      : WrappedCall(std::move(call)), guard_(std::move(guard)) {}

  bool Send(std::string message) override {
    const absl::Status status = guard_->Authenticate("").status();
    if (status.ok()) return call_->Send(std::move(message));
    call_->Finish(status);
    return false;
  }

 private:
  const std::shared_ptr<access::CallGuard> guard_;
};

// A unary call. It holds the response back until the audit trail has the outcome.
class AuditedCall : public WrappedCall {
 public:
  AuditedCall(std::shared_ptr<Call> call, std::shared_ptr<access::CallGuard> guard,
              absl::string_view method)
      : WrappedCall(std::move(call)), guard_(std::move(guard)), method_(method) {}

  // Must precede the service's answer.
  absl::Status Authorize(const std::string& request) {
    ASSIGN_OR_RETURN(ClusterActions needed, ActionsOfClusterCall(method_, request));
    ASSIGN_OR_RETURN(const access::CallerPtr caller, guard_->Authenticate(needed.actions.front()));
    access::Authorizer& authorizer = guard_->authorizer();
    event_ = {.caller = caller,
              .action = needed.actions.front(),
              .resource = needed.resource,
              .parameters = std::move(needed.parameters),
              .is_read_only = access::IsReadOnlyAction(needed.actions.front())};
    if (method_ != "DescribeTable") {
      for (const std::string& action : needed.actions) {
        RETURN_IF_ERROR(authorizer.Authorize(caller, action, needed.resource));
      }
    }
    if (needed.copy.has_value()) {
      RETURN_IF_ERROR(
          access::AuthorizeWholeTable(authorizer, caller, event_.action, needed.resource));
      RETURN_IF_ERROR(access::AuthorizeWholeTable(authorizer, caller, event_.action, *needed.copy));
    }
    if (!event_.is_read_only) RETURN_IF_ERROR(authorizer.trail().CheckMayChange(*caller));
    is_running_ = true;
    return absl::OkStatus();
  }

  bool Send(std::string message) override {
    response_ = std::move(message);
    return true;
  }

  void Finish(absl::Status status) override {
    if (!is_running_.exchange(false)) return call_->Finish(std::move(status));
    access::Authorizer& authorizer = guard_->authorizer();
    v1::AdminResponse parsed;  // every response has its outcome in the same field
    event_.SetError(status);
    if (parsed.ParseFromString(response_) && parsed.outcome().error() != v1::ERROR_NONE) {
      event_.error_code = v1::Error_Name(parsed.outcome().error());
      event_.error_message = parsed.outcome().message();
    }
    // Routers ask DescribeTable whether a name is missing from their map or does not exist. Every
    // client sees the map, so only a description needs the permission.
    if (method_ == "DescribeTable" && event_.error_code.empty()) {
      absl::Status allowed = authorizer.Authorize(event_.caller, event_.action, event_.resource);
      if (!allowed.ok()) return call_->Finish(std::move(allowed));
    }
    Task reply = [call = call_, response = std::move(response_), status]() mutable {
      if (status.ok()) call->Send(std::move(response));
      call->Finish(status);
    };
    if (!event_.is_read_only) return authorizer.trail().RecordChange(event_, std::move(reply));
    authorizer.trail().RecordUsage(event_);
    reply();
  }

  void Refuse(absl::Status status) { call_->Finish(std::move(status)); }

 private:
  const std::shared_ptr<access::CallGuard> guard_;
  const std::string method_;
  access::AuditEvent event_;
  std::string response_;
  std::atomic<bool> is_running_ = false;
};

class AuthorizingHandler : public CallHandler {
 public:
  AuthorizingHandler(std::shared_ptr<AuditedCall> call, std::unique_ptr<CallHandler> handler)
      : call_(std::move(call)), handler_(std::move(handler)) {}

  // A second message must not reach the service: it would finish the call while the first runs.
  void OnMessage(std::string message) override {
    if (std::exchange(was_asked_, true)) {
      return call_->Refuse(absl::InvalidArgumentError("one request is expected"));
    }
    absl::Status status = call_->Authorize(message);
    status.ok() ? handler_->OnMessage(std::move(message)) : call_->Refuse(std::move(status));
  }
  void OnPeerFinished() override { handler_->OnPeerFinished(); }
  void OnEnd(const absl::Status& status) override { handler_->OnEnd(status); }

 private:
  const std::shared_ptr<AuditedCall> call_;
  const std::unique_ptr<CallHandler> handler_;
  bool was_asked_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<CallHandler>> ClusterGuard::Accept(const IncomingCall& incoming) {
  const auto guard = access::CallGuard::For(&authorizer_, incoming);
  if (guard == nullptr) return cluster_.Accept(incoming);
  const absl::string_view method = incoming.method.substr(incoming.method.rfind('/') + 1);
  RETURN_IF_ERROR(guard->Authenticate(absl::StrCat("ringleader:", method)).status());
  for (const auto& [key, value] : incoming.metadata) {
    if (key != kPassedOnKey) continue;
    return absl::PermissionDeniedError(absl::StrCat("only coordinators may send ", kPassedOnKey));
  }
  IncomingCall guarded = incoming;
  if (method == "Watch") {
    guarded.call = std::make_shared<GuardedWatch>(incoming.call, guard);
    return cluster_.Accept(guarded);
  }
  const auto call = std::make_shared<AuditedCall>(incoming.call, guard, method);
  guarded.call = call;
  ASSIGN_OR_RETURN(std::unique_ptr<CallHandler> handler, cluster_.Accept(guarded));
  return std::make_unique<AuthorizingHandler>(call, std::move(handler));
}

}  // namespace ringleader::coordinator
