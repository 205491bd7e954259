// AppliedTables holds the definitions of the live tables, by id, and the ids that are retired.
// Iteration and lookups see only live tables. A change invalidates all iterators.
//
// Not thread-safe: a value.
#ifndef RINGLEADER_NODE_EXECUTION_APPLIED_TABLES_H_
#define RINGLEADER_NODE_EXECUTION_APPLIED_TABLES_H_

#include <cstdint>
#include <memory>
#include <utility>

#include "absl/container/btree_map.h"
#include "node/execution/table_info.h"
#include "node/storage/tables/retired_ids.h"

namespace ringleader {

class AppliedTables {
 public:
  using Live = absl::btree_map<uint64_t, std::shared_ptr<const TableInfo>>;

  Live::const_iterator begin() const { return live_.begin(); }
  Live::const_iterator end() const { return live_.end(); }
  Live::const_iterator find(uint64_t id) const { return live_.find(id); }
  // Returns null unless the table is live.
  std::shared_ptr<const TableInfo> Get(uint64_t id) const {
    const auto found = find(id);
    return found == end() ? nullptr : found->second;
  }
  const RetiredIds& retired() const { return retired_; }

  // Returns true if applying `record` would change the table.
  bool IsNew(const TableRecord& record) const {
    if (retired_.Contains(record.id)) return false;
    const auto known = find(record.id);
    return known == end() || record.phase == TablePhase::kRetired ||
           record.schema_version > known->second->record.schema_version;
  }

  // Takes the definition of a live table, unless it is outdated.
  void Define(const std::shared_ptr<const TableInfo>& table) {
    if (IsNew(table->record)) live_[table->record.id] = table;
  }
  void Retire(uint64_t first, uint64_t last) {
    live_.erase(live_.lower_bound(first), live_.upper_bound(last));
    retired_.Add(first, last);
  }

 private:
  Live live_;
  RetiredIds retired_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_APPLIED_TABLES_H_
