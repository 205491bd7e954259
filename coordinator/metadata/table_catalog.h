// The table catalog: the part of the replicated metadata that describes tables and their indexes.
//
// A table is CREATING until every partition has applied it, then ACTIVE, and DELETING until every
// partition has retired it. A change of indexes, expiry or streams raises its schema version and
// sets `updating`. Further changes are accepted meanwhile, so a partition may skip a version.
//
// Invariants
//   1. Tables, indexes and streams take their ids from one counter, and no id is reused.
//   2. A deleted index stays in its table, as DELETING, until every partition has applied a schema
//      version that shows it so. A partition that skips versions therefore still retires it.
//   3. No table has a field that a build of the cluster's version does not know.
//
// The result of a command depends only on the state and the command. Not thread-safe: a value.
#ifndef RINGLEADER_COORDINATOR_METADATA_TABLE_CATALOG_H_
#define RINGLEADER_COORDINATOR_METADATA_TABLE_CATALOG_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "coordinator/metadata/command_outcome.h"
#include "coordinator/metadata/table_receipts.h"
#include "coordinator/metadata/table_streams.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/coordinator/v1/metadata.pb.h"

namespace ringleader::coordinator {

inline constexpr size_t kTablesMax = 2500;
// All definitions together. A checkpoint and a complete map may each have 64 MiB.
inline constexpr size_t kCatalogBytesMax = size_t{32} << 20;
// Deletions that watchers receive one by one. A watcher that is further behind gets the whole map.
inline constexpr size_t kDeletedTablesMax = 1000;

class TableCatalog {
 public:
  // Returns an error if `command` uses a feature that `cluster_version` lacks.
  static CommandOutcome CheckVersion(const v1::Command& command, uint32_t cluster_version);

  // Each command raises `map_version` if it changes the catalog, and changes nothing if it fails.
  // The outcome's id is the table's.
  CommandOutcome CreateOrDelete(const v1::Command& command, uint64_t& map_version);
  CommandOutcome FinishCreation(const v1::EndTableStep& command, uint64_t& map_version);
  CommandOutcome Update(const v1::UpdateTableRequest& command, int64_t time_ms,
                        uint64_t& map_version, uint32_t cluster_version);
  CommandOutcome FinishUpdate(const v1::FinishTableUpdate& command, uint64_t& map_version);
  CommandOutcome FinishDeletion(const v1::EndTableStep& command, uint64_t& map_version,
                                uint32_t cluster_version);
  // Sends the definitions of all active tables to the partitions again.
  void Republish(uint64_t& map_version);
  void SkipIds(uint64_t count) { last_id_ += count; }
  uint64_t last_id() const { return last_id_; }

  const std::map<uint64_t, v1::TableRecord>& tables() const { return tables_; }
  CommandOutcome DiscardStream(uint64_t stream) { return streams_.Discard(stream); }
  void EndDisabledShards(int64_t through_ms) { streams_.EndDisabledShards(through_ms); }
  // Marks the streams of the tables whose definitions have reached every partition.
  void EstablishStreams();
  const StreamList& streams() const { return streams_; }
  const TableReceipts& receipts() const { return receipts_; }
  // Returns null if no table has this name.
  const v1::TableRecord* Find(absl::string_view name) const;

  // Returns whether all deletions after `map_version` are still listed.
  bool KnowsChangesSince(uint64_t map_version) const { return map_version >= deleted_before_; }
  // Adds the tables that changed or were deleted after `map_version`; all tables if it is 0.
  void AddChangesSince(uint64_t map_version, v1::MapUpdate& update) const;

  void AddToImage(v1::MetadataImage& image) const;
  static absl::StatusOr<TableCatalog> FromImage(const v1::MetadataImage& image);

 private:
  CommandOutcome Create(const v1::AddTable& command, uint64_t& map_version);
  CommandOutcome Delete(const std::string& name, int64_t time_ms, uint64_t& map_version);
  // Returns an error if the catalog would be too large with `table` added or replaced.
  CommandOutcome CheckSpaceFor(const v1::Table& table) const;
  // Gives an id to each index that has none.
  void NumberIndexes(v1::Table& table);
  // Gives an id and a creation time to the stream and the archive if they are newly enabled.
  void NumberStreams(v1::Table& table, int64_t time_ms);

  uint64_t last_id_ = 0;
  std::map<uint64_t, v1::TableRecord> tables_;
  StreamList streams_;
  TableReceipts receipts_;
  std::map<std::string, uint64_t> ids_by_name_;
  std::map<uint64_t, uint64_t> deleted_;  // table ids by the map version that deleted them
  uint64_t deleted_before_ = 0;           // deletions up to this map version are not listed
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_TABLE_CATALOG_H_
