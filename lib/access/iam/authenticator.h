// Authenticator recognizes callers by their secret access keys, which only coordinators can
// decrypt. It counts and audits its failures through the authorizer. Thread-safe.
#ifndef RINGLEADER_ACCESS_IAM_AUTHENTICATOR_H_
#define RINGLEADER_ACCESS_IAM_AUTHENTICATOR_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "access/authorizer.h"
#include "access/iam/key_uses.h"
#include "access/iam/secrets.h"
#include "common/base/mutex.h"
#include "common/http/http_message.h"

namespace ringleader::iam {

class Authenticator {
 public:
  // Reads the secrets in `folder`, and becomes the authorizer's secret verifier. The file system
  // and the authorizer outlive it.
  static absl::StatusOr<std::unique_ptr<Authenticator>> Open(FileSystem& file_system,
                                                             std::string folder,
                                                             access::Authorizer& authorizer);

  // Both return UNAUTHENTICATED, or UNAVAILABLE if this coordinator cannot tell. `action` names the
  // request in the audit trail; a signature must be for that action's service.
  absl::StatusOr<access::CallerPtr> BySignature(const HttpRequest& request,
                                                absl::string_view action,
                                                const access::v1::Origin& origin);
  absl::StatusOr<access::CallerPtr> BySecret(absl::string_view key_id, absl::string_view secret,
                                             absl::string_view session_token,
                                             absl::string_view action,
                                             const access::v1::Origin& origin);

  // Returns the uses of keys that the metadata leader has yet to save.
  KeyUseList UnsavedKeyUses() { return key_uses_.Unsaved(*authorizer_.snapshot()->records); }

  // Rereads the files. After an error the previous secrets stay in use.
  absl::Status Reload();
  // The pointer changes only when the files do.
  std::shared_ptr<const Secrets> secrets() const;
  access::Authorizer& authorizer() const { return authorizer_; }

 private:
  Authenticator(FileSystem& file_system, std::string folder, access::Authorizer& authorizer)
      : file_system_(file_system), folder_(std::move(folder)), authorizer_(authorizer) {}

  // Returns the claimed identity and the secret that would prove it.
  absl::StatusOr<access::v1::SessionToken> Find(absl::string_view key_id,
                                                absl::string_view session_token) const;
  absl::StatusOr<access::v1::Identity> VerifySecret(absl::string_view key_id,
                                                    absl::string_view secret,
                                                    absl::string_view session_token);
  absl::StatusOr<access::CallerPtr> Admit(const absl::StatusOr<access::v1::Identity>& identity,
                                          absl::string_view key_id, absl::string_view action,
                                          const access::v1::Origin& origin);

  FileSystem& file_system_;
  const std::string folder_;
  access::Authorizer& authorizer_;
  KeyUses key_uses_;
  mutable Mutex mutex_;
  std::shared_ptr<const Secrets> secrets_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_AUTHENTICATOR_H_
