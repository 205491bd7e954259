#include "standalone/port_claims.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/net/address.h"

namespace ringleader::standalone {
namespace {

absl::Status CannotListen(const std::string& address, absl::string_view cause) {
  return absl::FailedPreconditionError(absl::StrCat("cannot listen on ", address, ": ", cause));
}

}  // namespace

PortClaims::~PortClaims() {
  for (const int each : sockets_) close(each);
}

// A bound socket that does not listen lets the server bind the port too, and keeps the kernel from
// giving it away. It does not keep out another claim; the name of a local socket does.
absl::StatusOr<std::string> PortClaims::Claim(const std::string& address) {
  ASSIGN_OR_RETURN(const HostPort wanted, ParseAddress(address));
  addrinfo hints{};
  hints.ai_flags = AI_PASSIVE;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(wanted.host.empty() ? nullptr : wanted.host.c_str(),
                                    absl::StrCat(wanted.port).c_str(), &hints, &found)) {
    return CannotListen(address, gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owned(found, freeaddrinfo);
  const int holder = sockets_.emplace_back(socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  sockaddr_in6 bound{};  // both families have the port at the same offset
  socklen_t size = sizeof(bound);
  if (setsockopt(holder, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
      bind(holder, found->ai_addr, found->ai_addrlen) != 0 ||
      getsockname(holder, reinterpret_cast<sockaddr*>(&bound), &size) != 0) {
    return CannotListen(address, std::strerror(errno));
  }
  const std::string chosen =
      absl::StrCat(address.substr(0, address.rfind(':') + 1), ntohs(bound.sin6_port));
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  ("ringleader " + chosen).copy(name.sun_path + 1, sizeof(name.sun_path) - 1);
  const int lock = sockets_.emplace_back(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (bind(lock, reinterpret_cast<const sockaddr*>(&name), sizeof(name)) != 0 &&
      errno == EADDRINUSE) {
    return wanted.port == 0 ? Claim(address) : CannotListen(address, std::strerror(EADDRINUSE));
  }
  return chosen;
}

}  // namespace ringleader::standalone
