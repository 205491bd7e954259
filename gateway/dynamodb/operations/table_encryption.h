// SSESpecification and SSEDescription. Encryption at rest belongs to the cluster, so a table can
// neither turn it on nor off. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_ENCRYPTION_H_
#define RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_ENCRYPTION_H_

#include <functional>

#include "dynamodb/json_writer.h"
#include "gateway/dynamodb/operations/operations.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::dynamodb {

// Runs `proceed`, unless `specification` asks for encryption and the cluster has none. An error of
// `proceed` is returned or becomes the reply.
absl::Status IfEncryptionIsAvailable(const CallPtr& call, const Field& specification,
                                     std::function<absl::Status()> proceed);

// Writes SSEDescription, unless the table has none. `encryption` is the state of the cluster.
void WriteEncryption(const Call& call, meta::Encryption encryption,
                     const v1::TableSettings& settings, JsonWriter& json);

// Writes the SSESpecification that the table was given, if any.
void WriteEncryptionSpecification(const v1::TableSettings& settings, JsonWriter& json);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_OPERATIONS_TABLE_ENCRYPTION_H_
