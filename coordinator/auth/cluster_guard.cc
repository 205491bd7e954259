#include "coordinator/auth/cluster_guard.h"

#include <atomic>
#include <functional>
#include <utility>

#include "access/call_guard.h"
#include "access/key_visibility.h"
#include "access/table_copies.h"
#include "common/base/status.h"
#include "coordinator/auth/cluster_actions.h"
#include "coordinator/auth/table_visibility.h"
#include "coordinator/metadata/trigger_methods.h"
#include "coordinator/service/services.h"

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

// A client's map subscription, which ends when its credentials do.
class GuardedWatch : public WrappedCall {
 public:
  GuardedWatch(std::shared_ptr<Call> call, std::shared_ptr<access::CallGuard> guard)
      : WrappedCall(std::move(call)), guard_(std::move(guard)) {}

  bool Send(std::string message) override {
    const absl::Status status = guard_->Authenticate("").status();
    if (status.ok()) return call_->Send(WithoutTableSettings(std::move(message)));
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
  absl::Status Authorize(const std::string& request, bool is_continuous_backup) {
    ASSIGN_OR_RETURN(const access::CallerPtr caller,
                     guard_->Authenticate(absl::StrCat("ringleader:", method_)));
    ASSIGN_OR_RETURN(ClusterActions needed,
                     ActionsOfClusterCall(method_, request,
                                          {*caller->snapshot()->catalog, is_continuous_backup}));
    access::Authorizer& authorizer = guard_->authorizer();
    const std::string& name = needed.actions.empty() ? needed.copy->action : needed.actions.front();
    event_ = {.caller = caller,
              .action = name,
              .resource = needed.resource,
              .parameters = std::move(needed.parameters),
              .is_read_only = access::IsReadOnlyAction(name)};
    if (method_ != "DescribeTable") {
      const bool is_implied = !needed.implied_by.empty() &&
                              caller->Evaluate(needed.implied_by, {}, {},
                                               authorizer.NowSeconds()) == policy::Effect::kAllow;
      for (const std::string& action : needed.actions) {
        RETURN_IF_ERROR(
            is_implied ? authorizer.CheckNotDenied(caller, action, needed.resource, needed.context)
                       : authorizer.Authorize(caller, action, needed.resource, needed.context));
      }
    }
    if (needed.copy.has_value())
      RETURN_IF_ERROR(access::AuthorizeCopy(authorizer, caller, *needed.copy));
    is_routine_ = needed.is_routine;
    if (!event_.is_read_only && !is_routine_)
      RETURN_IF_ERROR(authorizer.trail().CheckMayChange(*caller));
    is_running_ = true;
    return absl::OkStatus();
  }

  // Names the authorized caller in a request on triggers, whose rights the trigger will use.
  std::string WithCaller(std::string request) const {
    v1::TriggerRequest parsed;
    if (!IsTriggerMethod(method_) || !parsed.ParseFromString(request)) return request;
    *parsed.mutable_caller()->mutable_identity() = event_.caller->identity();
    *parsed.mutable_caller()->mutable_origin() = event_.caller->origin();
    return parsed.SerializeAsString();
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
    if (v1::TriggerResponse answer;
        IsTriggerMethod(method_) && answer.ParseFromString(response_) && !answer.denial().empty()) {
      status = absl::PermissionDeniedError(answer.denial());
      event_.SetError(status);
    }
    // Routers ask DescribeTable whether a name is missing from their map or does not exist. Every
    // client sees the map, so only a description needs the permission.
    if (method_ == "DescribeTable" && event_.error_code.empty()) {
      absl::Status allowed = authorizer.Authorize(event_.caller, event_.action, event_.resource);
      if (!allowed.ok()) return call_->Finish(std::move(allowed));
    }
    if (method_ == "Inspect") {
      v1::InspectResponse inspected;
      if (!inspected.ParseFromString(response_)) status = absl::InternalError("malformed response");
      access::HideUnreadableKeys(*event_.caller, authorizer.NowSeconds(),
                                 *inspected.mutable_activity());
      response_ = inspected.SerializeAsString();
    }
    response_ = WithReadableSettings(*event_.caller, authorizer.NowSeconds(), method_,
                                     std::move(response_));
    Task reply = [call = call_, response = std::move(response_), status]() mutable {
      if (status.ok()) call->Send(std::move(response));
      call->Finish(status);
    };
    if (is_routine_) return reply();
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
  bool is_routine_ = false;
  std::atomic<bool> is_running_ = false;
};

// The guard's own call of DescribeBackup.
class LookupCall : public Call {
 public:
  using Done = std::function<void(const absl::Status&, std::string response)>;

  explicit LookupCall(Done done) : done_(std::move(done)) {}

  bool Send(std::string message) override {
    response_ = std::move(message);
    return true;
  }
  void Finish(absl::Status status) override {
    if (const Done done = std::exchange(done_, nullptr)) done(status, std::move(response_));
  }
  uint64_t queued_bytes() const override { return 0; }

 private:
  Done done_;
  std::string response_;
};

class AuthorizingHandler : public CallHandler {
 public:
  AuthorizingHandler(Service& cluster, const IncomingCall& incoming,
                     std::shared_ptr<AuditedCall> call)
      : request_(std::make_shared<Request>(
            Request{cluster, std::string(incoming.method), incoming.metadata, std::move(call)})) {}

  // A second message must not reach the service: it would finish the call while the first runs.
  void OnMessage(std::string message) override {
    if (std::exchange(was_asked_, true)) {
      return request_->call->Refuse(absl::InvalidArgumentError("one request is expected"));
    }
    request_->message = std::move(message);
    const std::string& path = request_->path;
    const size_t name = path.rfind('/') + 1;
    const std::optional<std::string> lookup = BackupToLookUp(path.substr(name), request_->message);
    if (!lookup.has_value()) return request_->Run(/*is_continuous_backup=*/false);
    const auto run = [request = request_](const absl::Status& status, std::string response) {
      request->RunAfterLookup(status, std::move(response));
    };
    request_->Pass(path.substr(0, name) + "DescribeBackup", std::make_shared<LookupCall>(run),
                   *lookup);
  }
  void OnPeerFinished() override {
    if (!was_asked_) request_->call->Refuse(absl::InvalidArgumentError("one request is expected"));
  }
  void OnEnd(const absl::Status&) override {}

 private:
  // A lookup may outlive the handler.
  struct Request {
    // Makes one unary call of the service.
    void Pass(const std::string& method, const std::shared_ptr<Call>& answered, std::string bytes) {
      const auto handler = cluster.Accept({method, metadata, "", answered});
      if (!handler.ok()) return answered->Finish(handler.status());
      (*handler)->OnMessage(std::move(bytes));
    }

    void Run(bool is_continuous_backup) {
      absl::Status status = call->Authorize(message, is_continuous_backup);
      status.ok() ? Pass(path, call, call->WithCaller(std::move(message)))
                  : call->Refuse(std::move(status));
    }

    // A restore never starts while the kind of its backup is unknown. A caller who may restore the
    // backup gets the lookup's error instead.
    void RunAfterLookup(const absl::Status& status, std::string response) {
      v1::BackupResponse found;
      if (status.ok() && found.ParseFromString(response) && found.backups_size() == 1) {
        return Run(found.backups(0).continuous());
      }
      if (absl::Status allowed = call->Authorize(message, false); !allowed.ok())
        return call->Refuse(std::move(allowed));
      call->Send(std::move(response));
      call->Finish(status);
    }

    Service& cluster;
    std::string path;
    CallMetadata metadata;
    std::shared_ptr<AuditedCall> call;
    std::string message = {};
  };

  const std::shared_ptr<Request> request_;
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
  if (method == "Watch") {
    IncomingCall guarded = incoming;
    guarded.call = std::make_shared<GuardedWatch>(incoming.call, guard);
    return cluster_.Accept(guarded);
  }
  return std::make_unique<AuthorizingHandler>(
      cluster_, incoming, std::make_shared<AuditedCall>(incoming.call, guard, method));
}

}  // namespace ringleader::coordinator
