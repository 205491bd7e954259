// Secrets holds the files `root.credentials` and `access.keys` of a coordinator, and everything
// that is encrypted under or derived from those keys. Immutable and thread-safe.
#ifndef RINGLEADER_ACCESS_IAM_SECRETS_H_
#define RINGLEADER_ACCESS_IAM_SECRETS_H_

#include <string>

#include "absl/status/statusor.h"
#include "common/crypto/key_list.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::iam {

struct Secrets {
  crypto::KeyList keys;
  std::string root_key_id;
  std::string root_secret;

  // Errors name the file and the cause.
  static absl::StatusOr<Secrets> Read(FileSystem& file_system, const std::string& folder);
  bool operator==(const Secrets&) const = default;

  // Returns the keys that nodes receive. The last ticket key signs.
  access::v1::VerificationKeys VerificationKeys() const;

  // A session token is the Base64 of a sealed SessionToken. Nothing else stores the credentials.
  std::string SealToken(const access::v1::SessionToken& token) const;
  // Returns UNAUTHENTICATED for any text that SealToken did not return.
  absl::StatusOr<access::v1::SessionToken> OpenToken(absl::string_view text) const;

  // Returns the secret of an access key or an MFA device, or UNAVAILABLE if `keys` cannot open it.
  absl::StatusOr<std::string> OpenSecret(const access::v1::Record& record) const;
};

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_SECRETS_H_
