// ObjectStore is a place outside the cluster that holds named, immutable objects: a directory or a
// bucket. Names consist of parts that are separated by '/'.
//
// All methods block, and an object is read and written as a whole. Errors name the object. Only
// NOT_FOUND is final; any other error may be temporary. Thread-safe.
#ifndef RINGLEADER_COMMON_OBJECT_STORE_OBJECT_STORE_H_
#define RINGLEADER_COMMON_OBJECT_STORE_OBJECT_STORE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "common/env/file_system.h"

namespace ringleader {

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Creates or replaces the object. It is durable when this returns OK, and no reader sees a part.
  virtual absl::Status Put(const std::string& name, absl::string_view content) = 0;
  // Returns OUT_OF_RANGE if the object is larger than `bytes_max`.
  virtual absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) = 0;
  // Returns the sorted, distinct parts that follow `folder` + '/' in the names of objects. An empty
  // `folder` lists the first parts.
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& folder) = 0;
  // Succeeds if the object does not exist.
  virtual absl::Status Delete(const std::string& name) = 0;
};

// Returns a store that keeps each object as a file below `directory`, which is created when it is
// first written. `file_system` must outlive it.
std::unique_ptr<ObjectStore> NewDirectoryStore(FileSystem& file_system, std::string directory);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_OBJECT_STORE_OBJECT_STORE_H_
