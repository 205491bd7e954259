// TlsContext makes the server side of TLS sessions for any listener that runs OpenSSL itself. It
// offers TLS 1.2 and 1.3 with forward secrecy, and each session gets the identity's current
// certificate. Thread-safe.
#ifndef RINGLEADER_COMMON_NET_TLS_TLS_CONTEXT_H_
#define RINGLEADER_COMMON_NET_TLS_TLS_CONTEXT_H_

#include <memory>

#include "common/base/mutex.h"
#include "common/net/tls/tls_identity.h"

struct ssl_st;      // OpenSSL's SSL
struct ssl_ctx_st;  // OpenSSL's SSL_CTX

namespace ringleader {

class TlsContext {
 public:
  // With `asks_for_certificate`, a peer may present a certificate, which the identity's authority
  // must have signed.
  TlsContext(std::shared_ptr<TlsIdentity> identity, bool asks_for_certificate)
      : identity_(std::move(identity)), asks_for_certificate_(asks_for_certificate) {}

  // Returns a session that the caller owns, or null if OpenSSL refuses the certificate.
  ssl_st* NewSession();

  // Returns the role in the peer's verified certificate, after the handshake.
  static PeerRole PeerRoleOf(const ssl_st* session);

 private:
  const std::shared_ptr<TlsIdentity> identity_;
  const bool asks_for_certificate_;

  Mutex mutex_;
  std::shared_ptr<const TlsMaterial> material_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<ssl_ctx_st> context_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_TLS_TLS_CONTEXT_H_
