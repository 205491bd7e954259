// Keys and certificates as OpenSSL objects, from and to PEM text. Only common/net/tls/ includes
// this file.
#ifndef RINGLEADER_COMMON_NET_TLS_PEM_H_
#define RINGLEADER_COMMON_NET_TLS_PEM_H_

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace ringleader {

template <auto Free>
struct OpenSslDeleter {
  template <typename Object>
  void operator()(Object* object) const {
    Free(object);
  }
};
template <typename Object, auto Free>
using OpenSslPointer = std::unique_ptr<Object, OpenSslDeleter<Free>>;

using PrivateKey = OpenSslPointer<EVP_PKEY, EVP_PKEY_free>;
using Certificate = OpenSslPointer<X509, X509_free>;

// Returns the first private key, or null if there is none or it needs a passphrase.
PrivateKey ParsePrivateKey(absl::string_view pem);
// Returns the certificates in their order. Returns none if any is malformed.
std::vector<Certificate> ParseCertificates(absl::string_view pem);

std::string PemOf(const EVP_PKEY& key);
std::string PemOf(const X509& certificate);

// Returns the subject's common name, or an empty string.
std::string CommonNameOf(const X509& certificate);
// Returns the DNS names among the subject alternative names.
std::vector<std::string> DnsNamesOf(const X509& certificate);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_TLS_PEM_H_
