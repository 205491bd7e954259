// The folder that `ringctl security` creates and maintains:
//
//   authority/    ca.pem, ca.key, hosts
//   coordinator/  ca.pem, identity.pem, root.credentials, access.keys
//   node/         ca.pem, identity.pem
//   client/       ca.pem, identity.pem
//   master.keys
//   .gitignore
//
// Only the owner may read a file that holds a secret. Every file is durable when a call returns.
#ifndef RINGLEADER_CTL_ACCESS_SECRETS_FOLDER_H_
#define RINGLEADER_CTL_ACCESS_SECRETS_FOLDER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace ringleader::ctl {

struct CertificateRequest {
  // Names and addresses by which HTTP clients reach coordinators. Loopback is always included.
  std::vector<std::string> hosts;
  int life_days = 365;
  int64_t now_unix_s = 0;
};

// Creates the folder's content. Returns ALREADY_EXISTS, and writes nothing, if any file exists.
absl::Status CreateSecrets(const std::string& folder, const CertificateRequest& request);

// Replaces the key and certificate of every role. Without hosts, the coordinators keep theirs.
// Returns FAILED_PRECONDITION, and writes nothing, if a role's ca.pem lacks the authority.
absl::Status RenewCertificates(const std::string& folder, CertificateRequest request);

// Appends a new key to master.keys or access.keys, and returns its number.
absl::StatusOr<uint32_t> AppendKey(const std::string& path);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_ACCESS_SECRETS_FOLDER_H_
