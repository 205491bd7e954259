// EventFilter selects stream records by Lambda's filter patterns (docs/triggers.md). Immutable and
// thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_EVENT_FILTER_H_
#define RINGLEADER_JOBS_TRIGGERS_EVENT_FILTER_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "dynamodb/stream_json.h"
#include "model/item.h"

namespace ringleader::triggers {

class EventFilter {
 public:
  // Returns INVALID_ARGUMENT, which names the malformed or unsupported part of a pattern.
  static absl::StatusOr<EventFilter> Parse(
      const google::protobuf::RepeatedPtrField<std::string>& patterns);

  // Returns true if a pattern matches the record, or if there is no pattern.
  absl::StatusOr<bool> Matches(const dynamodb::RecordOrigin& origin,
                               const data::v1::ChangeRecord& record) const;

 private:
  std::vector<model::Item> patterns_;
};

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_EVENT_FILTER_H_
