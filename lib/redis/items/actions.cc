#include "redis/items/actions.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "model/item_codec.h"
#include "redis/commands/notifications.h"

namespace ringleader::redis {

namespace {

// Returns a string in pages if it is too long for one item.
std::optional<Value> PagedIfLong(const Value& value) {
  const auto* const text = std::get_if<std::string>(&value.data);
  if (text == nullptr || text->size() <= kValueBytesMax) return std::nullopt;
  Bitmap paged;
  // Only a sparse bitmap can have been joined into such a string.
  if (text->size() > kStringBytesMax) paged.AllowGaps();
  paged.Write(0, *text);
  return Value{std::move(paged), value.expires_ms};
}

}  // namespace

std::string EncodedKey(absl::string_view key) {
  model::Item item;
  SetItemKey(key, item);
  return model::EncodeItem(item);
}

absl::StatusOr<data::v1::Request> ActionOfSlot(const Key& key, const Slot& slot,
                                               const WriteOptions& options, Random& random,
                                               std::vector<Record>& records) {
  data::v1::Request action;
  if (slot.version.has_value()) RequireVersion(*slot.version, action);
  if (!slot.is_changed) {
    action.mutable_check()->set_key(EncodedKey(key.name));
    return action;
  }
  if (!slot.value.has_value() || slot.value->is_empty_collection()) {
    action.mutable_delete_()->set_key(EncodedKey(key.name));
    return action;
  }
  const std::optional<Value> paged =
      options.pages_strings ? PagedIfLong(*slot.value) : std::nullopt;
  const Value& value = paged.has_value() ? *paged : *slot.value;
  std::optional<model::Item> item =
      NeedsRoots(value) ? ItemWithRoots(key, value, slot.stored_generation, random, records)
                        : ItemOf(key.name, value);
  if (!item.has_value()) {
    return absl::OutOfRangeError(absl::StrCat("ERR a value or an element may have at most ",
                                              kValueBytesMax, " bytes; nothing was changed"));
  }
  // The nodes would delete the key without a notification, so they leave it to the gateways.
  const bool is_announced = (value.expires_ms != 0 && Notifies(options.events, 'x')) ||
                            (value.expiring_hash() != nullptr && Notifies(options.events, 'h'));
  if (is_announced && key.database < kDatabases) {
    // The visit of a hash with hidden fields erases some, and leaves the next record.
    const Hash* const hash = value.expiring_hash();
    const int64_t hidden_before_ms = hash == nullptr ? 0 : hash->expiry_bounds().hidden_before_ms;
    records.push_back(ExpiryRecord(key, std::max(value.changes_ms(), hidden_before_ms)));
    if (value.ends_ms() != 0) SetItemExpiry(ExpiryRecord(key, value.ends_ms()).expires_ms, *item);
  }
  action.mutable_put()->set_item(model::EncodeItem(*item));
  return action;
}

data::v1::Request ActionOfRecord(const Record& record) {
  data::v1::Request action;
  record.is_erased ? action.mutable_delete_()->set_key(model::EncodeItem(KeyOfRecord(record)))
                   : action.mutable_put()->set_item(model::EncodeItem(ItemOfRecord(record)));
  if (record.must_exist) {
    auto& expressions = record.is_erased ? *action.mutable_delete_()->mutable_expressions()
                                         : *action.mutable_put()->mutable_expressions();
    expressions.set_condition("attribute_exists(s)");
  }
  return action;
}

void RequireVersion(const Version& version, data::v1::Request& action) {
  action.mutable_unchanged()->set_item_version(version.item_version);
  action.mutable_unchanged()->set_read_index(version.read_index);
}

}  // namespace ringleader::redis
