// Lets a process that deletes its data at exit skip the waits for the disk.
#ifndef RINGLEADER_COMMON_ENV_TEMPORARY_DATA_H_
#define RINGLEADER_COMMON_ENV_TEMPORARY_DATA_H_

#include <string>

namespace ringleader {

// Makes PosixFileSystem skip the syncs of everything under `directory`. Call it at most once,
// before any other thread starts.
void SkipSyncsUnder(const std::string& directory);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_ENV_TEMPORARY_DATA_H_
