// AllowedNetworks is the list of networks from which a listener takes connections. It is a value.
#ifndef RINGLEADER_COMMON_NET_ALLOWED_NETWORKS_H_
#define RINGLEADER_COMMON_NET_ALLOWED_NETWORKS_H_

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader {

class AllowedNetworks {
 public:
  // Parses networks such as "10.0.0.0/8", "fd00::/8" or "192.0.2.7". An empty list allows every
  // address. INVALID_ARGUMENT names the first malformed element.
  static absl::StatusOr<AllowedNetworks> Parse(const std::vector<std::string>& networks);

  bool allows_all() const { return networks_.empty(); }
  // `ip` has no port or brackets. An IPv4 address matches only IPv4 networks.
  bool Allows(absl::string_view ip) const;

 private:
  struct Prefix {
    bool is_ipv4 = false;
    std::array<uint8_t, 16> bytes = {};
    uint32_t bits = 0;
  };

  static bool ParseIp(absl::string_view ip, Prefix& prefix);

  std::vector<Prefix> networks_;
};

// Returns `ip` without a zone, and an IPv4-mapped IPv6 address as plain IPv4.
std::string CanonicalIp(absl::string_view ip);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_ALLOWED_NETWORKS_H_
