// Lambda's event for DynamoDB streams, and a handler's answer to it. Thread-safe.
#ifndef RINGLEADER_JOBS_TRIGGERS_EVENT_H_
#define RINGLEADER_JOBS_TRIGGERS_EVENT_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "jobs/triggers/target.h"
#include "ringleader/access/v1/access.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::triggers {

using ChangeRecords = google::protobuf::RepeatedPtrField<data::v1::ChangeRecord>;

// Returns the stream as authorization describes it.
access::v1::Catalog::Stream CatalogStream(const v1::Stream& stream);

// Event ids and sequence numbers equal those of the Streams API.
absl::StatusOr<std::string> LambdaEvent(const v1::Stream& stream, uint64_t shard,
                                        const ChangeRecords& records);

// Reads a partial batch response. Returns how many of the batch's `sequences` precede the first
// failure. As in Lambda, a malformed response fails the whole batch.
size_t SucceededRecords(const std::string& answer, const std::vector<uint64_t>& sequences);

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_EVENT_H_
