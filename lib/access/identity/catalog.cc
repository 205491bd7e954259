#include "access/identity/catalog.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "access/identity/errors.h"

namespace ringleader::access {
namespace {

template <typename Map, typename Key>
typename Map::mapped_type FindOrNull(const Map& map, const Key& key) {
  const auto found = map.find(key);
  return found == map.end() ? nullptr : found->second;
}

}  // namespace

policy::Resource TableResource(absl::string_view table, absl::string_view index) {
  return {"dynamodb", absl::StrCat("table/", table, index.empty() ? "" : "/index/", index)};
}

policy::Resource StreamResource(const v1::Catalog::Stream& stream) {
  const std::string label = absl::FormatTime(
      "%Y-%m-%dT%H:%M:%E3S", absl::FromUnixMillis(stream.created_ms()), absl::UTCTimeZone());
  return {"dynamodb", absl::StrCat("table/", stream.table_name(), "/stream/", label)};
}

Catalog::Catalog(v1::Catalog catalog, const Catalog* previous) : catalog_(std::move(catalog)) {
  for (const v1::Catalog::Table& table : catalog_.tables()) {
    tables_by_id_[table.id()] = &table;
    tables_by_name_[table.name()] = &table;
    AddRules(table, 0, TableResource(table.name()).path, previous);
  }
  auto owners = tables_by_id_;
  for (const v1::Catalog::Table& table : catalog_.deleted_tables()) owners[table.id()] = &table;
  for (const v1::Catalog::Stream& stream : catalog_.streams()) {
    streams_[stream.id()] = &stream;
    if (const v1::Catalog::Table* table = FindOrNull(owners, stream.table_id())) {
      AddRules(*table, stream.id(), StreamResource(stream).path, previous);
    }
  }
}

void Catalog::AddRules(const v1::Catalog::Table& table, uint64_t stream_id, const std::string& path,
                       const Catalog* previous) {
  ResourceRules rules{.table = &table};
  for (const v1::Catalog::Policy& stored : table.policies()) {
    if (stored.stream_id() == stream_id) rules.stored = &stored;
  }
  for (const v1::Catalog::StreamTags& own : table.stream_tags()) {
    if (own.stream_id() == stream_id) rules.stream_tags = &own.tags();
  }
  if (rules.stored != nullptr) {
    const ResourceRules* known =
        previous == nullptr ? nullptr : previous->RulesOf({"dynamodb", path});
    const bool is_known = known != nullptr && known->stored != nullptr &&
                          known->stored->SerializeAsString() == rules.stored->SerializeAsString();
    rules.policy = is_known ? known->policy
                            : ParseStoredPolicy(rules.stored->text(), policy::PolicyType::kResource,
                                                "the resource policy of " + path);
  }
  if (rules.stored != nullptr || rules.stream_tags != nullptr || !table.tags().empty())
    rules_[path] = std::move(rules);
}

const ResourceRules* Catalog::RulesOf(const policy::Resource& resource) const {
  if (rules_.empty() || resource.service != "dynamodb") return nullptr;
  absl::string_view path = resource.path;
  const size_t name_end = path.find('/', absl::string_view("table/").size());
  if (absl::StartsWith(absl::ClippedSubstr(path, name_end), "/index/"))
    path = path.substr(0, name_end);
  const auto found = rules_.find(path);
  return found == rules_.end() ? nullptr : &found->second;
}

const ResourceRules* Catalog::RulesOfSource(const policy::Resource& resource) const {
  if (rules_.empty()) return nullptr;
  const size_t name_end = resource.path.find('/', absl::string_view("table/").size());
  const absl::string_view rest = absl::ClippedSubstr(resource.path, name_end);
  if (rest.empty() || absl::StartsWith(rest, "/index/") || absl::StartsWith(rest, "/stream/"))
    return nullptr;
  return RulesOf({resource.service, resource.path.substr(0, name_end)});
}

bool Catalog::HasSameTableRules(const Catalog& other, bool reads_tags) const {
  if (this == &other || (rules_.empty() && other.rules_.empty())) return true;
  return std::ranges::all_of(catalog_.tables(), [&](const v1::Catalog::Table& table) {
    const v1::Catalog::Table* same = other.FindTable(table.id());
    if (same == nullptr) return true;
    const auto policy_in = [resource = TableResource(table.name())](const Catalog& catalog) {
      const ResourceRules* rules = catalog.RulesOf(resource);
      return rules == nullptr ? nullptr : rules->policy;
    };
    const PolicyPtr own = policy_in(*this);
    const bool compares_tags =
        reads_tags || (own != nullptr && own->used_keys().Has(policy::Key::kResourceTag));
    return own == policy_in(other) && (!compares_tags || SameTags(table.tags(), same->tags()));
  });
}

const v1::Catalog::Table* Catalog::FindTable(uint64_t id) const {
  return FindOrNull(tables_by_id_, id);
}

const v1::Catalog::Table* Catalog::FindTable(absl::string_view name) const {
  return FindOrNull(tables_by_name_, name);
}

const v1::Catalog::Stream* Catalog::FindStream(uint64_t id) const {
  return FindOrNull(streams_, id);
}

}  // namespace ringleader::access
