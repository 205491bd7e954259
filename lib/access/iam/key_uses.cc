#include "access/iam/key_uses.h"

namespace ringleader::iam {
namespace {

constexpr int kReportedUsesMax = 1000;

// Returns the key's record if it exists and does not cover a use at that time.
const access::v1::Record* KeyToUpdate(const access::Records& records, const std::string& id,
                                      int64_t time_s) {
  const access::v1::Record* key = records.FindById(access::v1::KIND_ACCESS_KEY, id);
  return key != nullptr && time_s >= key->last_used_s() + kKeyUsePeriodS ? key : nullptr;
}

}  // namespace

void KeyUses::Note(const access::Snapshot& snapshot, const access::v1::Identity& identity,
                   absl::string_view service, int64_t now_s) {
  if (!identity.temporary_key_id().empty()) return;
  const access::v1::Record* key = KeyToUpdate(*snapshot.records, identity.key_id(), now_s);
  if (key == nullptr || key->inactive()) return;
  MutexLock lock(mutex_);
  access::v1::KeyUse& use = unsaved_[key->id()];
  use.set_key_id(key->id());
  use.set_time_s(now_s);
  use.set_service(std::string(service));
}

KeyUseList KeyUses::Unsaved(const access::Records& records) {
  MutexLock lock(mutex_);
  std::erase_if(unsaved_, [&](const auto& each) {
    return KeyToUpdate(records, each.first, each.second.time_s()) == nullptr;
  });
  KeyUseList uses;
  for (auto each = unsaved_.begin(); each != unsaved_.end() && uses.size() < kReportedUsesMax;
       ++each) {
    *uses.Add() = each->second;
  }
  return uses;
}

access::v1::Change SaveKeyUses(const access::Records& records, const KeyUseList& uses) {
  access::v1::Change change;
  change.set_expected_version(records.version());
  for (const access::v1::KeyUse& use : uses) {
    const access::v1::Record* key = KeyToUpdate(records, use.key_id(), use.time_s());
    if (key == nullptr) continue;
    access::v1::Record& changed = *change.add_put() = *key;
    changed.set_last_used_s(use.time_s());
    changed.set_last_service(use.service());
  }
  return change;
}

}  // namespace ringleader::iam
