// The calls of the client library that only Linux has, each with a POSIX fallback. Those that
// return an int return -1 and set errno on failure. Thread-safe.
#ifndef RINGLEADER_COMMON_ENV_SYSTEM_CALLS_H_
#define RINGLEADER_COMMON_ENV_SYSTEM_CALLS_H_

#include <sys/socket.h>
#include <sys/types.h>

#include <thread>

namespace ringleader {

// Sets the name that debuggers show, where one thread can name another.
void NameThread(std::thread& thread, const char* name);
// Returns the number of cores on which the process may run.
int AllowedCores();

int SyncFileData(int file);
// Fails with EOPNOTSUPP if the caller must write zeros instead.
int ReserveFileSpace(int file, off_t offset, off_t bytes);
// Gives the file the access control list of the one at `path`. If that has none, or `path` is null,
// it removes the list that the file has inherited from its directory.
int CopyAccessList(const char* path, int file);

// These return a descriptor that does not block and that child processes do not inherit.
int OpenStreamSocket(int family);
int AcceptStreamSocket(int listener, sockaddr* address, socklen_t* size);
// Fills `ends` with two such descriptors.
int OpenPipe(int* ends);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_SYSTEM_CALLS_H_
