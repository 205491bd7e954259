#include "access/call_guard.h"

#include "absl/strings/match.h"
#include "access/identity/errors.h"
#include "access/identity/ticket.h"
#include "common/base/status.h"
#include "common/net/credential_keys.h"
#include "model/item_codec.h"

namespace ringleader::access {

std::shared_ptr<CallGuard> CallGuard::For(Authorizer* authorizer, const IncomingCall& incoming) {
  if (authorizer == nullptr || incoming.role != PeerRole::kClient) return nullptr;
  return std::shared_ptr<CallGuard>(new CallGuard(*authorizer, incoming));
}

CallGuard::CallGuard(Authorizer& authorizer, const IncomingCall& incoming)
    : authorizer_(authorizer) {
  origin_.set_source_ip(incoming.source_ip);
  for (const auto& [key, value] : incoming.metadata) {
    if (key == kKeyIdMetadata) key_id_ = value;
    if (key == kSecretMetadata) secret_ = value;
    if (key == kSessionTokenMetadata) session_token_ = value;
    if (key == kTicketMetadata && TakesTicket(incoming.method)) ticket_ = value;
    if (key == "user-agent") origin_.set_user_agent(model::Readable(value));
  }
}

absl::StatusOr<v1::Identity> CallGuard::Verify() const {
  const Authorizer::SecretVerifier& verify_secret = authorizer_.secret_verifier();
  if (!key_id_.empty() && verify_secret) return verify_secret(key_id_, secret_, session_token_);
  if (ticket_.empty()) {
    return Error(Code::kMissingCredentials, "The cluster is secured, and the call has no ",
                 verify_secret ? "access key. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for "
                                 "ringctl, or ClientOptions::credentials."
                               : "ticket. Fetch one from a coordinator's Access.Ticket.");
  }
  const SnapshotPtr snapshot = authorizer_.snapshot();
  ASSIGN_OR_RETURN(const v1::TicketBody body,
                   VerifyTicket(ticket_, *snapshot->keys, authorizer_.NowSeconds()));
  if (!body.identity().root() && body.access_version() > snapshot->records->version()) {
    return Error(Code::kUnavailable, "This process has not received access version ",
                 body.access_version(), " yet.");
  }
  return body.identity();
}

absl::StatusOr<CallerPtr> CallGuard::Current() {
  if (!identity_.has_value()) {
    ASSIGN_OR_RETURN(identity_, Verify());
  }
  ASSIGN_OR_RETURN(caller_, caller_ == nullptr ? authorizer_.Admit(*identity_, origin_)
                                               : authorizer_.Refresh(caller_));
  return caller_;
}

absl::StatusOr<CallerPtr> CallGuard::Authenticate(absl::string_view action) {
  MutexLock lock(mutex_);
  absl::StatusOr<CallerPtr> caller = Current();
  if (!caller.ok() && !action.empty()) {
    authorizer_.RecordFailure(caller.status(), action, origin_,
                              identity_.has_value() ? identity_->key_id() : key_id_);
  }
  return caller;
}

}  // namespace ringleader::access
