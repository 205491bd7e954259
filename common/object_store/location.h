// Opens the object store that an operator has named.
#ifndef RINGLEADER_COMMON_OBJECT_STORE_LOCATION_H_
#define RINGLEADER_COMMON_OBJECT_STORE_LOCATION_H_

#include <memory>
#include <string>

#include "common/object_store/object_store.h"

namespace ringleader {

// `location` is a directory. Returns null if it is empty, and INVALID_ARGUMENT if it is malformed.
// Does not reach the store.
absl::StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const std::string& location);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_OBJECT_STORE_LOCATION_H_
