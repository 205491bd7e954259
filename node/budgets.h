// Divides a node's memory, file descriptors and processors (docs/operations/resources.md).
#ifndef RINGLEADER_NODE_BUDGETS_H_
#define RINGLEADER_NODE_BUDGETS_H_

#include <cstdint>
#include <optional>

#include "node/node.h"

namespace ringleader {

struct NodeResources {
  uint64_t memory_bytes = 0;
  uint64_t open_files = 0;
  int cores = 1;
  // An operator's choices, which replace the derived sizes.
  std::optional<int64_t> cache_bytes;
  std::optional<int64_t> memtable_bytes;
};

// Sets the sizes of all caches, buffers and thread pools in `options`, starting from its defaults.
// The remaining memory is left to the kernel's page cache.
void DivideResources(const NodeResources& resources, NodeOptions& options);

int NetworkThreadsFor(int cores);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_BUDGETS_H_
