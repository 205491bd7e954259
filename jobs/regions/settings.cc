#include "jobs/regions/settings.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/probes/mutants.h"

namespace ringleader::regions {
namespace {

// The versions of deleted indexes are dropped when there are more than this many in all.
constexpr size_t kSettingVersionsMax = 128;
constexpr const char* kExpirySetting = "";

using SettingVersion = std::pair<uint64_t, uint64_t>;  // the counter and the member

SettingVersion DefinitionVersion(const v1::Replication& replication) {
  return {replication.definition_version(), replication.definition_member()};
}

// The decoded form of v1::SettingVersions. It always lists the expiry attribute.
struct Versions {
  SettingVersion others;
  std::map<std::string, SettingVersion> listed;

  explicit Versions(const v1::Replication& replication) : others(DefinitionVersion(replication)) {
    const auto read = [](const v1::SettingVersions::Version& version) {
      return SettingVersion(version.counter(), version.member());
    };
    const v1::SettingVersions& stored = replication.settings();
    if (read(stored.as_of()) == others) {
      others = read(stored.others());
      for (const auto& setting : stored.settings())
        listed[setting.index()] = read(setting.version());
    }
    listed.emplace(kExpirySetting, others);
  }

  SettingVersion Of(const std::string& name) const {
    const auto found = listed.find(name);
    return found == listed.end() ? others : found->second;
  }

  void Store(v1::Replication& replication) const {
    const auto write = [](const SettingVersion& from, v1::SettingVersions::Version* to) {
      to->set_counter(from.first);
      to->set_member(from.second);
    };
    replication.clear_settings();
    v1::SettingVersions& stored = *replication.mutable_settings();
    write(DefinitionVersion(replication), stored.mutable_as_of());
    write(others, stored.mutable_others());
    for (const auto& [name, version] : listed) {
      if (version == others) continue;
      v1::SettingVersions::Setting& setting = *stored.add_settings();
      setting.set_index(name);
      write(version, setting.mutable_version());
    }
  }
};

// Returns null if there is no such index.
const v1::Index* GlobalIndexNamed(const v1::TableSchema& schema, const std::string& name) {
  const auto found = std::ranges::find(schema.indexes(), name, &v1::Index::name);
  const bool exists = found != schema.indexes().end() && found->global() &&
                      found->state() != v1::INDEX_STATE_DELETING;
  return exists ? &*found : nullptr;
}

std::string IndexDefinition(const v1::Index* index) {
  if (index == nullptr) return "";
  v1::Index plain = *index;
  plain.clear_id();
  plain.clear_state();
  plain.clear_paced();
  return plain.SerializeAsString();
}

// Returns each setting for which a peer has a newer version, with the peer that has the newest.
std::map<std::string, const v1::TableSchema*> NewerSettings(const v1::TableSchema& own,
                                                            std::vector<const v1::TableSchema*> all,
                                                            bool by_setting) {
  all.insert(all.begin(), &own);
  std::vector<Versions> versions;
  std::set<std::string> names;
  for (const v1::TableSchema* const schema : all) {
    v1::Replication replication = schema->replication();
    if (!by_setting) replication.clear_settings();
    for (const auto& listed : versions.emplace_back(replication).listed) names.insert(listed.first);
    for (const v1::Index& index : schema->indexes()) names.insert(index.name());
  }
  std::map<std::string, const v1::TableSchema*> newer;
  for (const std::string& name : names) {
    const auto newest = std::ranges::max_element(
        versions, {}, [&name](const Versions& each) { return each.Of(name); });
    if (newest != versions.begin()) newer[name] = all[newest - versions.begin()];
  }
  return newer;
}

}  // namespace

void NoteSettingsChange(const v1::UpdateTableRequest& change, bool by_setting,
                        v1::TableSchema& schema) {
  v1::Replication& replication = *schema.mutable_replication();
  Versions versions(replication);
  replication.set_definition_version(replication.definition_version() + 1);
  replication.set_definition_member(replication.self());
  if (!by_setting) return;
  const SettingVersion version = DefinitionVersion(replication);
  if (change.has_expiry_attribute()) versions.listed[kExpirySetting] = version;
  for (const std::string& name : change.delete_indexes()) versions.listed[name] = version;
  for (const v1::Index& index : change.create_indexes()) versions.listed[index.name()] = version;
  if (versions.listed.size() > kSettingVersionsMax) {
    versions.listed = {{kExpirySetting, versions.Of(kExpirySetting)}};
    versions.others = version;
  }
  versions.Store(replication);
}

std::optional<v1::UpdateTableRequest> MergeSettings(
    const v1::TableSchema& own, const std::vector<const v1::TableSchema*>& peers) {
  const bool by_setting = !MUTANT("definitions-merge-whole");
  auto newer = NewerSettings(own, peers, by_setting);
  if (newer.empty()) return std::nullopt;
  // Expiry goes first, so that indexes which cannot be merged never hold it up.
  const bool sets_expiry = newer.contains(kExpirySetting);
  if (by_setting && sets_expiry) newer.erase(std::next(newer.begin()), newer.end());
  v1::UpdateTableRequest update;
  v1::Replication& replication = *update.mutable_replication() = own.replication();
  for (const auto& [name, source] : newer) {
    const v1::Index* const present = GlobalIndexNamed(own, name);
    const v1::Index* const wanted = GlobalIndexNamed(*source, name);
    if (IndexDefinition(present) == IndexDefinition(wanted)) continue;
    if (present != nullptr) update.add_delete_indexes(name);
    if (wanted != nullptr) *update.add_create_indexes() = *wanted;
  }
  // Indexes are deleted first, because a new one may need the name or another type of a key.
  if (!update.delete_indexes().empty()) {
    update.clear_create_indexes();
    return update;
  }
  if (sets_expiry) update.set_expiry_attribute(newer.at(kExpirySetting)->expiry_attribute());
  Versions merged(replication);
  for (const v1::Index& index : own.indexes()) merged.listed.emplace(index.name(), merged.others);
  for (const auto& [name, source] : newer)
    merged.listed[name] = Versions(source->replication()).Of(name);
  SettingVersion highest = DefinitionVersion(replication);
  for (const v1::TableSchema* const peer : peers) {
    highest = std::max(highest, DefinitionVersion(peer->replication()));
    if (!sets_expiry) merged.others = std::max(merged.others, Versions(peer->replication()).others);
  }
  // A merged definition is a new one.
  replication.set_definition_version(highest.first + (by_setting ? 1 : 0));
  replication.set_definition_member(by_setting ? replication.self() : highest.second);
  replication.clear_settings();
  if (by_setting) merged.Store(replication);
  return update;
}

}  // namespace ringleader::regions
