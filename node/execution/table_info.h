// A table as a partition serves it: the record that is stored, and the schema read from it.
#ifndef RINGLEADER_NODE_EXECUTION_TABLE_INFO_H_
#define RINGLEADER_NODE_EXECUTION_TABLE_INFO_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "model/table_schema.h"
#include "node/storage/records.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader {

// What a partition knows of a global table's replication.
struct ReplicationInfo {
  uint64_t id = 0;  // of the stamps and the change log; 0: the table is not global
  std::string region = {};
  bool takes_writes = true;
  int64_t complete_through_us = 0;
};

struct TableInfo {
  TableRecord record;
  model::TableSchema schema;
  bool is_restoring = false;  // only the restore itself may use it
  ReplicationInfo replication = {};
};

// Returns the ids under which a table has keys: its own, and those of its indexes and its stamps.
std::vector<uint64_t> KeyIdsOf(const TableInfo& table);

// INVALID_ARGUMENT: not a table that can be served. A retired table needs no more than its id.
absl::StatusOr<TableInfo> MakeTableInfo(TableRecord record);
// The record that a log entry carries for what the coordinators say of a table: DELETING retires.
absl::StatusOr<TableRecord> MakeTableRecord(const coordinator::v1::Table& table);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_EXECUTION_TABLE_INFO_H_
