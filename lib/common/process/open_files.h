// How many files and connections a server process may have open.
#ifndef RINGLEADER_COMMON_PROCESS_OPEN_FILES_H_
#define RINGLEADER_COMMON_PROCESS_OPEN_FILES_H_

namespace ringleader {

// Raises the process's own limit as far as the system lets it, and warns if it is low. A login
// shell's 1024 is what a thousand idle connections take, and then LevelDB can't open its tables.
// Called first in main.
void RaiseOpenFilesLimit();

// Keeps the lowest `share` of the descriptors, up to a bound, from accepted connections. Files and
// outgoing connections then find one, however many clients connect. Called after
// RaiseOpenFilesLimit.
void ReserveDescriptors(double share);
// Returns the lowest descriptor that an accepted connection may have. Thread-safe.
int FirstConnectionDescriptor();

// Notes that a connection was refused for lack of a descriptor. Thread-safe.
void NoteRefusedConnection();
// Returns whether no descriptor is free, or a connection was refused in the last seconds.
// Thread-safe.
bool IsOutOfFiles();

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_OPEN_FILES_H_
