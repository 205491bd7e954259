#include "coordinator/auth/table_visibility.h"

#include <algorithm>

#include "coordinator/metadata/backup_methods.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::coordinator {
namespace {

void HideUnreadableSettings(const access::Caller& caller, int64_t now_s, v1::Table& table) {
  table.clear_restore();  // it repeats the settings, and only servers read it
  dynamodb::v1::TableSettings settings;
  if (!settings.ParseFromString(table.settings())) return table.clear_settings();
  const size_t bytes = settings.ByteSizeLong();
  const auto hides = [&](absl::string_view action, uint64_t stream_id) {
    const auto* const stream = caller.snapshot()->catalog->FindStream(stream_id);
    if (stream_id != 0 && stream == nullptr) return true;
    const policy::Resource resource =
        stream_id == 0 ? access::TableResource(table.name()) : access::StreamResource(*stream);
    return caller.Evaluate(action, resource, {}, now_s) != policy::Effect::kAllow;
  };
  const auto erase_hidden = [&hides](absl::string_view action, auto& all) {
    const auto is_hidden = [&](const auto& each) { return hides(action, each.stream_id()); };
    all.erase(std::remove_if(all.begin(), all.end(), is_hidden), all.end());
  };
  const int tags = settings.tags_size();
  const int policies = settings.policies_size();
  if (hides("dynamodb:ListTagsOfResource", 0)) settings.clear_tags();
  erase_hidden("dynamodb:ListTagsOfResource", *settings.mutable_stream_tags());
  erase_hidden("dynamodb:GetResourcePolicy", *settings.mutable_policies());
  if (settings.ByteSizeLong() == bytes) return;
  // `ringctl copy` would take empty settings for missing ones, and replace them.
  settings.mutable_throughput();
  // A policy without a text names the missing action, so that a copy drops no denial unnoticed.
  if (settings.policies_size() < policies)
    settings.add_policies()->set_revision("dynamodb:GetResourcePolicy");
  if (settings.tags_size() < tags)
    settings.add_policies()->set_revision("dynamodb:ListTagsOfResource");
  table.set_settings(settings.SerializeAsString());
}

}  // namespace

std::string WithoutTableSettings(std::string update) {
  v1::MapUpdate map;
  if (!map.ParseFromString(update) || map.tables().empty()) return update;
  for (v1::Table& table : *map.mutable_tables()) {
    table.clear_settings();
    table.clear_restore();
  }
  return map.SerializeAsString();
}

std::string WithReadableSettings(const access::Caller& caller, int64_t now_s,
                                 absl::string_view method, std::string response) {
  if (caller.is_root()) return response;
  const auto hide = [&](auto& holder) {
    if (holder.has_table()) HideUnreadableSettings(caller, now_s, *holder.mutable_table());
  };
  if (IsBackupMethod(method)) {
    v1::BackupResponse parsed;
    if (!parsed.ParseFromString(response)) return response;
    hide(parsed);
    for (v1::Backup& backup : *parsed.mutable_backups()) hide(backup);
    for (v1::Transfer& transfer : *parsed.mutable_transfers()) hide(transfer);
    return parsed.SerializeAsString();
  }
  const bool returns_table = method == "CreateTable" || method == "DescribeTable" ||
                             method == "UpdateTable" || method == "DeleteTable";
  v1::TableResponse parsed;
  if (!returns_table || !parsed.ParseFromString(response)) return response;
  hide(parsed);
  return parsed.SerializeAsString();
}

}  // namespace ringleader::coordinator
