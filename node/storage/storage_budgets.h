// The budgets of memory, files and threads that all stores of a node share. They outlive the
// stores.
#ifndef RINGLEADER_NODE_STORAGE_STORAGE_BUDGETS_H_
#define RINGLEADER_NODE_STORAGE_STORAGE_BUDGETS_H_

#include <cstdint>

#include "node/storage/compaction_queue.h"
#include "node/storage/memtable_budget.h"
#include "node/storage/open_tables.h"

namespace ringleader {

class ReadPool;

struct StorageBudgets {
  MemtableBudget memtables;
  OpenTables tables;
  CompactionQueue compactions;
  uint64_t recent_items_bytes = 0;
  ReadPool* reads = nullptr;  // null: appliers wait for the disk
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_STORAGE_BUDGETS_H_
