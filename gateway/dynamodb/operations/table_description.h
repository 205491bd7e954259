// Writes DynamoDB's TableDescription. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_DESCRIPTION_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_DESCRIPTION_H_

#include <string>

#include "absl/status/statusor.h"
#include "dynamodb/json_writer.h"
#include "gateway/dynamodb/backend.h"
#include "gateway/dynamodb/operations/operations.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::dynamodb {

// Returns a response body whose one member, `member`, describes the table of `response`. Returns
// the error of `response` if it has one.
absl::StatusOr<std::string> TableBody(absl::string_view member, const Call& call,
                                      const absl::StatusOr<meta::TableResponse>& response);

// Returns a version 4 UUID that depends only on the table's id and creation time.
std::string TableUuid(const meta::Table& table);

// Writes the members IndexName, KeySchema and Projection.
void WriteIndexDefinition(const meta::Index& index, JsonWriter& json);

// Writes the member AttributeDefinitions.
void WriteAttributeDefinitions(const meta::TableSchema& schema, JsonWriter& json);

// Writes ProvisionedThroughput and OnDemandThroughput as a request has them, if they are set.
void WriteCapacity(const v1::Throughput& throughput, JsonWriter& json);

// Writes the lists of indexes as CreateTable has them.
void WriteIndexDefinitions(const meta::TableSchema& schema, const v1::TableSettings& settings,
                           JsonWriter& json);

// Writes the member KeySchema. `sort_key` has no name if there is none.
void WriteKeySchema(const meta::KeyAttribute& partition_key, const meta::KeyAttribute& sort_key,
                    JsonWriter& json);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_DESCRIPTION_H_
