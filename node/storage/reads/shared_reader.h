// SharedReader reads a store's database from other threads than its applier. Each read sees at
// least what was applied before it began. Thread-safe; once closed, it may outlive the store.
#ifndef RINGLEADER_NODE_STORAGE_READS_SHARED_READER_H_
#define RINGLEADER_NODE_STORAGE_READS_SHARED_READER_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/base/mutex.h"
#include "model/codec/key_codec.h"
#include "node/storage/reads/footprint.h"

namespace ringleader {

class Database;

// Errors: CANCELLED, the store is closed. Any other except NOT_FOUND means damage.
class SharedReader {
 public:
  using Visit = absl::FunctionRef<absl::Status(absl::string_view key, absl::string_view value)>;

  explicit SharedReader(Database& database) : database_(&database) {}

  // Waits for the reads under way, and makes all later ones fail.
  void Close();

  absl::StatusOr<std::string> Get(absl::string_view key, bool fill_cache = true);
  // Visits the first records of `keys`, about `bytes_max` of them, and removes them from the range.
  absl::Status VisitSome(model::KeyRange& keys, size_t bytes_max, Visit visit);
  // Reads a page into the caches, up to its first error. Returns its bytes.
  uint64_t LoadPage(const Footprint& footprint);

  // Keeps the database open while `read` runs.
  absl::Status Use(absl::FunctionRef<absl::Status(Database&)> read);

 private:
  Mutex mutex_;
  Condition idle_;
  Database* database_ ABSL_GUARDED_BY(mutex_);  // null: closed
  int users_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_READS_SHARED_READER_H_
