#include "client/cache/cache_keys.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>

#include "client/routing/incarnation.h"
#include "client/routing/request_key.h"
#include "model/codec/key_codec.h"
#include "model/expression/key_paths.h"
#include "model/item_codec.h"
#include "model/large_items.h"

namespace ringleader::client {
namespace {

constexpr size_t kCachedQueryBytesMax = 32 << 10;
constexpr char kPageKeySpace = 'P';  // no storage key begins with it

// The key holds the serialized query, so a field that is added later cannot be forgotten.
std::optional<std::string> PageKeyOf(const model::TableSchema& table,
                                     const data::v1::Query& query) {
  const size_t bytes = query.ByteSizeLong();
  if (bytes > kCachedQueryBytesMax) return std::nullopt;
  std::string key = model::TableRange(table.id, {table.version, table.version}).start;
  key.front() = kPageKeySpace;
  key.resize(model::kKeyPrefixBytes + bytes);
  {
    google::protobuf::io::ArrayOutputStream array(key.data() + model::kKeyPrefixBytes,
                                                  static_cast<int>(bytes));
    google::protobuf::io::CodedOutputStream out(&array);
    out.SetSerializationDeterministic(true);
    query.SerializeWithCachedSizes(&out);
  }
  return key;
}

// Returns the encoded item or key that a request writes, or null. A Redis batch names its keys in
// checks.
const std::string* WrittenItemOf(const data::v1::Request& request, bool is_redis_batch) {
  if (request.has_put()) return &request.put().item();
  if (request.has_update()) return &request.update().key();
  if (request.has_delete_()) return &request.delete_().key();
  return is_redis_batch ? &request.check().key() : nullptr;
}

Item KeyAttributesOf(const model::KeySchema& schema, const std::string& item) {
  Item key;
  const auto copy = [&](const std::string& name) {
    if (auto value = FindEncodedAttribute(item, name).value_or(std::nullopt))
      key.Set(name, *std::move(value));
  };
  copy(schema.partition.name);
  if (schema.sort.has_value()) copy(schema.sort->name);
  return key;
}

}  // namespace

// The partitions invalidate the entries of a deleted table before it leaves the map.
void CacheKeys::TakeMap(const ClusterMap& map) {
  formation_ = map.formation();
  auto tables = std::make_unique<Tables>();
  for (const auto& [id, table] : map.tables()) {
    const std::string& name = table->schema.name;
    if (table->description.state() != coordinator::v1::TABLE_STATE_ACTIVE) continue;
    if (!only_.empty() && std::find(only_.begin(), only_.end(), name) == only_.end()) continue;
    tables->by_id[id] = &(tables->by_name[name] = table->schema);
  }
  const auto same = [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.id == b.second.id && a.second.version == b.second.version;
  };
  if (owned_ != nullptr && std::ranges::equal(tables->by_name, owned_->by_name, same)) return;
  tables_.store(tables.get(), std::memory_order_seq_cst);
  changes_.fetch_add(1, std::memory_order_release);
  if (owned_ != nullptr) retired_.Retire(std::move(owned_));
  owned_ = std::move(tables);
  retired_.Collect();
}

uint32_t CacheKeys::IncarnationOf(uint64_t table) const {
  return TableIncarnation(formation_, table);
}

const model::TableSchema* CacheKeys::FindTable(absl::string_view name) const {
  const Tables* const tables = tables_.load(std::memory_order_seq_cst);
  if (tables == nullptr) return nullptr;
  const auto found = tables->by_name.find(name);
  return found == tables->by_name.end() ? nullptr : &found->second;
}

const model::TableSchema* CacheKeys::FindTable(uint64_t id) const {
  const Tables* const tables = tables_.load(std::memory_order_seq_cst);
  if (tables == nullptr) return nullptr;
  const auto found = tables->by_id.find(id);
  return found == tables->by_id.end() ? nullptr : found->second;
}

const model::TableSchema* CacheKeys::TableOf(const data::v1::Request& request) const {
  return request.has_table_id() ? FindTable(request.table_id()) : FindTable(request.table_name());
}

bool CacheKeys::EncodeKey(const model::TableSchema* table, const Item& key, std::string* bytes) {
  if (table == nullptr) return false;
  const absl::StatusOr<model::KeyView> view = table->ValidateKey(key);
  if (view.ok()) model::EncodeItemKeyTo(table->id, *view, bytes);
  return view.ok();
}

std::optional<model::Projection> CacheKeys::ParseProjection(const model::TableSchema& table,
                                                            absl::string_view text, Names names) {
  auto placeholders = model::Placeholders::Make(std::move(names), {});
  if (!placeholders.ok()) return std::nullopt;
  auto projection = model::Projection::Parse(text, &*placeholders);
  if (!projection.ok() || !placeholders->CheckAllUsed().ok()) return std::nullopt;
  std::vector<const model::Path*> paths;
  paths.reserve(projection->paths().size());
  for (const model::Path& path : projection->paths()) paths.push_back(&path);
  if (!model::ValidateKeyPaths(table.key, paths).ok()) return std::nullopt;
  return *std::move(projection);
}

std::optional<model::Projection> CacheKeys::ProjectionOf(const data::v1::Request& get) const {
  const data::v1::Expressions& expressions = get.get().expressions();
  const ReadSections::Section section(sections_);
  const model::TableSchema* const table = TableOf(get);
  if (table == nullptr || !expressions.values().empty()) return std::nullopt;
  return ParseProjection(*table, expressions.projection(),
                         Names(expressions.names().begin(), expressions.names().end()));
}

std::optional<std::string> CacheKeys::KeyOfRead(const data::v1::Request& request) const {
  const ReadSections::Section section(sections_);
  const model::TableSchema* const table = TableOf(request);
  if (table == nullptr || request.has_unchanged()) return std::nullopt;
  // A cache has neither the node's time nor the item's. Only Redis copes with a get without them.
  if (request.wants_time() && !model::IsReservedTable(table->name)) return std::nullopt;
  if (request.has_get()) {
    const absl::StatusOr<Item> key = model::DecodeItem(request.get().key());
    std::string bytes;
    if (!key.ok() || !EncodeKey(table, *key, &bytes)) return std::nullopt;
    return bytes;
  }
  if (model::IsReservedTable(table->name)) return std::nullopt;
  if (request.query().consistency() != data::v1::CONSISTENCY_EVENTUAL)
    return PageKeyOf(*table, request.query());
  data::v1::Query linearizable = request.query();
  linearizable.clear_consistency();
  return PageKeyOf(*table, linearizable);
}

std::vector<std::string> CacheKeys::WrittenKeys(const data::v1::Request& request,
                                                absl::FunctionRef<bool(uint64_t)> is_wanted) const {
  std::vector<std::string> keys;
  const auto add = [&](const data::v1::Request& action, bool is_redis_batch) {
    const std::string* const item = WrittenItemOf(action, is_redis_batch);
    if (item == nullptr) return;
    const ReadSections::Section section(sections_);
    const model::TableSchema* const table = TableOf(action);
    std::string key;
    if (table != nullptr && is_wanted(table->id) &&
        EncodeKey(table, KeyAttributesOf(table->key, *item), &key))
      keys.push_back(std::move(key));
  };
  add(request, false);
  for (const data::v1::Request& action : request.transact_write().actions())
    add(action, !request.transact_write().redis_batch().empty());
  return keys;
}

}  // namespace ringleader::client
