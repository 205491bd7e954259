#include "node/budgets.h"

#include <algorithm>

namespace ringleader {
namespace {

// Code, stacks, gRPC and the fixed state of a few hundred replicas.
constexpr uint64_t kNodeBaseBytes = 64 << 20;
// The largest request must fit, together with its answer.
constexpr uint64_t kAdmittedBytesMin = 32 << 20;
// The log takes three times as much disk space, and a restart may replay all of it.
constexpr uint64_t kMemtableBytesMax = uint64_t{1} << 30;

// The parts add up to less than the whole, because entries are copied on their way and the
// allocator keeps freed memory.
void DivideMemory(const NodeResources& resources, NodeOptions& options) {
  const uint64_t memory = std::max(resources.memory_bytes, 2 * kNodeBaseBytes) - kNodeBaseBytes;
  const auto limit = [memory](uint64_t& bytes, uint64_t divisor) {
    bytes = std::min(bytes, memory / divisor);
  };
  limit(options.memtable_bytes, 4);
  limit(options.block_cache_bytes, 8);
  limit(options.recent_items_bytes, 32);
  // The shares of a large memory are smaller, because servers without limits often share a machine.
  const auto raise = [memory](uint64_t& bytes, uint64_t divisor) {
    bytes = std::max(bytes, memory / divisor);
  };
  raise(options.memtable_bytes, 32);
  raise(options.block_cache_bytes, 16);
  options.memtable_bytes = std::min(options.memtable_bytes, kMemtableBytesMax);
  limit(options.cache_sessions.held_bytes_max, 16);
  limit(options.partition.receipts.memory_bytes_max, 16);
  for (uint64_t* bytes : {&options.admission.bytes_max, &options.cache_sessions.queued_bytes_max})
    *bytes = std::clamp(memory / 16, kAdmittedBytesMin, *bytes);
  options.open_tables_bytes = memory / 8;
  options.searches.bytes_max = memory / 8;
  options.block_cache_bytes = resources.cache_bytes.value_or(options.block_cache_bytes);
  options.memtable_bytes = resources.memtable_bytes.value_or(options.memtable_bytes);
  if (resources.memtable_bytes.has_value())
    options.recent_items_bytes = std::min(options.recent_items_bytes, options.memtable_bytes / 8);

  replication::RuntimeOptions& runtime = options.runtime;
  runtime.buffer_bytes = std::min<uint64_t>(memory / 32, (uint64_t{32} << 20) * runtime.workers);
  runtime.snapshots.window_bytes =
      std::clamp(memory / 128, runtime.snapshots.chunk_bytes, runtime.snapshots.window_bytes);
  runtime.history.entries = memory / 32 / replication::HistoryLimits::kIndexBytesPerEntry;
  runtime.replica.history_bytes_min = 64 << 20;
  // Evenly written memtables span twice their size in the log.
  runtime.log.slack_bytes = runtime.log.log_bytes_target;
  runtime.log.log_bytes_target += 3 * options.memtable_bytes;
}

}  // namespace

void DivideResources(const NodeResources& resources, NodeOptions& options) {
  options.runtime.workers = std::clamp(resources.cores / 8, 1, 8);
  DivideMemory(resources, options);
  // The other descriptors are for connections, the live log and each replica's MANIFEST.
  options.open_tables_max = std::max<uint64_t>(resources.open_files / 4, 1);
  options.runtime.history.segments = resources.open_files / 8;
  // With three nodes on two cores, one applier each takes a tenth less processor time than two.
  options.runtime.appliers = std::clamp(resources.cores / 2, 1, 32);
  options.searches.threads = std::clamp(resources.cores - resources.cores / 4, 1, 32);
  options.compactors = std::clamp(resources.cores / 2, 1, 16);
}

int NetworkThreadsFor(int cores) { return std::min(1 + cores / 4, 16); }

}  // namespace ringleader
