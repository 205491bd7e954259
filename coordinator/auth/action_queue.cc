#include "coordinator/auth/action_queue.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "access/iam/query_protocol.h"
#include "access/identity/errors.h"

namespace ringleader::coordinator {
namespace {

constexpr size_t kActionsWaitingMax = 256;

// The response replaces the planned one entirely, so it reveals nothing about an MFA code.
void FailPlan(iam::Plan& plan, const absl::Status& status) {
  plan.response = iam::ErrorResponse(status);
  plan.event.response.clear();
  plan.event.SetError(status);
}

iam::Plan RefusedPlan(const absl::Status& status) {
  iam::Plan plan;
  plan.response = iam::ErrorResponse(status);
  return plan;
}

}  // namespace

void ActionQueue::WhenCurrent(std::function<void(const absl::Status&)> then) {
  store_.ReadBarrier([this, asked = clock_.Now(), then = std::move(then)](absl::Status status) {
    if (status.ok() && store_.metadata().formed()) {
      publisher_.Confirm(asked,
                         {store_.metadata().access().version(), store_.metadata().version()});
      return then(status);
    }
    then(access::Error(access::Code::kUnavailable,
                       "The coordinators have no leader at the moment. Try again."));
  });
}

void ActionQueue::Submit(access::v1::ForwardRequest request, Done done) {
  if (!request.key_uses().empty()) {
    Waiting saving{{}, [](const access::v1::CallResponse&) {}};  // the sender repeats a failure
    saving.request.mutable_key_uses()->Swap(request.mutable_key_uses());
    Enqueue(std::move(saving));
  }
  if (!request.has_call()) {
    return WhenCurrent([this, done = std::move(done)](const absl::Status& status) {
      if (!status.ok()) return done(iam::ErrorResponse(status));
      access::v1::CallResponse response;
      response.set_access_version(store_.metadata().access().version());
      response.set_map_version(store_.metadata().version());
      done(response);
    });
  }
  Waiting waiting{std::move(request), std::move(done)};
  if (!iam::TakesWebToken(waiting.request.call().action())) return Enqueue(std::move(waiting));
  // The records of a new leader may lack the provider until it has passed a read barrier.
  WhenCurrent([this, waiting = std::move(waiting)](const absl::Status& status) {
    status.ok() ? VerifyWebToken(waiting) : waiting.done(iam::ErrorResponse(status));
  });
}

void ActionQueue::VerifyWebToken(Waiting waiting) {
  access::Authorizer& authorizer = authenticator_.authorizer();
  const auto refuse = [&authorizer](const Waiting& refused, const absl::Status& status) {
    authorizer.RecordFailure(status, "sts:AssumeRoleWithWebIdentity", refused.request.origin(), "");
    refused.done(iam::ErrorResponse(status));
  };
  const auto& parameters = waiting.request.call().parameters();
  const auto given =
      std::ranges::find(parameters, "WebIdentityToken", &access::v1::Parameter::name);
  absl::StatusOr<oidc::WebToken> token =
      oidc::WebToken::Parse(given == parameters.end() ? "" : given->value());
  if (!token.ok()) return refuse(waiting, token.status());
  const auto identity = iam::IdentityOfToken(*authorizer.snapshot()->records, *token);
  if (!identity.ok()) return refuse(waiting, identity.status());
  const auto shared = std::make_shared<const oidc::WebToken>(*std::move(token));
  waiting.verified = shared;
  verifier_.Verify(shared,
                   [this, refuse, waiting = std::move(waiting)](const absl::Status& status) {
                     control_.Post([this, refuse, waiting, status] {
                       status.ok() ? Enqueue(waiting) : refuse(waiting, status);
                     });
                   });
}

void ActionQueue::Enqueue(Waiting waiting) {
  if (const std::string& why = store_.suspension(); !why.empty())
    return waiting.done(iam::ErrorResponse(access::Error(access::Code::kUnavailable, why)));
  if (waiting_.size() >= kActionsWaitingMax) {
    return waiting.done(iam::ErrorResponse(
        access::Error(access::Code::kUnavailable, "Too many IAM calls are waiting. Try again.")));
  }
  waiting_.push_back(std::move(waiting));
  if (waiting_.size() == 1) StartFirst();
}

// Posting keeps the stack flat when many actions fail at once.
void ActionQueue::StartFirst() {
  control_.Post([this] {
    WhenCurrent([this](const absl::Status& status) {
      status.ok() ? Execute() : FinishFirst(RefusedPlan(status));
    });
  });
}

void ActionQueue::Execute() {
  const auto& [request, done, verified] = waiting_.front();
  access::Authorizer& authorizer = authenticator_.authorizer();
  if (!request.has_call()) {
    const auto plan = std::make_shared<iam::Plan>();
    plan->change = iam::SaveKeyUses(*authorizer.snapshot()->records, request.key_uses());
    return plan->changes_records() ? Commit(plan) : FinishFirst({});
  }
  const absl::StatusOr<access::CallerPtr> caller =
      verified == nullptr ? authorizer.Admit(request.identity(), request.origin())
                          : access::Caller::Anonymous({}, request.origin(), authorizer.snapshot());
  if (!caller.ok()) return FinishFirst(RefusedPlan(caller.status()));
  const auto plan = std::make_shared<iam::Plan>(iam::PlanAction(
      authorizer, *caller, *authenticator_.secrets(), request.call(), verified.get()));
  if (!plan->changes_records()) return FinishFirst(std::move(*plan));
  Commit(plan);
}

void ActionQueue::Commit(const std::shared_ptr<iam::Plan>& plan) {
  v1::Command command;
  *command.mutable_change_access() = plan->change;
  store_.Propose(std::move(command), [this, plan](const CommandOutcome& outcome) {
    using access::Code;
    publisher_.Publish();
    if (outcome.ok()) {
      lockouts_ += plan->locks_device ? 1 : 0;
      changes_ +=
          plan->event.caller == nullptr || absl::StartsWith(plan->event.action, "sts:") ? 0 : 1;
    } else {
      const Code code = outcome.may_have_happened            ? Code::kServiceFailure
                        : outcome.error == v1::ERROR_INVALID ? Code::kLimitExceeded
                                                             : Code::kUnavailable;
      FailPlan(*plan, access::Error(code, outcome.message));
    }
    FinishFirst(std::move(*plan));
  });
}

void ActionQueue::FinishFirst(iam::Plan plan) {
  const Done done = std::move(waiting_.front().done);
  waiting_.pop_front();
  if (!waiting_.empty()) StartFirst();
  plan.response.set_access_version(store_.metadata().access().version());
  access::AuditTrail& trail = authenticator_.authorizer().trail();
  // The authorizer has recorded a denial already.
  if (plan.event.caller == nullptr ||
      plan.response.error() == access::CodeName(access::Code::kAccessDenied)) {
    return done(plan.response);
  }
  if (!plan.event.is_read_only && (plan.changes_records() || plan.response.error().empty())) {
    return trail.RecordChange(plan.event, [done, response = plan.response] { done(response); });
  }
  trail.RecordUsage(plan.event);
  done(plan.response);
}

void ActionQueue::Collect(MetricSink& sink) const {
  sink.Counter("ringleader_access_changes_total",
               "Changes of identities and policies that this coordinator led.",
               static_cast<double>(changes_));
  sink.Counter("ringleader_access_mfa_lockouts_total",
               "MFA devices that this coordinator locked after wrong codes.",
               static_cast<double>(lockouts_));
}

}  // namespace ringleader::coordinator
