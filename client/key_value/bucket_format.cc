#include "client/key_value/bucket_format.h"

#include <cmath>
#include <utility>

#include "common/base/status.h"
#include "model/item_codec.h"
#include "model/json.h"
#include "ringleader/attributes.h"

namespace ringleader::key_value {
namespace {

// A few maps have no plain form.
std::string JsonOfValue(const AttributeValue& value) {
  std::string json;
  if (model::AppendPlainJson(value, &json).ok()) return json;
  json.clear();
  model::AppendJson(value, &json);
  return json;
}

}  // namespace

// An import or PutItem may have stored any value. One such key must not hide the others.
std::string TakeBucketValue(Item& item) {
  const AttributeValue* const value = item.Find(kBucketValue);
  if (value == nullptr || value->type() == AttributeType::kNull) return "";
  if (value->is_number()) return value->number().ToString();
  if (!value->is_binary() && !value->is_string()) return JsonOfValue(*value);
  // AttributeValue has no other way to give up its bytes without a copy.
  return std::move(const_cast<std::string&>(value->bytes()));
}

std::optional<int64_t> ExpiryMillis(const Item& item, absl::string_view attribute,
                                    const Clock& clock) {
  const AttributeValue* const expiry = item.Find(attribute);
  if (expiry == nullptr || !expiry->is_number()) return std::nullopt;
  // A bucket's conditions count whole milliseconds too, so they agree with its reads.
  const int64_t oldest_ms = clock.WallMicros() / 1000 - kExpiredForMsMax;
  const double at_ms = std::round(expiry->number().ToDouble() * 1000);
  if (at_ms < static_cast<double>(oldest_ms) || at_ms > 0x1p62) return std::nullopt;
  return static_cast<int64_t>(at_ms);
}

double MillisToExpiry(const Item& item, absl::string_view attribute, const Clock& clock) {
  const std::optional<int64_t> at_ms = ExpiryMillis(item, attribute, clock);
  if (!at_ms.has_value()) return HUGE_VAL;
  const int64_t left_ms = *at_ms - clock.WallMicros() / 1000;
  return static_cast<double>(left_ms);
}

StoredValue StoredValue::Take(Item& item, const Clock& clock) {
  return {TakeBucketValue(item), ExpiryMillis(item, kBucketExpiry, clock)};
}

std::optional<ExpiryTime> StoredValue::expires_at() const {
  if (!expires_ms.has_value()) return std::nullopt;
  return ExpiryTime(std::chrono::milliseconds(*expires_ms));
}

absl::StatusOr<StoredEntry> TakeStoredEntry(Item& item, const Clock& clock) {
  ASSIGN_OR_RETURN(std::string key, Get<std::string>(item, kBucketKey));
  return StoredEntry(std::move(key), StoredValue::Take(item, clock));
}

absl::StatusOr<StoredEntry> DecodeStoredEntry(absl::string_view encoded, const Clock& clock) {
  ASSIGN_OR_RETURN(Item item, model::DecodeItem(encoded));
  return TakeStoredEntry(item, clock);
}

}  // namespace ringleader::key_value
