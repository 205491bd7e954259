#include "access/iam/authenticator.h"

#include <functional>
#include <utility>

#include "access/iam/signature.h"
#include "access/identity/errors.h"
#include "common/base/status.h"
#include "common/crypto/digest.h"

namespace ringleader::iam {

absl::StatusOr<std::unique_ptr<Authenticator>> Authenticator::Open(FileSystem& file_system,
                                                                   std::string folder,
                                                                   access::Authorizer& authorizer) {
  std::unique_ptr<Authenticator> opened(
      new Authenticator(file_system, std::move(folder), authorizer));
  RETURN_IF_ERROR(opened->Reload());
  authorizer.set_secret_verifier(std::bind_front(&Authenticator::VerifySecret, opened.get()));
  access::v1::Update update;
  *update.mutable_keys() = opened->secrets()->VerificationKeys();
  authorizer.Apply(update);
  return opened;
}

absl::Status Authenticator::Reload() {
  ASSIGN_OR_RETURN(Secrets read, Secrets::Read(file_system_, folder_));
  MutexLock lock(mutex_);
  if (secrets_ == nullptr || *secrets_ != read) {
    secrets_ = std::make_shared<const Secrets>(std::move(read));
  }
  return absl::OkStatus();
}

std::shared_ptr<const Secrets> Authenticator::secrets() const {
  MutexLock lock(mutex_);
  return secrets_;
}

absl::StatusOr<access::v1::SessionToken> Authenticator::Find(
    absl::string_view key_id, absl::string_view session_token) const {
  const std::shared_ptr<const Secrets> known = secrets();
  access::v1::SessionToken found;
  if (!session_token.empty()) {
    ASSIGN_OR_RETURN(found, known->OpenToken(session_token));
    if (found.identity().temporary_key_id() == key_id) return found;
  } else if (key_id == known->root_key_id) {
    found.mutable_identity()->set_root(true);
    found.mutable_identity()->set_key_id(known->root_key_id);
    found.set_secret(known->root_secret);
    return found;
  } else {
    RETURN_IF_ERROR(authorizer_.CheckFresh());
    const access::SnapshotPtr snapshot = authorizer_.snapshot();
    if (const auto* key = snapshot->records->FindById(access::v1::KIND_ACCESS_KEY, key_id)) {
      found.mutable_identity()->set_key_id(key->id());
      ASSIGN_OR_RETURN(*found.mutable_secret(), known->OpenSecret(*key));
      return found;
    }
  }
  return access::Error(access::Code::kUnknownKey,
                       "The security token included in the request is invalid.");
}

absl::StatusOr<access::v1::Identity> Authenticator::VerifySecret(absl::string_view key_id,
                                                                 absl::string_view secret,
                                                                 absl::string_view session_token) {
  ASSIGN_OR_RETURN(const access::v1::SessionToken found, Find(key_id, session_token));
  if (!crypto::ConstantTimeEquals(found.secret(), secret)) {
    return access::Error(access::Code::kWrongSignature, "The secret access key is wrong.");
  }
  key_uses_.Note(*authorizer_.snapshot(), found.identity(), "ringleader", authorizer_.NowSeconds());
  return found.identity();
}

absl::StatusOr<access::CallerPtr> Authenticator::Admit(
    const absl::StatusOr<access::v1::Identity>& identity, absl::string_view key_id,
    absl::string_view action, const access::v1::Origin& origin) {
  absl::StatusOr<access::CallerPtr> caller =
      identity.ok() ? authorizer_.Admit(*identity, origin) : identity.status();
  if (!caller.ok()) authorizer_.RecordFailure(caller.status(), action, origin, key_id);
  return caller;
}

absl::StatusOr<access::CallerPtr> Authenticator::BySecret(absl::string_view key_id,
                                                          absl::string_view secret,
                                                          absl::string_view session_token,
                                                          absl::string_view action,
                                                          const access::v1::Origin& origin) {
  return Admit(VerifySecret(key_id, secret, session_token), key_id, action, origin);
}

absl::StatusOr<access::CallerPtr> Authenticator::BySignature(const HttpRequest& request,
                                                             absl::string_view action,
                                                             const access::v1::Origin& origin) {
  const absl::StatusOr<Signature> signature = ParseSignature(request);
  if (!signature.ok()) return Admit(signature.status(), "", action, origin);
  const auto verify = [&]() -> absl::StatusOr<access::v1::Identity> {
    const absl::string_view service = action.substr(0, action.find(':'));
    if (signature->service != service) {
      return access::Error(access::Code::kWrongSignature,
                           "Credential should be scoped to correct service: '", service, "'.");
    }
    ASSIGN_OR_RETURN(const access::v1::SessionToken found,
                     Find(signature->key_id, request.Header("x-amz-security-token")));
    RETURN_IF_ERROR(VerifySignature(request, *signature, found.secret(), authorizer_.NowSeconds()));
    key_uses_.Note(*authorizer_.snapshot(), found.identity(), service, authorizer_.NowSeconds());
    return found.identity();
  };
  return Admit(verify(), signature->key_id, action, origin);
}

}  // namespace ringleader::iam
