#include "node/execution/page_reads.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "model/item_codec.h"
#include "model/vector.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

using model::Item;

absl::StatusOr<std::string> KeyOfEntry(absl::string_view value, const IndexRead& index) {
  ASSIGN_OR_RETURN(const Item entry, DecodeItemValue(value));
  return model::EncodeItem(index.codec().KeyAttributesOf(entry));
}

}  // namespace

void StartAfter(std::string key, PageRequest* page) {
  if (page->backward) {
    page->keys.limit = std::min(page->keys.limit, key);
  } else {
    key.push_back('\0');
    page->keys.start = std::max(page->keys.start, key);
  }
}

absl::Status AddItem(absl::string_view value, const PageRequest& page, Store& store,
                     data::v1::Page* out) {
  ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(value));
  auto item = model::DecodeItem(stored.item);
  if (!item.ok()) return absl::DataLossError(item.status().message());
  out->set_scanned_count(out->scanned_count() + 1);
  out->set_scanned_bytes(out->scanned_bytes() + model::ItemBytes(*item));
  const bool fetches = page.index.has_value() && page.index->fetches();
  if (fetches) {
    ASSIGN_OR_RETURN(*item, page.index->Fetch(*item, store));
    out->set_fetched_units(out->fetched_units() +
                           (model::ItemBytes(*item) + kReadUnitBytes - 1) / kReadUnitBytes);
  }
  if (page.filter.has_value() && !page.filter->Holds(&*item)) return absl::OkStatus();
  out->set_count(out->count() + 1);
  if (page.count_only) return absl::OkStatus();
  if (page.prefix.has_value()) out->add_versions(stored.index);
  if (page.projection.has_value()) {
    out->add_items(model::EncodeItem(page.projection->Apply(*item)));
  } else if (fetches && page.index->all_attributes()) {
    out->add_items(model::EncodeItem(*item));
  } else {
    out->add_items(stored.item.data(), stored.item.size());
  }
  return absl::OkStatus();
}

// The key attributes that a stored key stands for, as an item.
absl::StatusOr<std::string> KeyItem(absl::string_view key, const TableInfo& table) {
  ASSIGN_OR_RETURN(model::DecodedKey decoded, model::DecodeItemKey(key));
  Item item;
  item.Set(table.schema.key.partition.name, std::move(decoded.partition));
  if (table.schema.key.sort.has_value() && decoded.sort.has_value()) {
    item.Set(table.schema.key.sort->name, *std::move(decoded.sort));
  }
  return model::EncodeItem(item);
}

void SeekToFirst(const PageRequest& page, leveldb::Iterator& iterator) {
  if (!page.backward) return iterator.Seek(SliceOf(page.keys.start));
  iterator.Seek(SliceOf(page.keys.limit));
  iterator.Valid() ? iterator.Prev() : iterator.SeekToLast();
}

bool IsPageFull(const PageRequest& page, const data::v1::Page& out) {
  return (page.limit != 0 && out.scanned_count() == page.limit) ||
         out.scanned_count() * page.expression_bytes >= kPageWorkMax ||
         PageBytes(out) >= page.bytes_max;
}

absl::StatusOr<data::v1::Response> ReadPage(const PageRequest& page, const TableInfo& table,
                                            bool fill_cache, Store& store) {
  data::v1::Response response;
  data::v1::Page* out = response.mutable_page();
  if (page.keys.empty()) return response;
  const auto iterator = store.NewIterator(fill_cache, page.keys);
  // The key attributes of an index entry are in its value.
  const auto key_source = [&] {
    return ViewOf(page.index.has_value() ? iterator->value() : iterator->key());
  };
  const auto key_from = [&](absl::string_view source) {
    return page.index.has_value() ? KeyOfEntry(source, *page.index) : KeyItem(source, table);
  };
  std::string last;
  for (SeekToFirst(page, *iterator);
       iterator->Valid() && page.keys.Contains(ViewOf(iterator->key()));
       page.backward ? iterator->Prev() : iterator->Next()) {
    RETURN_IF_ERROR(AddItem(ViewOf(iterator->value()), page, store, out));
    if (IsPageFull(page, *out)) {
      ASSIGN_OR_RETURN(*out->mutable_last_evaluated_key(), key_from(key_source()));
      break;
    }
    if (page.wants_last_key) last.assign(key_source().data(), key_source().size());
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  if (!last.empty() && out->last_evaluated_key().empty()) {
    ASSIGN_OR_RETURN(*out->mutable_last_scanned_key(), key_from(last));
  }
  return response;
}

}  // namespace ringleader
