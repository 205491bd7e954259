#include "common/net/listen_address.h"

#include <netdb.h>
#include <netinet/in.h>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/net/address.h"

namespace ringleader {

std::string ListenAddressFor(const std::string& address) {
  constexpr uint32_t kOwnNameAddress = 0x7f000101;
  const absl::StatusOr<HostPort> parsed = ParseAddress(address);
  addrinfo* found = nullptr;
  if (!parsed.ok() || IsLoopback(address) ||
      getaddrinfo(parsed->host.c_str(), nullptr, nullptr, &found) != 0) {
    return address;
  }
  bool is_own_name = true;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    is_own_name =
        is_own_name && each->ai_family == AF_INET &&
        ntohl(reinterpret_cast<sockaddr_in*>(each->ai_addr)->sin_addr.s_addr) == kOwnNameAddress;
  }
  freeaddrinfo(found);
  if (!is_own_name) return address;
  LogInfo(parsed->host,
          " resolves to 127.0.1.1, which no other machine reaches: listening on all addresses");
  return absl::StrCat("0.0.0.0:", parsed->port);
}

}  // namespace ringleader
