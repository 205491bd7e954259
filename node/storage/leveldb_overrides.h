// Access to a part of LevelDB for which it has no option (leveldb_overrides.cc).
#ifndef RINGLEADER_NODE_STORAGE_LEVELDB_OVERRIDES_H_
#define RINGLEADER_NODE_STORAGE_LEVELDB_OVERRIDES_H_

#include <leveldb/cache.h>
#include <leveldb/db.h>

#include <memory>
#include <string>

#include "node/storage/versions/version_skipper.h"

namespace ringleader {

// Opens a database as leveldb::DB::Open does, but with `table_cache` for its open tables, unless
// that is null. `options` must have an info_log.
leveldb::Status OpenWithTableCache(const leveldb::Options& options, const std::string& directory,
                                   std::unique_ptr<leveldb::Cache> table_cache,
                                   leveldb::DB** database);

struct DatabaseIterator {
  std::unique_ptr<leveldb::Iterator> live;
  VersionSkipper* versions = nullptr;  // belongs to `live`; null with the shared LevelDB
};

// Returns an iterator that verifies checksums.
DatabaseIterator OpenIterator(leveldb::DB& database, bool fill_cache);

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_LEVELDB_OVERRIDES_H_
