// How many files and connections a server process may have open.
#ifndef RINGLEADER_COMMON_ENV_OPEN_FILES_H_
#define RINGLEADER_COMMON_ENV_OPEN_FILES_H_

#include <sys/socket.h>

namespace ringleader {

// Raises the process's own limit as far as the system lets it, and warns if it is low. A login
// shell's 1024 is what a thousand idle connections take, and then LevelDB can't open its tables.
// Called first in main.
void RaiseOpenFilesLimit();

// Keeps the lowest `share` of the descriptors, up to a bound, from accepted connections. Files and
// outgoing connections then find one, however many clients connect. Called after
// RaiseOpenFilesLimit.
void ReserveDescriptors(double share);

// Accepts a connection as AcceptStreamSocket does, on a descriptor that is not reserved. Without a
// free one, it closes the waiting connections, so that their peers know at once. Thread-safe.
int AcceptConnection(int listener, sockaddr* address, socklen_t* size);

// Returns whether no descriptor is free, or a connection was refused in the last seconds.
// Thread-safe.
bool IsOutOfFiles();

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_OPEN_FILES_H_
