// Part of every server program (ringleader_server in cmake/targets.cmake): gRPC's listener survives
// a process that has run out of file descriptors. Up to version 1.53.1 it takes no connection any
// more once accept has failed with that, also when descriptors are free again (CVE-2023-4785);
// Debian 12 has 1.51.1.
//
// This accept4 stands before the C library's. Without a descriptor it takes the connection by one
// kept in reserve and closes it: the peer knows at once, and comes again. It also keeps
// connections off the descriptors that are reserved for storage (open_files.h).
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

#include "common/base/mutex.h"
#include "common/process/open_files.h"

namespace {

int OpenReserve() { return open("/dev/null", O_RDONLY | O_CLOEXEC); }

ringleader::Mutex mutex;
int reserve = OpenReserve();

int Accept(int listener, sockaddr* address, socklen_t* length, int flags) {
  return static_cast<int>(syscall(SYS_accept4, listener, address, length, flags));
}

// False: there was none, or no way to take it.
bool TurnAwayOne(int listener) {
  ringleader::MutexLock lock(mutex);
  if (reserve >= 0) close(reserve);
  const int refused = Accept(listener, nullptr, nullptr, SOCK_CLOEXEC);
  if (refused >= 0) {
    close(refused);
    ringleader::NoteRefusedConnection();
  }
  reserve = OpenReserve();
  return refused >= 0;
}

// Returns the connection's descriptor, or closes it and returns -1 if only reserved ones are free.
int MoveOutOfReserve(int accepted) {
  const int first = ringleader::FirstConnectionDescriptor();
  if (accepted >= first) return accepted;
  const int moved = fcntl(accepted, F_DUPFD_CLOEXEC, first);
  close(accepted);
  return moved;
}

}  // namespace

extern "C" int accept4(int listener, sockaddr* address, socklen_t* length, int flags) {
  for (;;) {
    const int accepted = Accept(listener, address, length, flags);
    if (accepted >= 0) {
      const int moved = MoveOutOfReserve(accepted);
      if (moved >= 0) return moved;
      ringleader::NoteRefusedConnection();
      continue;
    }
    const bool is_full = errno == EMFILE || errno == ENFILE;
    if (is_full && TurnAwayOne(listener)) continue;
    // These pass as well; the next connection brings the listener back.
    if (is_full || errno == ENOBUFS || errno == ENOMEM) errno = EAGAIN;
    return -1;
  }
}
