// CertificateAuthority issues the certificates of one cluster. All keys are ECDSA on P-256. A
// certificate is valid from a day before `now_unix_s`, which allows for clocks that are behind.
#ifndef RINGLEADER_COMMON_NET_TLS_CERTIFICATE_AUTHORITY_H_
#define RINGLEADER_COMMON_NET_TLS_CERTIFICATE_AUTHORITY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/net/network.h"

namespace ringleader {

class CertificateAuthority {
 public:
  static constexpr int kLifeDays = 3650;

  static CertificateAuthority Create(int64_t now_unix_s);
  // INVALID_ARGUMENT: the texts do not hold a key and its certificate.
  static absl::StatusOr<CertificateAuthority> Parse(std::string key_pem,
                                                    std::string certificate_pem);

  const std::string& key_pem() const { return key_pem_; }
  const std::string& certificate_pem() const { return certificate_pem_; }

  // Returns a new key followed by its certificate, as identity.pem holds them. `hosts` are further
  // DNS names and IP addresses; INVALID_ARGUMENT names one that is malformed or reserved.
  absl::StatusOr<std::string> Issue(PeerRole role, const std::vector<std::string>& hosts,
                                    int64_t now_unix_s, int life_days) const;

  // Returns whether a file of trusted certificates holds this authority's.
  bool IsAmong(absl::string_view trusted_pem) const;

  // Returns the `hosts` with which an identity was issued.
  static std::vector<std::string> HostsOf(absl::string_view identity_pem);

 private:
  CertificateAuthority(std::string key_pem, std::string certificate_pem)
      : key_pem_(std::move(key_pem)), certificate_pem_(std::move(certificate_pem)) {}

  std::string key_pem_;
  std::string certificate_pem_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_TLS_CERTIFICATE_AUTHORITY_H_
