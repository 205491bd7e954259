#include "gateway/dynamodb/operations/table_encryption.h"

#include <string>
#include <utility>

#include "gateway/dynamodb/errors.h"
#include "gateway/dynamodb/operations/table_settings.h"
#include "model/encryption_query.h"

namespace ringleader::dynamodb {

// If the state is not known the request proceeds, and SSEDescription shows the state later.
absl::Status IfEncryptionIsAvailable(const CallPtr& call, const Field& specification,
                                     std::function<absl::Status()> proceed) {
  if (!specification["Enabled"].flag) return proceed();
  call->backend.DescribeTable(
      std::string(model::kEncryptionQuery),
      [call, run = std::move(proceed)](const absl::StatusOr<meta::TableResponse>& response) {
        if (response.ok() && response->encryption() == meta::ENCRYPTION_NONE) {
          return call->reply(ValidationError(
              "SSESpecification asks for encryption at rest, and this cluster does not encrypt. "
              "Start its processes with --master-keys, or set Enabled to false"));
        }
        if (const absl::Status started = run(); !started.ok()) call->reply(started);
      });
  return absl::OkStatus();
}

// DynamoDB encrypts a table that has Enabled=false with its own key, and omits the description.
void WriteEncryption(meta::Encryption encryption, const v1::TableSettings& settings,
                     JsonWriter& json) {
  if (settings.encryption_key() == kServiceOwnedKey) return;
  if (encryption != meta::ENCRYPTION_NONE) {
    json.Object("SSEDescription")
        .Text("Status", encryption == meta::ENCRYPTION_ALL ? "ENABLED" : "UPDATING")
        .Text("SSEType", "AES256")
        .End();
  } else if (!settings.encryption_key().empty()) {
    json.Object("SSEDescription").Text("Status", "DISABLED").End();
  }
}

}  // namespace ringleader::dynamodb
