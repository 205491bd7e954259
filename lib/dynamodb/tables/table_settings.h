// Reads the parameters that only the DynamoDB API has into TableSettings (settings.proto).
// Thread-safe. Every error is a ValidationException.
#ifndef RINGLEADER_DYNAMODB_TABLES_TABLE_SETTINGS_H_
#define RINGLEADER_DYNAMODB_TABLES_TABLE_SETTINGS_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "dynamodb/request/shape.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::dynamodb {

using StoredTags = google::protobuf::RepeatedPtrField<v1::Tag>;

inline constexpr int64_t kDayMs = int64_t{24} * 60 * 60 * 1000;
// TableSettings.encryption_key of a table whose SSESpecification has Enabled=false.
inline constexpr absl::string_view kServiceOwnedKey = "-";

// Returns DATA_LOSS if the table's settings cannot be parsed.
absl::StatusOr<v1::TableSettings> SettingsOf(const coordinator::v1::Table& table);

// Applies ProvisionedThroughput, OnDemandThroughput and WarmThroughput of `given`, which is a
// request or one of its global indexes. `is_provisioned` is the billing mode that the table will
// have.
absl::Status ApplyThroughput(const Field& given, bool is_provisioned, int64_t now_ms,
                             v1::Throughput& throughput);

// Changes the billing mode, and forgets the units that belong to the previous one.
void SwitchBillingMode(bool is_provisioned, int64_t created_ms, int64_t now_ms,
                       v1::TableSettings& settings);

// Applies an SSESpecification, if `specification` is present.
void ApplyEncryption(const Field& specification, v1::TableSettings& settings);

// Applies TableClass and SSESpecification.
absl::Status ApplyTableOptions(const Field& request, v1::TableSettings& settings);

// Adds the tags, or replaces the values of those that exist.
absl::Status ApplyTags(const Field& tags, StoredTags& stored);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_DYNAMODB_TABLES_TABLE_SETTINGS_H_
