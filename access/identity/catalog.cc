#include "access/identity/catalog.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"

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

Catalog::Catalog(v1::Catalog catalog) : catalog_(std::move(catalog)) {
  for (const v1::Catalog::Table& table : catalog_.tables()) {
    tables_by_id_[table.id()] = &table;
    tables_by_name_[table.name()] = &table;
  }
  for (const v1::Catalog::Stream& stream : catalog_.streams()) streams_[stream.id()] = &stream;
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
