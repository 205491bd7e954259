#include "common/net/tls/tls_context.h"

#include <openssl/err.h>

#include "common/base/logging.h"
#include "common/net/tls/peer_role.h"
#include "common/net/tls/pem.h"

namespace ringleader {
namespace {

// Bounds what a peer can make the server buffer during a handshake.
constexpr int kPeerChainBytesMax = 16 << 10;

bool Configure(SSL_CTX* context, const TlsMaterial& material, bool asks_for_certificate) {
  // Without resumption, every session is checked against the current authorities.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_max_cert_list(context, kPeerChainBytesMax);
  const std::vector<Certificate> chain = ParseCertificates(material.identity_pem);
  bool ok = SSL_CTX_set_num_tickets(context, 0) == 1 &&
            SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1 &&
            SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") == 1 &&
            SSL_CTX_use_certificate(context, chain.front().get()) == 1 &&
            SSL_CTX_use_PrivateKey(context, ParsePrivateKey(material.identity_pem).get()) == 1;
  for (size_t i = 1; i < chain.size(); ++i) {
    ok = ok && SSL_CTX_add1_chain_cert(context, chain[i].get()) == 1;
  }
  if (!asks_for_certificate) return ok;
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  for (const Certificate& authority : ParseCertificates(material.authority_pem)) {
    ok = ok && X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get()) == 1;
  }
  return ok;
}

}  // namespace

SSL* TlsContext::NewSession() {
  MutexLock lock(mutex_);
  if (auto current = identity_->Current(); current != material_) {
    material_ = std::move(current);
    std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
    if (context != nullptr && Configure(context.get(), *material_, asks_for_certificate_)) {
      context_ = std::move(context);
    } else {
      const char* reason = ERR_reason_error_string(ERR_peek_last_error());
      LogError("OpenSSL refuses the certificate: ", reason == nullptr ? "no reason" : reason);
    }
    ERR_clear_error();
  }
  return context_ == nullptr ? nullptr : SSL_new(context_.get());
}

PeerRole TlsContext::PeerRoleOf(const SSL* session) {
  const X509* certificate = SSL_get0_peer_certificate(session);
  if (certificate == nullptr || SSL_get_verify_result(session) != X509_V_OK) return PeerRole::kNone;
  return RoleOfNames(CommonNameOf(*certificate), DnsNamesOf(*certificate));
}

}  // namespace ringleader
