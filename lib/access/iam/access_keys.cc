// The actions on permanent access keys.
#include "access/iam/handlers.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

constexpr size_t kKeysPerUserMax = 2;

void DescribeKey(const Record& user, const Record& key, Element& description) {
  AddText(description, "UserName", user.name());
  AddText(description, "AccessKeyId", key.id());
  AddText(description, "Status", key.inactive() ? "Inactive" : "Active");
  AddTime(description, "CreateDate", key.created_s());
}

// The caller was authorized for the user, so the key must be that user's.
absl::StatusOr<const Record*> KeyOfTarget(const ActionCall& call) {
  const Record* key = call.records.FindById(v1::KIND_ACCESS_KEY, call["AccessKeyId"]);
  if (key != nullptr && key->user() == call.target->id()) return key;
  return Error(Code::kNoSuchEntity, "The user ", call.target->name(), " has no such access key.");
}

}  // namespace

absl::Status CreateAccessKey(ActionCall& call) {
  if (call.OwnedBy(v1::KIND_ACCESS_KEY, *call.target).size() >= kKeysPerUserMax) {
    return Error(Code::kLimitExceeded,
                 "Cannot exceed quota for AccessKeysPerUser: ", kKeysPerUserMax);
  }
  const std::string secret = RandomSecretKey();
  Record& key = call.Put(call.NewRecord(v1::KIND_ACCESS_KEY));
  key.set_user(call.target->id());
  key.set_sealed_secret(call.secrets.keys.Seal(key.id(), secret));
  Element& description = AddStructure(call.result, "AccessKey");
  DescribeKey(*call.target, key, description);
  AddText(description, "SecretAccessKey", secret);
  call.audited_result = {{"accessKeyId", key.id()}};
  return absl::OkStatus();
}

absl::Status ListAccessKeys(ActionCall& call) {
  Element& list = AddList(call.result, "AccessKeyMetadata");
  for (const Record* key : call.OwnedBy(v1::KIND_ACCESS_KEY, *call.target)) {
    DescribeKey(*call.target, *key, AddStructure(list));
  }
  return absl::OkStatus();
}

absl::Status UpdateAccessKey(ActionCall& call) {
  ASSIGN_OR_RETURN(const Record* key, KeyOfTarget(call));
  call.Put(*key).set_inactive(call["Status"] == "Inactive");
  return absl::OkStatus();
}

absl::Status DeleteAccessKey(ActionCall& call) {
  ASSIGN_OR_RETURN(const Record* key, KeyOfTarget(call));
  call.change.add_remove(key->id());
  return absl::OkStatus();
}

absl::Status GetAccessKeyLastUsed(ActionCall& call) {
  ASSIGN_OR_RETURN(const Record* key, KeyOfTarget(call));
  const bool was_used = key->last_used_s() != 0;
  AddText(call.result, "UserName", call.target->name());
  Element& use = AddStructure(call.result, "AccessKeyLastUsed");
  if (was_used) AddTime(use, "LastUsedDate", key->last_used_s());
  AddText(use, "ServiceName", was_used ? key->last_service() : "N/A");
  AddText(use, "Region", was_used ? call.caller->snapshot()->region : "N/A");
  return absl::OkStatus();
}

absl::Status ReencryptSecrets(ActionCall& call) {
  const crypto::KeyList& keys = call.secrets.keys;
  v1::Change change = call.change;
  for (const Record& record : call.records.stored()) {
    if (record.sealed_secret().empty() ||
        crypto::KeyList::NumberOf(record.sealed_secret()) == keys.newest_number()) {
      continue;
    }
    ASSIGN_OR_RETURN(const std::string secret, call.secrets.OpenSecret(record));
    (*change.add_put() = record).set_sealed_secret(keys.Seal(record.id(), secret));
  }
  AddLiteral(call.result, "KeyNumber", keys.newest_number());
  AddLiteral(call.result, "Reencrypted", change.put_size());
  call.change = std::move(change);
  return absl::OkStatus();
}

}  // namespace ringleader::iam
