// A small file that holds a list of numbers and is replaced as a whole. Format 1 may not change:
// the byte 1, varints, and the fixed32 CRC-32C of all that precedes it.
#ifndef RINGLEADER_REPLICATION_RUNTIME_NUMBER_FILE_H_
#define RINGLEADER_REPLICATION_RUNTIME_NUMBER_FILE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"

namespace ringleader::replication {

// The file is durable when this returns OK.
absl::Status SaveNumbers(FileSystem& file_system, const std::string& path,
                         const std::vector<uint64_t>& numbers);
// Returns an empty list if the file does not exist, and DATA_LOSS if it is damaged.
absl::StatusOr<std::vector<uint64_t>> LoadNumbers(FileSystem& file_system, const std::string& path);

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_RUNTIME_NUMBER_FILE_H_
