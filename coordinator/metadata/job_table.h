// JobTable is the part of the replicated metadata that holds the job runner's records. It stores
// them without interpreting them, and changes them by compare-and-set.
//
// The result of a change depends only on the state and the change. Not thread-safe: a value.
#ifndef RINGLEADER_COORDINATOR_METADATA_JOB_TABLE_H_
#define RINGLEADER_COORDINATOR_METADATA_JOB_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "coordinator/metadata/command_outcome.h"
#include "ringleader/coordinator/v1/metadata.pb.h"

namespace ringleader::coordinator {

inline constexpr size_t kJobRecordsBytesMax = size_t{16} << 20;

class JobTable {
 public:
  JobTable() = default;
  explicit JobTable(const v1::MetadataImage& image);

  // Returns ERROR_CONFLICT if a record has another revision than the change expects, and
  // ERROR_INVALID if new records would exceed the limit.
  CommandOutcome Check(const v1::ChangeJobs& change) const;
  // Applies the records of a change that Check has accepted. They get a new revision.
  void Apply(const v1::ChangeJobs& change);

  const std::map<std::string, v1::JobRecord>& records() const { return records_; }
  void AddToImage(v1::MetadataImage& image) const;

 private:
  std::map<std::string, v1::JobRecord> records_;
  uint64_t revision_ = 0;
  size_t bytes_ = 0;
};

// Returns the command that makes the other change of `change`, if it has one. A deletion goes by
// name, so the caller must check the table's id.
std::optional<v1::Command> OtherCommandOf(const v1::ChangeJobs& change, int64_t time_ms);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_JOB_TABLE_H_
