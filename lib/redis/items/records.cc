#include "redis/items/records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "model/item_codec.h"
#include "model/token.h"
#include "redis/items/item_format.h"

namespace ringleader::redis {
namespace {

constexpr absl::string_view kRecordMark = "\xff\xff\xff\xffr";
constexpr const char* kAboveRecords = "\xff\xff\xff\xffs";
constexpr int64_t kExpiryRecordStayMs = int64_t{3600} * 1000;

constexpr size_t kImmediatePageDeletesMax = 64;
constexpr size_t kGarbagePagesMax = 500;  // in one record
constexpr size_t kPageQueueBytes = 4;
constexpr size_t kPageNameBytes = 16;

std::string BytesOfAttribute(const model::Item& item, const char* name) {
  const model::AttributeValue* const value = item.Find(name);
  return value != nullptr && value->is_binary() ? value->binary() : "";
}

}  // namespace

std::string SortKeyOfRecord(absl::string_view name) { return absl::StrCat(kRecordMark, name); }

bool IsSortKeyOfRecord(absl::string_view sort_key) {
  return absl::StartsWith(sort_key, kRecordMark);
}

bool IsRecord(const model::Item& item) {
  return IsSortKeyOfRecord(BytesOfAttribute(item, kSortAttribute));
}

Record RecordOf(int database, const model::Item& item) {
  return {database, BytesOfAttribute(item, kSlotAttribute),
          BytesOfAttribute(item, kSortAttribute).erase(0, kRecordMark.size()),
          BytesOfAttribute(item, kDataAttribute)};
}

model::Item KeyOfRecord(const Record& record) {
  model::Item item;
  item.Set(kSlotAttribute, model::AttributeValue::Binary(record.queue));
  item.Set(kSortAttribute, model::AttributeValue::Binary(SortKeyOfRecord(record.name)));
  return item;
}

model::Item ItemOfRecord(const Record& record) {
  model::Item item = KeyOfRecord(record);
  item.Set(kDataAttribute, model::AttributeValue::Binary(record.data));
  SetItemExpiry(record.expires_ms, item);
  return item;
}

std::string ScanStartAfter(const std::string& last_evaluated_key) {
  absl::StatusOr<model::Item> key = model::DecodeItem(last_evaluated_key);
  if (!key.ok() || !IsRecord(*key)) return last_evaluated_key;
  key->Set(kSortAttribute, model::AttributeValue::Binary(kAboveRecords));
  return model::EncodeItem(*key);
}

Record PageRecord(const PageKey& key) {
  Record record{.database = key.space.database};
  PutFixed32(key.space.slot, record.queue);
  PutFixed64(key.space.generation, record.name);
  if (key.id != 0) PutFixed64(key.id, record.name);
  return record;
}

PagePtr PageOfRecord(const Record& record) {
  Decoder decoder(record.data);
  std::optional<Page> page = DecodePage(decoder);
  if (!page.has_value() || !decoder.AtEnd()) return nullptr;
  return std::make_shared<Page>(*std::move(page));
}

Record OwnerRecord(const PageSpace& space, std::string key) {
  Record record{.database = space.database, .queue = kOwnerQueue, .data = std::move(key)};
  PutFixed32(space.slot, record.name);
  PutFixed64(space.generation, record.name);
  return record;
}

PageSpace SpaceOfOwner(const Record& record) {
  Decoder decoder(record.name);
  return {record.database, decoder.Fixed32(), decoder.Fixed64()};
}

PageSpace SpaceOfPage(const Record& record) {
  return {record.database, Decoder(record.queue).Fixed32(), Decoder(record.name).Fixed64()};
}

Record StagingRecord(const PageSpace& space, int64_t now_ms) {
  Record record = OwnerRecord(space, TimedName(now_ms));
  record.queue = kStagingQueue;
  return record;
}

int64_t TimeOfStaging(const Record& record) {
  return static_cast<int64_t>(LoadBigEndian(record.data));
}

// No key uses the space, so any key serves as its owner.
std::vector<Record> RevokeStaging(const PageSpace& space) {
  Record staging = StagingRecord(space, 0);
  staging.is_erased = staging.must_exist = true;
  return {staging, OwnerRecord(space, "-")};
}

// A page is dropped only once, so the first page gives a garbage record a unique name.
void DeferPageDeletes(std::vector<Record>& records) {
  const auto is_dropped = [](const Record& record) {
    return record.is_erased && record.queue.size() == kPageQueueBytes &&
           record.name.size() == kPageNameBytes;
  };
  size_t left = std::ranges::count_if(records, is_dropped);
  if (left <= kImmediatePageDeletesMax) return;
  std::vector<Record> garbage;
  for (Record& page : std::exchange(records, {})) {
    // The deletes that stay show a node with a full disk that the commit frees space.
    if (!is_dropped(page) || left-- <= kImmediatePageDeletesMax) {
      records.push_back(std::move(page));
      continue;
    }
    if (garbage.empty() || SpaceOfOwner(garbage.back()) != SpaceOfPage(page) ||
        garbage.back().data.size() == kGarbagePagesMax * sizeof(uint64_t)) {
      garbage.push_back({page.database, kGarbageQueue, page.queue + page.name});
    }
    garbage.back().data += page.name.substr(sizeof(uint64_t));
  }
  records.insert(records.end(), garbage.begin(), garbage.end());
}

std::vector<Record> PagesOfGarbage(const Record& garbage) {
  std::vector<Record> pages;
  for (Decoder ids(garbage.data); ids.remaining() > 0;)
    pages.push_back(PageRecord({SpaceOfOwner(garbage), ids.Fixed64()}));
  return pages;
}

std::string TimedName(int64_t time_ms) {
  std::string name;
  PutBigEndian(static_cast<uint64_t>(time_ms), 8, name);
  return name;
}

int64_t TimeOfRecord(const Record& record) {
  return static_cast<int64_t>(LoadBigEndian(absl::string_view(record.name).substr(0, 8)));
}

Record ExpiryRecord(const Key& key, int64_t expires_ms) {
  Record record{kMessageDatabase, kExpiryQueue, TimedName(expires_ms),
                static_cast<char>(key.database) + key.name,
                std::min(expires_ms, INT64_MAX - kExpiryRecordStayMs) + kExpiryRecordStayMs};
  PutFixed64(model::Xxh64(record.data, 0), record.name);
  return record;
}

Key KeyOfExpiry(const Record& record) {
  Decoder decoder(record.data);
  return {decoder.Byte() % kDatabases, std::string(decoder.Bytes(decoder.remaining()))};
}

}  // namespace ringleader::redis
