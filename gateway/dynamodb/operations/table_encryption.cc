#include "gateway/dynamodb/operations/table_encryption.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/table_settings.h"
#include "model/encryption_query.h"

namespace ringleader::dynamodb {
namespace {

// A request names a key by its id, its alias, or the ARN of either.
std::string KmsKeyArn(const std::string& key, absl::string_view region) {
  if (key.starts_with("arn:")) return key;
  return absl::StrCat("arn:aws:kms:", region, ":", kAccount,
                      key.starts_with("alias/") ? ":" : ":key/", key);
}

}  // namespace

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
void WriteEncryption(const Call& call, meta::Encryption encryption,
                     const v1::TableSettings& settings, JsonWriter& json) {
  const std::string& key = settings.encryption_key();
  if (key == kServiceOwnedKey) return;
  if (encryption == meta::ENCRYPTION_NONE) {
    if (!key.empty()) json.Object("SSEDescription").Text("Status", "DISABLED").End();
    return;
  }
  if (key.empty() && call.backend.local().has_temporary_key) return;
  json.Object("SSEDescription")
      .Text("Status", encryption == meta::ENCRYPTION_ALL ? "ENABLED" : "UPDATING")
      .Text("SSEType", key.empty() ? "AES256" : "KMS");
  if (!key.empty()) json.Text("KMSMasterKeyArn", KmsKeyArn(key, call.region));
  json.End();
}

void WriteEncryptionSpecification(const v1::TableSettings& settings, JsonWriter& json) {
  const std::string& key = settings.encryption_key();
  if (key.empty()) return;
  json.Object("SSESpecification").Boolean("Enabled", key != kServiceOwnedKey);
  if (key != kServiceOwnedKey) json.Text("SSEType", "KMS").Text("KMSMasterKeyId", key);
  json.End();
}

}  // namespace ringleader::dynamodb
