// Writes a stream record as the JSON that the DynamoDB Streams API and Lambda's events hold.
// Thread-safe.
#ifndef RINGLEADER_DYNAMODB_STREAM_JSON_H_
#define RINGLEADER_DYNAMODB_STREAM_JSON_H_

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "model/json/writer.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::dynamodb {

// The facts that all records of one shard share.
struct RecordOrigin {
  uint64_t stream = 0;
  uint64_t shard = 0;
  std::string view;  // such as NEW_IMAGE
  std::string region;
  std::string lambda_source_arn = {};  // the stream's ARN selects Lambda's form of the record
};

// Returns 1 and 20 decimal digits, because SDKs need 21 and some drop leading zeros.
inline std::string SequenceNumberText(uint64_t sequence) {
  return absl::StrCat("1", absl::Dec(sequence, absl::kZeroPad20));
}

// Appends one object. Returns an error if an item of the record cannot be decoded.
absl::Status AppendRecordJson(const RecordOrigin& origin, const data::v1::ChangeRecord& record,
                              std::string& json);

// Writes the members eventID and eventName.
void WriteEventName(const RecordOrigin& origin, const data::v1::ChangeRecord& record,
                    model::JsonWriter& json);

// Decodes the record's key and images, and passes each to `visit` with the name of its member.
// Returns the record's SizeBytes.
absl::StatusOr<int64_t> VisitImages(const data::v1::ChangeRecord& record,
                                    absl::FunctionRef<void(const char*, model::Item&)> visit);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_STREAM_JSON_H_
