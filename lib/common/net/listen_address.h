// Chooses the address to bind for a host:port by which other machines know this one.
#ifndef RINGLEADER_COMMON_NET_LISTEN_ADDRESS_H_
#define RINGLEADER_COMMON_NET_LISTEN_ADDRESS_H_

#include <string>

namespace ringleader {

// Returns `address`, unless its host is a name that resolves only to 127.0.1.1. Debian maps a
// machine's own name there, while its peers get the real address from DNS. In that case, returns
// the wildcard address with the same port. May wait for DNS.
std::string ListenAddressFor(const std::string& address);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_LISTEN_ADDRESS_H_
