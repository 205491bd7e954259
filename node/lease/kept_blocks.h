// Keeps an operator's blocks of caching clients over a restart, in the file `cache-blocks`.
//
// The file has the byte 1, the time of day at which it was written as a fixed64 of microseconds, a
// HoldersResponse with only the blocks, and a CRC-32C. This format may not change. Releases before
// 0.11 ignore the file. Both functions block.
#ifndef RINGLEADER_NODE_LEASE_KEPT_BLOCKS_H_
#define RINGLEADER_NODE_LEASE_KEPT_BLOCKS_H_

#include "common/env/file_system.h"
#include "node/lease/cache_clients.h"

namespace ringleader {

absl::Status SaveBlocks(FileSystem& file_system, absl::string_view directory, int64_t now_us,
                        const CacheClients& clients);
// Restores the blocks that have not ended. A file that cannot be read costs only a warning.
void LoadBlocks(FileSystem& file_system, absl::string_view directory, int64_t now_us,
                CacheClients& clients);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_LEASE_KEPT_BLOCKS_H_
