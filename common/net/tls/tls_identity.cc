#include "common/net/tls/tls_identity.h"

#include <openssl/err.h>

#include <ctime>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/net/tls/peer_role.h"
#include "common/net/tls/pem.h"

namespace ringleader {
namespace {

constexpr uint64_t kPemBytesMax = 1 << 20;

int64_t ExpiryOf(const X509& certificate) {
  std::tm time = {};
  return ASN1_TIME_to_tm(X509_get0_notAfter(&certificate), &time) == 1 ? timegm(&time) : 0;
}

// Returns the expiry of the authority that `chain` leads to.
absl::StatusOr<int64_t> VerifyChain(const std::vector<Certificate>& chain,
                                    const std::vector<Certificate>& authorities, int64_t now_s) {
  const OpenSslPointer<X509_STORE, X509_STORE_free> store(X509_STORE_new());
  for (const Certificate& authority : authorities)
    X509_STORE_add_cert(store.get(), authority.get());
  const auto free_stack = [](STACK_OF(X509) * stack) { sk_X509_free(stack); };
  const std::unique_ptr<STACK_OF(X509), decltype(free_stack)> untrusted(sk_X509_new_null());
  for (const Certificate& each : chain) sk_X509_push(untrusted.get(), each.get());
  const OpenSslPointer<X509_STORE_CTX, X509_STORE_CTX_free> context(X509_STORE_CTX_new());
  CHECK_EQ(X509_STORE_CTX_init(context.get(), store.get(), chain[0].get(), untrusted.get()), 1);
  X509_STORE_CTX_set_time(context.get(), 0, now_s);
  const bool is_valid = X509_verify_cert(context.get()) == 1;
  ERR_clear_error();
  if (!is_valid) {
    return absl::FailedPreconditionError(
        X509_verify_cert_error_string(X509_STORE_CTX_get_error(context.get())));
  }
  STACK_OF(X509)* verified = X509_STORE_CTX_get0_chain(context.get());
  return ExpiryOf(*sk_X509_value(verified, sk_X509_num(verified) - 1));
}

}  // namespace

TlsIdentity::TlsIdentity(FileSystem& files, Clock& clock, std::string identity_path,
                         std::string authority_path)
    : files_(files),
      clock_(clock),
      identity_path_(std::move(identity_path)),
      authority_path_(std::move(authority_path)) {}

absl::StatusOr<std::shared_ptr<TlsIdentity>> TlsIdentity::OpenFolder(FileSystem& files,
                                                                     Clock& clock,
                                                                     absl::string_view folder) {
  return Open(std::shared_ptr<TlsIdentity>(new TlsIdentity(
      files, clock, JoinPath(folder, kTlsIdentityFile), JoinPath(folder, kAuthorityFile))));
}

absl::StatusOr<std::shared_ptr<TlsIdentity>> TlsIdentity::OpenPublic(FileSystem& files,
                                                                     Clock& clock,
                                                                     absl::string_view path) {
  return Open(std::shared_ptr<TlsIdentity>(new TlsIdentity(files, clock, std::string(path), "")));
}

absl::StatusOr<std::shared_ptr<TlsIdentity>> TlsIdentity::Open(
    std::shared_ptr<TlsIdentity> identity) {
  MutexLock lock(identity->mutex_);
  const absl::Status read = identity->Reread();
  if (!read.ok()) return absl::FailedPreconditionError(read.message());
  identity->role_ = identity->material_->role;
  return identity;
}

std::shared_ptr<const TlsMaterial> TlsIdentity::Current() {
  MutexLock lock(mutex_);
  if (WaiterElapsed(read_at_, clock_.Now()) >= kRereadEvery) {
    const absl::Status read = Reread();
    if (!read.ok() && read != last_error_) {
      LogWarning("keeping the previous certificate: ", read.message());
    }
    last_error_ = read;
  }
  return material_;
}

absl::Status TlsIdentity::Reread() {
  read_at_ = clock_.Now();
  TlsMaterial read;
  ASSIGN_OR_RETURN(read.identity_pem, ReadFile(files_, identity_path_, kPemBytesMax));
  if (!authority_path_.empty()) {
    ASSIGN_OR_RETURN(read.authority_pem, ReadFile(files_, authority_path_, kPemBytesMax));
  }
  if (material_ != nullptr && read.identity_pem == material_->identity_pem &&
      read.authority_pem == material_->authority_pem) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(Annotate(Validate(read), identity_path_));
  if (material_ != nullptr) LogInfo("loaded the changed certificate ", identity_path_);
  material_ = std::make_shared<const TlsMaterial>(std::move(read));
  return absl::OkStatus();
}

// Checks the texts of `material` and fills in its other fields.
absl::Status TlsIdentity::Validate(TlsMaterial& material) const {
  const auto invalid = [](const auto&... parts) {
    return absl::FailedPreconditionError(absl::StrCat(parts...));
  };
  const PrivateKey key = ParsePrivateKey(material.identity_pem);
  const std::vector<Certificate> chain = ParseCertificates(material.identity_pem);
  if (key == nullptr || chain.empty()) {
    return invalid("the file must hold an unencrypted private key and its certificate, in PEM");
  }
  const bool is_pair = X509_check_private_key(chain[0].get(), key.get()) == 1;
  ERR_clear_error();
  if (!is_pair) return invalid("the private key does not belong to the first certificate");
  const int64_t now_s = clock_.WallMicros() / 1'000'000;
  material.expiry_unix_s = ExpiryOf(*chain[0]);
  if (material.expiry_unix_s <= now_s) {
    return invalid("the certificate has expired. Replace it",
                   authority_path_.empty() ? "" : " by `ringctl security renew`");
  }
  if (authority_path_.empty()) return absl::OkStatus();
  const std::vector<Certificate> authorities = ParseCertificates(material.authority_pem);
  if (authorities.empty()) return invalid(authority_path_, " holds no valid certificate");
  const absl::StatusOr<int64_t> authority_expiry = VerifyChain(chain, authorities, now_s);
  if (!authority_expiry.ok()) {
    return invalid(authority_path_,
                   " does not vouch for the certificate: ", authority_expiry.status().message());
  }
  material.authority_expiry_unix_s = *authority_expiry;
  material.role = RoleOfCommonName(CommonNameOf(*chain[0]));
  if (material.role == PeerRole::kNone) return invalid("the certificate names no role");
  if (role_ != PeerRole::kNone && material.role != role_) {
    return invalid("the certificate is a ", RoleName(material.role), "'s, not a ", RoleName(role_),
                   "'s");
  }
  return absl::OkStatus();
}

}  // namespace ringleader
