// OpenTables bounds the descriptors and the memory of the open table files of a node's databases.
//
// It keeps the descriptors that were used last, and a read opens its file again if need be. LevelDB
// keeps the index and the filter of an open table in memory. It limits only their number, which is
// fixed when a database opens. Thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_OPEN_TABLES_H_
#define RINGLEADER_NODE_STORAGE_OPEN_TABLES_H_

#include <leveldb/cache.h>
#include <leveldb/env.h>

#include <cstdint>
#include <memory>
#include <string>

#include "common/env/file_system.h"

namespace ringleader {

class DiskReads;

class OpenTables {
 public:
  OpenTables(uint64_t bytes_max, uint64_t descriptors_max);

  // Returns how many tables of `table_bytes` fit into the memory of one of `databases`.
  int TablesMax(size_t databases, uint64_t table_bytes) const;
  // Returns a file that reads through `disk`, unless that is null. It must not outlive this.
  absl::StatusOr<std::unique_ptr<leveldb::RandomAccessFile>> Open(FileSystem& files,
                                                                  const std::string& path,
                                                                  DiskReads* disk);
  size_t descriptors() const;

 private:
  const uint64_t bytes_max_;
  const std::unique_ptr<leveldb::Cache> descriptors_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_OPEN_TABLES_H_
