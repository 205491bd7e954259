#include "common/net/allowed_networks.h"

#include <arpa/inet.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace ringleader {

std::string CanonicalIp(absl::string_view ip) {
  ip = ip.substr(0, ip.find('%'));
  if (absl::StrContains(ip, '.')) absl::ConsumePrefix(&ip, "::ffff:");
  return std::string(ip);
}

bool AllowedNetworks::ParseIp(absl::string_view ip, Prefix& prefix) {
  const std::string text = CanonicalIp(ip);
  prefix.is_ipv4 = !absl::StrContains(text, ':');
  prefix.bits = prefix.is_ipv4 ? 32 : 128;
  return inet_pton(prefix.is_ipv4 ? AF_INET : AF_INET6, text.c_str(), prefix.bytes.data()) == 1;
}

absl::StatusOr<AllowedNetworks> AllowedNetworks::Parse(const std::vector<std::string>& networks) {
  AllowedNetworks allowed;
  for (const absl::string_view network : networks) {
    const size_t slash = network.find('/');
    Prefix prefix;
    const bool is_ip = ParseIp(network.substr(0, slash), prefix);
    const uint32_t bits_max = prefix.bits;
    const bool has_length =
        slash == absl::string_view::npos ||
        (absl::SimpleAtoi(network.substr(slash + 1), &prefix.bits) && prefix.bits <= bits_max);
    if (!is_ip || !has_length) {
      return absl::InvalidArgumentError(
          absl::StrCat("'", network, "' is not an IP address or a network such as 10.0.0.0/8"));
    }
    allowed.networks_.push_back(prefix);
  }
  return allowed;
}

bool AllowedNetworks::Allows(absl::string_view ip) const {
  if (allows_all()) return true;
  Prefix peer;
  if (!ParseIp(ip, peer)) return false;
  return std::ranges::any_of(networks_, [&peer](const Prefix& network) {
    if (network.is_ipv4 != peer.is_ipv4) return false;
    for (uint32_t bit = 0; bit < network.bits; ++bit) {
      if (((network.bytes[bit / 8] ^ peer.bytes[bit / 8]) & (0x80 >> (bit % 8))) != 0) return false;
    }
    return true;
  });
}

}  // namespace ringleader
