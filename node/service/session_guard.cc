#include "node/service/session_guard.h"

#include "access/request_authorization.h"
#include "common/base/status.h"

namespace ringleader {

absl::StatusOr<std::shared_ptr<SessionGuard>> SessionGuard::For(access::Authorizer* authorizer,
                                                                const IncomingCall& incoming) {
  std::shared_ptr<access::CallGuard> call = access::CallGuard::For(authorizer, incoming);
  if (call == nullptr) return nullptr;
  ASSIGN_OR_RETURN(access::CallerPtr caller, call->Authenticate("ringleader:Lease"));
  return std::make_shared<SessionGuard>(std::move(call), std::move(caller));
}

absl::StatusOr<access::CallerPtr> SessionGuard::Current() {
  MutexLock lock(mutex_);
  const absl::StatusOr<access::CallerPtr> now = call_->Authenticate("");
  if (!now.ok()) return absl::UnauthenticatedError(now.status().message());
  if (!(*now)->HasSamePolicies(*caller_)) {
    return absl::PermissionDeniedError("the caller's policies changed; open a new cache session");
  }
  caller_ = *now;
  return caller_;
}

std::string SessionGuard::Principal() {
  MutexLock lock(mutex_);
  return caller_->Arn();
}

absl::Status SessionGuard::AuthorizeFills(cache::v1::ToNode& frame,
                                          absl::FunctionRef<void(cache::v1::Event)> refuse) {
  ASSIGN_OR_RETURN(const access::CallerPtr caller, Current());
  google::protobuf::RepeatedPtrField<cache::v1::Fill> fills;
  fills.Swap(frame.mutable_fills());
  for (cache::v1::Fill& fill : fills) {
    data::v1::Request& request = *fill.mutable_request();
    // A fill returns the whole item, so a projection must not narrow the verdict.
    if (request.has_get()) request.mutable_get()->clear_expressions();
    const absl::Status status = access::AuthorizeRequest(call_->authorizer(), caller, request);
    if (status.ok()) {
      fill.set_no_grant(fill.no_grant() || !access::MayLease(*caller, request));
      *frame.add_fills() = std::move(fill);
      continue;
    }
    cache::v1::Event refusal;
    refusal.mutable_filled()->set_number(fill.number());
    *refusal.mutable_filled()->mutable_response() = access::RefusalResponse(request.id(), status);
    refuse(std::move(refusal));
  }
  return absl::OkStatus();
}

absl::Status AuthorizeCacheStatus(access::Authorizer* authorizer, const IncomingCall& incoming) {
  constexpr absl::string_view kAction = "ringleader:DescribeCache";
  const std::shared_ptr<access::CallGuard> call = access::CallGuard::For(authorizer, incoming);
  if (call == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const access::CallerPtr caller, call->Authenticate(kAction));
  RETURN_IF_ERROR(authorizer->Authorize(caller, kAction, {}));
  authorizer->trail().RecordUsage(
      {.caller = caller, .action = std::string(kAction), .is_read_only = true});
  return absl::OkStatus();
}

}  // namespace ringleader
