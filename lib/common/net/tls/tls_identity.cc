#include "common/net/tls/tls_identity.h"

#include <openssl/err.h>

#include <ctime>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/text_file.h"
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

// Peers would refuse a certificate that fails these checks, with a far less helpful message.
absl::StatusOr<PeerRole> UsableRoleOf(X509& certificate) {
  const std::vector<std::string> names = DnsNamesOf(certificate);
  const PeerRole role = RoleOfNames(CommonNameOf(certificate), names);
  if (role == PeerRole::kNone) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the certificate names no role, or several. It needs exactly one DNS name such as ",
        RoleHostName(PeerRole::kNode)));
  }
  const bool serves = role != PeerRole::kClient;
  for (const std::string& name : {RoleHostName(role), RoleHostName(PeerRole::kNone)}) {
    if (!serves || X509_check_host(&certificate, name.data(), name.size(), 0, nullptr) == 1)
      continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the certificate of a server needs the DNS name ", name));
  }
  const uint32_t usages = serves ? XKU_SSL_CLIENT | XKU_SSL_SERVER : XKU_SSL_CLIENT;
  if ((X509_get_extended_key_usage(&certificate) & usages) == usages) return role;
  return absl::FailedPreconditionError(absl::StrCat(
      "the certificate needs the extended key usage clientAuth", serves ? " and serverAuth" : ""));
}

bool ShareAnAuthority(const TlsMaterial& before, const TlsMaterial& after) {
  for (const Certificate& old : ParseCertificates(before.authority_pem)) {
    for (const Certificate& each : ParseCertificates(after.authority_pem)) {
      if (EVP_PKEY_eq(X509_get0_pubkey(old.get()), X509_get0_pubkey(each.get())) == 1) return true;
    }
  }
  ERR_clear_error();
  return false;
}

}  // namespace

TlsIdentity::TlsIdentity(FileSystem& files, Clock& clock, std::string identity_path,
                         std::string authority_path, std::string key_path)
    : files_(files),
      clock_(clock),
      identity_path_(std::move(identity_path)),
      authority_path_(std::move(authority_path)),
      key_path_(std::move(key_path)) {}

absl::StatusOr<std::shared_ptr<TlsIdentity>> TlsIdentity::OpenFolder(FileSystem& files,
                                                                     Clock& clock,
                                                                     absl::string_view folder) {
  const auto has = [&](absl::string_view name) {
    return files.Exists(JoinPath(folder, name)).value_or(false);
  };
  if (!has(kTlsIdentityFile) && has("tls.crt")) {
    return Open(std::shared_ptr<TlsIdentity>(
        new TlsIdentity(files, clock, JoinPath(folder, "tls.crt"),
                        JoinPath(folder, has(kAuthorityFile) ? kAuthorityFile : "ca.crt"),
                        JoinPath(folder, "tls.key"))));
  }
  return Open(std::shared_ptr<TlsIdentity>(new TlsIdentity(
      files, clock, JoinPath(folder, kTlsIdentityFile), JoinPath(folder, kAuthorityFile))));
}

absl::StatusOr<std::shared_ptr<TlsIdentity>> TlsIdentity::OpenPublic(FileSystem& files,
                                                                     Clock& clock,
                                                                     absl::string_view path) {
  return Open(std::shared_ptr<TlsIdentity>(new TlsIdentity(files, clock, std::string(path), "")));
}

absl::StatusOr<std::shared_ptr<TlsIdentity>> TlsIdentity::OfTexts(Clock& clock,
                                                                  std::string identity_pem,
                                                                  std::string authority_pem) {
  std::shared_ptr<TlsIdentity> identity(new TlsIdentity(
      PosixFileSystem(), clock, std::string(kTlsIdentityFile), std::string(kAuthorityFile)));
  identity->texts_ = {std::move(identity_pem), std::move(authority_pem)};
  return Open(std::move(identity));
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
    const absl::Status expiry = CheckNotExpired();
    if (!expiry.ok() && expiry != expiry_) LogError(expiry.message());
    expiry_ = expiry;
  }
  return material_;
}

std::string TlsIdentity::ExpiryProblem() {
  Current();
  MutexLock lock(mutex_);
  return std::string(CheckNotExpired().message());
}

absl::Status TlsIdentity::CheckNotExpired() const {
  const int64_t now_s = clock_.WallMicros() / 1'000'000;
  const bool has_expired = material_->expiry_unix_s <= now_s;
  if (!has_expired && (authority_path_.empty() || material_->authority_expiry_unix_s > now_s))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "The certificate in ", has_expired ? identity_path_ : authority_path_,
      " has expired, so new TLS connections fail. Replace the file; no restart is needed."));
}

absl::StatusOr<TlsMaterial> TlsIdentity::ReadTexts() const {
  if (texts_.has_value()) return *texts_;
  TlsMaterial read;
  ASSIGN_OR_RETURN(read.identity_pem, ReadTextFile(files_, identity_path_, kPemBytesMax));
  if (!key_path_.empty()) {
    ASSIGN_OR_RETURN(const std::string key, ReadTextFile(files_, key_path_, kPemBytesMax));
    read.identity_pem = absl::StrCat(key, "\n", read.identity_pem);
  }
  if (!authority_path_.empty()) {
    ASSIGN_OR_RETURN(read.authority_pem, ReadTextFile(files_, authority_path_, kPemBytesMax));
  }
  return read;
}

absl::Status TlsIdentity::Reread() {
  read_at_ = clock_.Now();
  ASSIGN_OR_RETURN(TlsMaterial read, ReadTexts());
  if (material_ != nullptr && read.identity_pem == material_->identity_pem &&
      read.authority_pem == material_->authority_pem) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(Annotate(Validate(read), identity_path_));
  // With another cluster's folder, a server would join that cluster, and then could not open its
  // data after a restart. A folder of a Kubernetes secret has no master keys.
  const bool is_server = role_ != PeerRole::kNone && role_ != PeerRole::kClient;
  if (is_server && key_path_.empty() && !ShareAnAuthority(*material_, read)) {
    return absl::FailedPreconditionError(absl::StrCat(
        authority_path_, " has none of the authorities in use, so it may be another cluster's. ",
        "Restart this server to use it"));
  }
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
  ASSIGN_OR_RETURN(material.role, UsableRoleOf(*chain[0]));
  if (role_ != PeerRole::kNone && material.role != role_) {
    return invalid("the certificate is a ", RoleName(material.role), "'s, not a ", RoleName(role_),
                   "'s");
  }
  return absl::OkStatus();
}

}  // namespace ringleader
