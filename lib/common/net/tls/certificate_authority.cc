#include "common/net/tls/certificate_authority.h"

#include <arpa/inet.h>
#include <openssl/err.h>

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/net/tls/peer_role.h"
#include "common/net/tls/pem.h"

namespace ringleader {
namespace {

constexpr int kSerialBits = 127;
constexpr size_t kHostNameBytesMax = 253;
constexpr size_t kLabelBytesMax = 63;

PrivateKey NewPrivateKey() {
  PrivateKey key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  CHECK(key != nullptr);
  return key;
}

Certificate NewCertificate(EVP_PKEY& key, const std::string& name, int64_t now_unix_s, int days) {
  Certificate certificate(X509_new());
  X509* raw = certificate.get();
  const OpenSslPointer<BIGNUM, BN_free> serial(BN_new());
  time_t now = now_unix_s;
  CHECK(X509_set_version(raw, X509_VERSION_3) == 1 &&
        BN_rand(serial.get(), kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
        BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(raw)) != nullptr &&
        X509_time_adj_ex(X509_getm_notBefore(raw), -1, 0, &now) != nullptr &&
        X509_time_adj_ex(X509_getm_notAfter(raw), days, 0, &now) != nullptr &&
        X509_set_pubkey(raw, &key) == 1 &&
        X509_NAME_add_entry_by_NID(X509_get_subject_name(raw), NID_commonName, MBSTRING_UTF8,
                                   reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1,
                                   0) == 1);
  return certificate;
}

void SignCertificate(X509& certificate, X509& issuer, EVP_PKEY& issuer_key,
                     std::vector<std::pair<int, std::string>> extensions) {
  CHECK_EQ(X509_set_issuer_name(&certificate, X509_get_subject_name(&issuer)), 1);
  X509V3_CTX context;
  X509V3_set_ctx(&context, &issuer, &certificate, nullptr, nullptr, 0);
  extensions.emplace_back(NID_subject_key_identifier, "hash");
  // RFC 5280 forbids an empty identifier. OpenSSL writes one for an issuer without a key id, and
  // for a self-signed certificate unless it is given "always".
  if (&issuer == &certificate || X509_get_ext_by_NID(&issuer, NID_subject_key_identifier, -1) >= 0)
    extensions.emplace_back(NID_authority_key_identifier, "keyid:always");
  for (const auto& [nid, value] : extensions) {
    const OpenSslPointer<X509_EXTENSION, X509_EXTENSION_free> extension(
        X509V3_EXT_nconf_nid(nullptr, &context, nid, value.c_str()));
    CHECK(extension != nullptr && X509_add_ext(&certificate, extension.get(), -1) == 1) << value;
  }
  CHECK_GT(X509_sign(&certificate, &issuer_key, EVP_sha256()), 0);
}

bool IsDnsLabel(absl::string_view label) {
  return !label.empty() && label.size() <= kLabelBytesMax && std::ranges::all_of(label, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_';
  });
}

// Returns the host in the syntax of OpenSSL's subjectAltName.
absl::StatusOr<std::string> AlternativeName(const std::string& host) {
  in6_addr ip = {};
  if (inet_pton(AF_INET, host.c_str(), &ip) == 1 || inet_pton(AF_INET6, host.c_str(), &ip) == 1) {
    return absl::StrCat("IP:", host);
  }
  const std::vector<absl::string_view> labels = absl::StrSplit(absl::StripPrefix(host, "*."), '.');
  if (host.size() > kHostNameBytesMax || !std::ranges::all_of(labels, IsDnsLabel)) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", host, "' is not a DNS name or an IP address; leave out any port"));
  }
  if (absl::EndsWithIgnoreCase(host, kRoleDomain)) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", host, "' is reserved: names under ", kRoleDomain, " stand for roles"));
  }
  return absl::StrCat("DNS:", host);
}

}  // namespace

CertificateAuthority CertificateAuthority::Create(int64_t now_unix_s) {
  const PrivateKey key = NewPrivateKey();
  // Two authorities are trusted together while one replaces the other, so their names differ.
  const OpenSslPointer<BIGNUM, BN_free> suffix(BN_new());
  CHECK_EQ(BN_rand(suffix.get(), 48, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY), 1);
  const Certificate certificate = NewCertificate(
      *key, absl::StrCat("Ringleader authority ", absl::Hex(BN_get_word(suffix.get()))), now_unix_s,
      kLifeDays);
  SignCertificate(*certificate, *certificate, *key,
                  {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                   {NID_key_usage, "critical,keyCertSign,cRLSign"}});
  return {PemOf(*key), PemOf(*certificate)};
}

absl::StatusOr<CertificateAuthority> CertificateAuthority::Parse(std::string key_pem,
                                                                 std::string certificate_pem) {
  const PrivateKey key = ParsePrivateKey(key_pem);
  for (const Certificate& certificate : ParseCertificates(certificate_pem)) {
    const bool is_pair =
        key != nullptr && X509_check_private_key(certificate.get(), key.get()) == 1;
    ERR_clear_error();
    if (is_pair) return CertificateAuthority(std::move(key_pem), PemOf(*certificate));
  }
  return absl::InvalidArgumentError("the authority's key and certificate do not belong together");
}

absl::StatusOr<std::string> CertificateAuthority::Issue(PeerRole role,
                                                        const std::vector<std::string>& hosts,
                                                        int64_t now_unix_s, int life_days) const {
  CHECK(role != PeerRole::kNone);
  const bool serves = role != PeerRole::kClient;
  std::string names = absl::StrCat("DNS:", RoleHostName(role));
  if (serves) absl::StrAppend(&names, ",DNS:", RoleHostName(PeerRole::kNone));
  for (const std::string& host : hosts) {
    ASSIGN_OR_RETURN(const std::string name, AlternativeName(host));
    absl::StrAppend(&names, ",", name);
  }
  const PrivateKey key = NewPrivateKey();
  const Certificate certificate = NewCertificate(*key, RoleHostName(role), now_unix_s, life_days);
  SignCertificate(*certificate, *ParseCertificates(certificate_pem_).front(),
                  *ParsePrivateKey(key_pem_),
                  {{NID_basic_constraints, "critical,CA:FALSE"},
                   {NID_key_usage, "critical,digitalSignature"},
                   {NID_ext_key_usage, serves ? "serverAuth,clientAuth" : "clientAuth"},
                   {NID_subject_alt_name, names}});
  return PemOf(*key) + PemOf(*certificate);
}

bool CertificateAuthority::IsAmong(absl::string_view trusted_pem) const {
  return std::ranges::any_of(ParseCertificates(trusted_pem), [this](const Certificate& each) {
    return PemOf(*each) == certificate_pem_;
  });
}

std::vector<std::string> CertificateAuthority::HostsOf(absl::string_view identity_pem) {
  const std::vector<Certificate> chain = ParseCertificates(identity_pem);
  if (chain.empty()) return {};
  const OpenSslPointer<GENERAL_NAMES, GENERAL_NAMES_free> names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(chain.front().get(), NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type != GEN_DNS && type != GEN_IPADD) continue;
    const auto* string = static_cast<const ASN1_STRING*>(value);
    const std::string bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(string)),
                            static_cast<size_t>(ASN1_STRING_length(string)));
    std::array<char, INET6_ADDRSTRLEN> ip = {};
    if (type == GEN_DNS) {
      if (!absl::EndsWith(bytes, kRoleDomain)) hosts.push_back(bytes);
    } else if (bytes.size() == sizeof(in_addr) || bytes.size() == sizeof(in6_addr)) {
      inet_ntop(bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6, bytes.data(), ip.data(),
                ip.size());
      hosts.emplace_back(ip.data());
    }
  }
  return hosts;
}

}  // namespace ringleader
