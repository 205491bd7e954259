#include "client/cache/page_forms.h"

#include <utility>

#include "common/base/check.h"
#include "common/base/coding.h"
#include "model/codec/packed_item.h"
#include "model/item_codec.h"

namespace ringleader::client {
namespace {

constexpr char kPackedPageSpace = 'Q';

bool AppendPacked(const std::string& encoded, std::string& packed) {
  const absl::StatusOr<Item> item = model::DecodeItem(encoded);
  if (!item.ok()) return false;
  const size_t bytes = model::PackedBytes(*item);
  PutFixed64(bytes, packed);
  packed.resize(packed.size() + bytes);
  model::PackItem(*item, packed.data() + packed.size() - bytes);
  return true;
}

}  // namespace

std::string PackedPageKey(std::string key) {
  if (!key.empty()) key.front() = kPackedPageSpace;
  return key;
}

std::optional<std::string> CachedFormOf(absl::string_view key, const data::v1::Page& page) {
  if (key.front() != kPackedPageSpace) return page.SerializeAsString();
  std::string packed;
  PutFixed64(page.count(), packed);
  PutFixed64(page.scanned_count(), packed);
  PutFixed64(static_cast<uint64_t>(page.items_size()), packed);
  for (const std::string& item : page.items()) {
    if (!AppendPacked(item, packed)) return std::nullopt;
  }
  if (!AppendPacked(page.last_evaluated_key(), packed)) return std::nullopt;
  data::v1::Page rest = page;
  rest.clear_items();
  return packed + rest.SerializeAsString();
}

QueryPage UnpackPage(absl::string_view packed, data::v1::Page* rest) {
  const char* at = packed.data();
  const auto number = [&at] { return LoadFixed64(std::exchange(at, at + sizeof(uint64_t))); };
  const auto unpack = [&](Item& item) {
    const uint64_t bytes = number();
    model::PackedItem(at).UnpackTo(&item);
    at += bytes;
  };
  QueryPage page;
  page.count = number();
  page.scanned_count = number();
  page.items.resize(number());
  for (Item& item : page.items) unpack(item);
  unpack(page.last_key);
  if (rest != nullptr) CHECK(rest->ParseFromArray(at, static_cast<int>(packed.end() - at)));
  return page;
}

void RestorePage(absl::string_view key, absl::string_view cached, data::v1::Page& page) {
  if (key.front() != kPackedPageSpace) {
    CHECK(page.ParseFromArray(cached.data(), static_cast<int>(cached.size())));
    return;
  }
  const QueryPage unpacked = UnpackPage(cached, &page);
  for (const Item& item : unpacked.items) page.add_items(model::EncodeItem(item));
}

}  // namespace ringleader::client
