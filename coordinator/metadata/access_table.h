// AccessTable is the part of the replicated metadata that holds the access records. It stores them
// without interpreting them: access/iam/ plans each change under the version that it names.
//
// The result of a change depends only on the state and the change. Not thread-safe: a value.
#ifndef RINGLEADER_COORDINATOR_METADATA_ACCESS_TABLE_H_
#define RINGLEADER_COORDINATOR_METADATA_ACCESS_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "coordinator/metadata/command_outcome.h"
#include "ringleader/access/v1/records.pb.h"

namespace ringleader::coordinator {

inline constexpr size_t kAccessRecordsBytesMax = 4 << 20;

class AccessTable {
 public:
  AccessTable() = default;
  explicit AccessTable(const access::v1::RecordSet& image);

  // Returns ERROR_CONFLICT if the version has moved, and ERROR_INVALID if the records would exceed
  // their limit.
  CommandOutcome Apply(const access::v1::Change& change);

  uint64_t version() const { return version_; }
  access::v1::RecordSet Image() const;

 private:
  size_t BytesOf(const std::string& id) const;

  uint64_t version_ = 0;
  std::map<std::string, access::v1::Record> records_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_ACCESS_TABLE_H_
