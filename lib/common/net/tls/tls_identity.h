// TlsIdentity is a process's key, certificate and trusted authorities. It follows their files, so
// that a certificate is renewed without a restart. Changed files are used only if they are valid;
// otherwise the process logs a warning and keeps the previous ones.
//
// Thread-safe. Current() reads the files if the last reading is older than kRereadEvery.
#ifndef RINGLEADER_COMMON_NET_TLS_TLS_IDENTITY_H_
#define RINGLEADER_COMMON_NET_TLS_TLS_IDENTITY_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/file_system.h"
#include "common/net/network.h"

namespace ringleader {

// The files in a role's folder. The key and the certificate share one, so that a single rename
// replaces both.
inline constexpr absl::string_view kAuthorityFile = "ca.pem";
inline constexpr absl::string_view kTlsIdentityFile = "identity.pem";

// One validated reading of the files.
struct TlsMaterial {
  std::string identity_pem;   // the private key, its certificate and any intermediates
  std::string authority_pem;  // empty for a public certificate
  PeerRole role = PeerRole::kNone;
  int64_t expiry_unix_s = 0;
  int64_t authority_expiry_unix_s = 0;  // of the authority that signed the certificate
};

class TlsIdentity {
 public:
  static constexpr Duration kRereadEvery = std::chrono::seconds(1);

  // Reads a role's folder. Errors name the file and the cause: it is unreadable, or the certificate
  // does not match its key, has expired, or names no role of this authority. `files` and `clock`
  // outlive the identity. A folder without identity.pem may hold tls.key, tls.crt and ca.crt, as a
  // Kubernetes secret does.
  static absl::StatusOr<std::shared_ptr<TlsIdentity>> OpenFolder(FileSystem& files, Clock& clock,
                                                                 absl::string_view folder);
  // Reads one file with a key and a certificate chain from any authority.
  static absl::StatusOr<std::shared_ptr<TlsIdentity>> OpenPublic(FileSystem& files, Clock& clock,
                                                                 absl::string_view path);

  // Takes the contents of identity.pem and ca.pem, which then never change.
  static absl::StatusOr<std::shared_ptr<TlsIdentity>> OfTexts(Clock& clock,
                                                              std::string identity_pem,
                                                              std::string authority_pem);

  // Returns the same pointer until the files change.
  std::shared_ptr<const TlsMaterial> Current();
  // Returns a sentence if the certificate in use or its authority has expired, and otherwise
  // nothing.
  std::string ExpiryProblem();
  // Never changes.
  PeerRole role() const { return role_; }

 private:
  TlsIdentity(FileSystem& files, Clock& clock, std::string identity_path,
              std::string authority_path, std::string key_path = "");

  static absl::StatusOr<std::shared_ptr<TlsIdentity>> Open(std::shared_ptr<TlsIdentity> identity);
  absl::Status Reread() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::StatusOr<TlsMaterial> ReadTexts() const;
  absl::Status CheckNotExpired() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status Validate(TlsMaterial& material) const;

  FileSystem& files_;
  Clock& clock_;
  const std::string identity_path_;
  const std::string authority_path_;  // empty for a public certificate
  const std::string key_path_;        // empty if the identity's file has the key
  PeerRole role_ = PeerRole::kNone;
  std::optional<TlsMaterial> texts_;  // takes the place of the files

  Mutex mutex_;
  std::shared_ptr<const TlsMaterial> material_ ABSL_GUARDED_BY(mutex_);
  Instant read_at_ ABSL_GUARDED_BY(mutex_);
  absl::Status last_error_ ABSL_GUARDED_BY(mutex_);
  absl::Status expiry_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_TLS_TLS_IDENTITY_H_
