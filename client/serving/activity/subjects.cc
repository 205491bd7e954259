#include "client/serving/activity/subjects.h"

#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "access/item_keys.h"
#include "client/protocol/transactions.h"
#include "client/routing/request_key.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"
#include "model/large_items.h"

namespace ringleader::serving {
namespace {

// The escapes keep a key from controlling a terminal, and make it valid UTF-8.
void SetSubjectKey(absl::string_view key, data::v1::Subject& subject) {
  absl::string_view kept = key.substr(0, Subjects::kKeyBytesMax);
  // A cut does not split a character, which has up to three continuation bytes.
  for (int i = 0; i < 3 && kept.size() < key.size() && (key[kept.size()] & 0xc0) == 0x80; ++i)
    kept.remove_suffix(1);
  subject.set_key_is_partial(kept.size() < key.size());
  subject.set_key(model::IsUtf8(kept) ? absl::Utf8SafeCHexEscape(kept) : absl::CHexEscape(kept));
}

}  // namespace

struct Subjects::KnownTable {
  uint64_t id = 0;
  std::string name;
  std::map<std::string, access::v1::Catalog::Keys> keys;  // by index; the table's under ""
};

void Subjects::ApplyMap(const coordinator::v1::MapUpdate& update) {
  MutexLock lock(mutex_);
  if (update.complete()) tables_.clear();
  for (const coordinator::v1::Table& table : update.tables()) {
    if (model::IsReservedTable(table.name())) continue;
    KnownTable known{.id = table.id(), .name = table.name()};
    known.keys[""].add_partition(table.schema().partition_key().name());
    if (!table.schema().sort_key().name().empty())
      known.keys[""].add_sort(table.schema().sort_key().name());
    for (const coordinator::v1::Index& index : table.schema().indexes()) {
      for (const auto& key : index.partition_key())
        known.keys[index.name()].add_partition(key.name());
      if (index.has_vector()) known.keys[index.name()].add_partition(index.vector().hash().name());
    }
    tables_[table.id()] = std::make_shared<const KnownTable>(std::move(known));
    ids_[table.name()] = table.id();
  }
  for (const uint64_t id : update.deleted_tables()) tables_.erase(id);
  if (ids_.size() == tables_.size()) return;
  ids_.clear();
  for (const auto& [id, table] : tables_) ids_[table->name] = id;
}

std::shared_ptr<const Subjects::KnownTable> Subjects::Find(const data::v1::Request& request) const {
  MutexLock lock(mutex_);
  const auto named = ids_.find(request.table_name());
  const auto found = tables_.find(named == ids_.end() ? request.table_id() : named->second);
  return found == tables_.end() ? nullptr : found->second;
}

data::v1::Subject Subjects::Of(const data::v1::Request& request) const {
  if (client::IsTransaction(request) && !client::ActionsOf(request).empty())
    return Of(client::ActionsOf(request)[0]);
  data::v1::Subject subject;
  const std::shared_ptr<const KnownTable> table = Find(request);
  if (table == nullptr) return subject;
  subject.set_table(table->name);
  subject.set_table_id(table->id);
  const auto keys = table->keys.find(client::IndexNameOf(request));
  if (keys == table->keys.end()) return subject;
  subject.set_index(keys->first);
  // Decoding a large item would cost much more than reading one attribute.
  data::v1::Request get;
  if (request.has_put()) {
    model::Item key;
    for (const auto* names : {&keys->second.partition(), &keys->second.sort()}) {
      for (const std::string& name : *names) {
        const auto value =
            client::FindEncodedAttribute(request.put().item(), name).value_or(std::nullopt);
        if (value.has_value()) key.Set(name, *value);
      }
    }
    get.mutable_get()->set_key(model::EncodeItem(key));
  }
  policy::Context context;
  if (request.has_scan() ||
      !access::AddItemKeys(request.has_put() ? get : request, &keys->second, context).ok())
    return subject;
  const auto* const values = context.Find(policy::Key::kLeadingKeys);
  if (values == nullptr || (values->list.empty() && values->prefixes.empty())) return subject;
  SetSubjectKey(values->list.empty() ? values->prefixes.front() : values->list.front(), subject);
  if (values->list.size() != 1 && !subject.key().empty()) subject.set_key_is_partial(true);
  return subject;
}

data::v1::Subject Subjects::OfStoredKey(absl::string_view key) const {
  absl::StatusOr<model::DecodedKey> decoded = model::DecodeItemKey(key);
  if (!decoded.ok()) return {};
  data::v1::Request get;
  get.set_table_id(decoded->table);
  const std::shared_ptr<const KnownTable> table = Find(get);
  if (table == nullptr) return {};
  const access::v1::Catalog::Keys& names = table->keys.at("");
  model::Item item;
  item.Set(names.partition(0), std::move(decoded->partition));
  if (decoded->sort.has_value() && !names.sort().empty()) item.Set(names.sort(0), *decoded->sort);
  get.mutable_get()->set_key(model::EncodeItem(item));
  return Of(get);
}

data::v1::Subject Subjects::OfRedisKey(int database, absl::string_view key) {
  data::v1::Subject subject;
  subject.set_table(absl::StrCat("redis/", database));
  SetSubjectKey(key, subject);
  return subject;
}

}  // namespace ringleader::serving
