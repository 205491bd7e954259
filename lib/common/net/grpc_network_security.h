// TLS credentials and verified peers in gRPC's terms. Only grpc_network.cc includes this file.
//
// gRPC's own file watcher is not used: it aborts the process when it reads an empty key file.
#ifndef RINGLEADER_COMMON_NET_GRPC_NETWORK_SECURITY_H_
#define RINGLEADER_COMMON_NET_GRPC_NETWORK_SECURITY_H_

#include <grpc/grpc_security.h>
#include <grpc/grpc_security_constants.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_context.h>
#include <grpcpp/version_info.h>
#if __has_include(<grpc/credentials.h>)
#include <grpc/credentials.h>
#endif

#include <memory>
#include <string>

#include "absl/strings/str_replace.h"
#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/net/address.h"
#include "common/net/allowed_networks.h"
#include "common/net/tls/peer_role.h"
#include "common/net/tls/tls_identity.h"

namespace ringleader {

// Server credentials that demand a certificate and use the identity's current files in each
// handshake. They must outlive the server's handshakes.
class RenewingServerCredentials : public grpc::ServerCredentials {
 public:
  explicit RenewingServerCredentials(std::shared_ptr<TlsIdentity> identity)
      : RenewingServerCredentials(
            std::move(identity),
            grpc_ssl_server_credentials_create_with_options(
                grpc_ssl_server_credentials_create_options_using_config_fetcher(
                    GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY, Fetch, this))) {
    CHECK(credentials_ != nullptr);
  }
#if GRPC_CPP_VERSION_MINOR < 63
  ~RenewingServerCredentials() override { grpc_server_credentials_release(credentials_); }
#endif

  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {
    CHECK(false) << "services authenticate their callers themselves";
  }

 private:
  RenewingServerCredentials(std::shared_ptr<TlsIdentity> identity,
                            grpc_server_credentials* credentials)
      :
#if GRPC_CPP_VERSION_MINOR >= 63
        grpc::ServerCredentials(credentials),  // which releases them
#endif
        identity_(std::move(identity)),
        credentials_(credentials) {
  }

  int AddPortToServer(const std::string& address, grpc_server* server) override {
    return grpc_server_add_http2_port(server, address.c_str(), credentials_);
  }

  static grpc_ssl_certificate_config_reload_status Fetch(
      void* self_pointer, grpc_ssl_server_certificate_config** config) {
    auto& self = *static_cast<RenewingServerCredentials*>(self_pointer);
    MutexLock lock(self.mutex_);
    std::shared_ptr<const TlsMaterial> current = self.identity_->Current();
    if (current == self.material_) return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
    const char* identity = current->identity_pem.c_str();
    const grpc_ssl_pem_key_cert_pair pair = {.private_key = identity, .cert_chain = identity};
    *config = grpc_ssl_server_certificate_config_create(current->authority_pem.c_str(), &pair, 1);
    self.material_ = std::move(current);
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

  const std::shared_ptr<TlsIdentity> identity_;
  Mutex mutex_;
  std::shared_ptr<const TlsMaterial> material_ ABSL_GUARDED_BY(mutex_);
  grpc_server_credentials* const credentials_;
};

inline std::shared_ptr<grpc::ChannelCredentials> ChannelCredentialsOf(const TlsMaterial& material) {
  return grpc::SslCredentials({.pem_root_certs = material.authority_pem,
                               .pem_private_key = material.identity_pem,
                               .pem_cert_chain = material.identity_pem});
}

// Returns the role in the caller's certificate: kNone if it names none, and nothing without TLS.
inline std::optional<PeerRole> VerifiedRoleOf(const grpc::ServerContextBase& context) {
  const std::shared_ptr<const grpc::AuthContext> verified = context.auth_context();
  if (verified == nullptr ||
      verified->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME).empty()) {
    return std::nullopt;
  }
  const auto names = verified->FindPropertyValues(GRPC_X509_CN_PROPERTY_NAME);
  std::vector<std::string> dns_names;
  for (const grpc::string_ref& name : verified->FindPropertyValues(GRPC_PEER_DNS_PROPERTY_NAME)) {
    dns_names.emplace_back(name.data(), name.size());
  }
  return RoleOfNames(names.size() == 1 ? std::string(names[0].data(), names[0].size()) : "",
                     dns_names);
}

// Parses gRPC's name for a peer, such as "ipv4:10.0.0.1:80" or "ipv6:%5B::1%5D:80".
inline HostPort ParseGrpcPeer(absl::string_view peer) {
  absl::StatusOr<HostPort> parsed = ParseAddress(
      absl::StrReplaceAll(peer.substr(peer.find(':') + 1), {{"%5B", "["}, {"%5D", "]"}}));
  return parsed.ok() ? HostPort{CanonicalIp(parsed->host), parsed->port} : HostPort{};
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_GRPC_NETWORK_SECURITY_H_
