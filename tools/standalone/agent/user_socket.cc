#include "standalone/agent/user_socket.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/coding.h"
#include "common/env/open_files.h"

namespace ringleader::agent {
namespace {

constexpr size_t kNameBytesMax = 64;

bool IsOfThisUser(int connection) {
  ucred peer{};
  socklen_t bytes = sizeof(peer);
  return getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) == 0 &&
         peer.uid == geteuid();
}

bool Greet(int connection, const board::Writer& board) {
  std::string greeting;
  PutFixed64(board.id(), greeting);
  PutFixed32(static_cast<uint32_t>(getpid()), greeting);
  iovec part{greeting.data(), greeting.size()};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  const msghdr message{
      .msg_iov = &part, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof(control)};
  cmsghdr* const rights = CMSG_FIRSTHDR(&message);
  rights->cmsg_len = CMSG_LEN(sizeof(int));
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  const int shared = board.descriptor();
  std::memcpy(CMSG_DATA(rights), &shared, sizeof(shared));
  return sendmsg(connection, &message, MSG_NOSIGNAL) == std::ssize(greeting);
}

}  // namespace

absl::Status UserSocket::Bind(const std::string& name) {
  if (name.empty() || name.size() > kNameBytesMax)
    return absl::InvalidArgumentError(
        absl::StrCat("--name must have 1 to ", kNameBytesMax, " bytes"));
  const std::string path = absl::StrCat("ringleader-agent-2/", geteuid(), "/", name);
  sockaddr_un address{.sun_family = AF_UNIX};
  path.copy(address.sun_path + 1, sizeof(address.sun_path) - 1);
  const auto bytes = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + path.size());
  descriptor_ = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor_ >= 0 && bind(descriptor_, reinterpret_cast<sockaddr*>(&address), bytes) == 0)
    return absl::OkStatus();
  if (errno != EADDRINUSE)
    return absl::InternalError(
        absl::StrCat("cannot create the agent's socket: ", std::strerror(errno)));
  return absl::FailedPreconditionError(
      absl::StrCat("an agent called ", name, " is running already; choose another --name"));
}

absl::Status UserSocket::Listen() {
  if (listen(descriptor_, SOMAXCONN) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "cannot listen on the agent's socket");
}

int UserSocket::Accept(const board::Writer& board) {
  const int connection = AcceptConnection(descriptor_, nullptr, nullptr);
  if (connection < 0 || (IsOfThisUser(connection) && Greet(connection, board))) return connection;
  close(connection);
  return -1;
}

void UserSocket::Close() {
  if (descriptor_ >= 0) close(std::exchange(descriptor_, -1));
}

}  // namespace ringleader::agent
