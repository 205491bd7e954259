// Converts between the public table types and the Cluster service's messages. Pure.
#ifndef RINGLEADER_CLIENT_CALLS_TABLE_MESSAGES_H_
#define RINGLEADER_CLIENT_CALLS_TABLE_MESSAGES_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "ringleader/client.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::client {

// Both fail with kValidation if a key attribute has a type that the wire cannot express. The
// coordinator checks all other rules.
absl::StatusOr<coordinator::v1::CreateTableRequest> CreateTableRequestOf(
    absl::string_view name, const KeySchema& key, const TableOptions& options);
absl::StatusOr<coordinator::v1::UpdateTableRequest> UpdateTableRequestOf(absl::string_view name,
                                                                         const TableUpdate& update);

TableDescription DescriptionOf(
    const coordinator::v1::Table& table,
    const google::protobuf::RepeatedPtrField<coordinator::v1::Statistics>& statistics = {});

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CALLS_TABLE_MESSAGES_H_
