// Finds the system's certificate authorities. The libraries of a release archive come from Debian,
// and look only in Debian's place.
#ifndef RINGLEADER_COMMON_HTTP_SYSTEM_AUTHORITIES_H_
#define RINGLEADER_COMMON_HTTP_SYSTEM_AUTHORITIES_H_

#include <unistd.h>

#include <string>

namespace ringleader {

// Returns the file of authorities, or an empty string if there is none outside of Debian's place.
inline std::string OtherSystemAuthorityFile() {
  if (::access("/usr/lib/ssl/certs/ca-certificates.crt", R_OK) == 0) return "";
  for (const char* const path : {"/etc/ssl/certs/ca-certificates.crt",  // Arch and Gentoo
                                 "/etc/pki/tls/certs/ca-bundle.crt",    // Red Hat and Amazon Linux
                                 "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora
                                 "/etc/ssl/ca-bundle.pem",                             // SUSE
                                 "/etc/ssl/cert.pem"}) {
    if (::access(path, R_OK) == 0) return path;
  }
  return "";
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_HTTP_SYSTEM_AUTHORITIES_H_
