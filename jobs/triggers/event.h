// Lambda's event for DynamoDB streams, and a handler's answer to it. Thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_EVENT_H_
#define RINGLEADER_JOBS_TRIGGERS_EVENT_H_

#include <string>

#include "absl/status/statusor.h"
#include "dynamodb/stream_json.h"
#include "jobs/triggers/target.h"
#include "ringleader/access/v1/access.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::triggers {

using ChangeRecords = google::protobuf::RepeatedPtrField<data::v1::ChangeRecord>;

// Returns the stream as authorization describes it.
access::v1::Catalog::Stream CatalogStream(const v1::Stream& stream);

// Returns the origin of the stream's records in Lambda's events, without a shard. `region` is
// empty in a cluster that has none.
dynamodb::RecordOrigin LambdaOrigin(const v1::Stream& stream, std::string region = "");

struct LambdaEvent {
  std::string json;
  int records = 0;
};

// Returns the event for as many of the records as fit in a request of Lambda, and at least one.
absl::StatusOr<LambdaEvent> WriteEvent(const dynamodb::RecordOrigin& origin,
                                       const ChangeRecords& records);

// Reads a partial batch response. Returns how many records of the batch precede the first failure.
// As in Lambda, a malformed response fails the whole batch.
int SucceededRecords(const std::string& answer, const ChangeRecords& batch);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_EVENT_H_
