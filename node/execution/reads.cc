#include "node/execution/reads.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "model/codec/key_codec.h"
#include "model/error.h"
#include "model/expression/key_condition.h"
#include "model/expression/key_paths.h"
#include "model/item_codec.h"
#include "model/vector.h"
#include "node/execution/evaluate.h"
#include "node/execution/index_reads.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

using model::Item;

// What Query and Scan have in common.
struct PageRequest {
  model::Placeholders placeholders;
  std::optional<model::Condition> filter;
  std::optional<model::Projection> projection;
  std::optional<IndexRead> index;
  model::KeyRange keys;
  model::Token token = 0;  // of a query
  bool backward = false;
  bool count_only = false;
  bool wants_last_key = false;
  uint32_t limit = 0;
  size_t expression_bytes = 0;  // of what is evaluated for every item
  size_t bytes_max = kPageBytesMax;
  std::optional<model::KeyPrefix> prefix;
  bool is_hashed = false;  // the prefix's keys are scattered over `keys`
  std::string start_key;   // of a hashed prefix: the item that the page follows, or empty
};

absl::Status ParseFilterAndProjection(const data::v1::Expressions& expressions, PageRequest* page) {
  page->expression_bytes = expressions.filter().size() + expressions.projection().size();
  if (!expressions.filter().empty()) {
    ASSIGN_OR_RETURN(page->filter,
                     model::Condition::Parse(expressions.filter(), model::ExpressionKind::kFilter,
                                             &page->placeholders));
  }
  if (!expressions.projection().empty()) {
    ASSIGN_OR_RETURN(page->projection,
                     model::Projection::Parse(expressions.projection(), &page->placeholders));
  }
  return page->placeholders.CheckAllUsed();
}

// A query's pages end at items that its key condition holds for. `keys` is what it reads.
absl::Status CheckQueryStart(const model::KeyView& start, const model::KeyCondition& condition,
                             const model::KeyRange& keys, const TableInfo& table) {
  const model::KeyView with_its_sort_key{.partition = &condition.partition, .sort = start.sort};
  if (condition.sort.has_value() &&
      !keys.Contains(model::EncodeItemKey(table.schema.id, with_its_sort_key))) {
    return model::ValidationError(
        "The provided starting key does not match the range key predicate");
  }
  if (*start.partition != condition.partition) {
    return model::ValidationError(
        "The provided starting key is outside query boundaries based on provided conditions");
  }
  return absl::OkStatus();
}

void StartAfter(std::string key, PageRequest* page) {
  if (page->backward) {
    page->keys.limit = std::min(page->keys.limit, key);
  } else {
    key.push_back('\0');
    page->keys.start = std::max(page->keys.start, key);
  }
}

// Applies the start key of an index read. `condition` is null for a scan.
absl::Status StartInIndex(const std::string& exclusive_start_key,
                          const model::IndexCondition* condition, PageRequest* page) {
  if (exclusive_start_key.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Item start, model::DecodeItem(exclusive_start_key));
  ASSIGN_OR_RETURN(std::string key, page->index->codec().KeyOfStart(start));
  if (condition != nullptr && !condition->partition.Contains(key)) {
    return model::ValidationError(
        "The provided starting key is outside query boundaries based on provided conditions");
  }
  if (condition != nullptr && !condition->keys.Contains(key)) {
    return model::ValidationError(
        "The provided starting key does not match the range key predicate");
  }
  StartAfter(std::move(key), page);
  return absl::OkStatus();
}

// Cuts off what the pages before have had. `condition` is a query's, and null for a scan.
absl::Status StartBehind(const std::string& exclusive_start_key,
                         const model::KeyCondition* condition, const TableInfo& table,
                         PageRequest* page) {
  if (exclusive_start_key.empty()) return absl::OkStatus();
  constexpr absl::string_view invalid = "The provided starting key is invalid";
  ASSIGN_OR_RETURN(const Item start, model::DecodeItem(exclusive_start_key));
  const auto view = table.schema.ValidateKey(start);
  if (!view.ok()) {
    return model::ValidationError(absl::StrCat(invalid, ": ", view.status().message()));
  }
  if (condition != nullptr) {
    RETURN_IF_ERROR(CheckQueryStart(*view, *condition, page->keys, table));
  }
  StartAfter(model::EncodeItemKey(table.schema.id, *view), page);
  return absl::OkStatus();
}

absl::Status PrepareIndexQuery(const data::v1::Query& query, const TableInfo& table,
                               const model::TokenRange& range, PageRequest* page) {
  const auto index = model::IndexCodec::Find(table.schema, query.index_name());
  if (!index.has_value()) return model::NoSuchIndex(query.index_name());
  RETURN_IF_ERROR(model::CheckIndexKind(index->schema().vector.has_value(), "Query"));
  ASSIGN_OR_RETURN(const model::IndexCondition condition,
                   model::IndexCondition::Parse(query.expressions().key_condition(), *index,
                                                &page->placeholders));
  RETURN_IF_ERROR(ParseFilterAndProjection(query.expressions(), page));
  ASSIGN_OR_RETURN(page->index, IndexRead::Plan(table.schema, *index, query.all_attributes(),
                                                page->filter, page->projection));
  if (page->filter.has_value()) RETURN_IF_ERROR(page->index->CheckQueryFilter(*page->filter));
  RETURN_IF_ERROR(CheckKeyPaths(table.schema.key, page->filter, page->projection));
  page->token = model::TokenInKey(condition.partition.start);
  RETURN_IF_ERROR(CheckToken(page->token, range));
  page->keys = condition.keys;
  return StartInIndex(query.exclusive_start_key(), &condition, page);
}

absl::Status PreparePrefix(const data::v1::Query& query, const TableInfo& table,
                           PageRequest* page) {
  const model::BucketKind kind = model::BucketKindOf(table.schema.key);
  page->is_hashed = kind == model::BucketKind::kHashed;
  if (kind == model::BucketKind::kNone || !query.index_name().empty() ||
      !query.expressions().filter().empty() ||
      query.expressions().key_condition().empty() != page->is_hashed) {
    return model::ValidationError(
        "A prefix needs a bucket, no index, no filter, and a key condition only if it is ordered");
  }
  page->prefix = model::KeyPrefix::Of(table.schema, query.prefix().text());
  if (query.prefix().bytes_max() != 0)
    page->bytes_max = std::min<size_t>(query.prefix().bytes_max(), kPageBytesMax);
  return absl::OkStatus();
}

// The start key may belong to any partition.
absl::Status PrepareHashedPrefix(const data::v1::Query& query, const TableInfo& table,
                                 const model::TokenRange& range, PageRequest* page) {
  RETURN_IF_ERROR(ParseFilterAndProjection(query.expressions(), page));
  RETURN_IF_ERROR(CheckToken(query.prefix().first_token(), {range.first, range.first}));
  page->keys = model::TableRange(table.schema.id, range);
  if (query.exclusive_start_key().empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(page->start_key, ItemKeyOf(query.exclusive_start_key(), table, {}));
  return absl::OkStatus();
}

absl::Status PrepareQuery(const data::v1::Query& query, const TableInfo& table,
                          const model::TokenRange& range, PageRequest* page) {
  ASSIGN_OR_RETURN(page->placeholders, MakePlaceholders(query.expressions()));
  page->backward = query.backward();
  page->count_only = query.count_only();
  page->limit = query.limit();
  if (query.has_prefix()) RETURN_IF_ERROR(PreparePrefix(query, table, page));
  if (page->is_hashed) return PrepareHashedPrefix(query, table, range, page);
  if (!query.index_name().empty()) return PrepareIndexQuery(query, table, range, page);
  ASSIGN_OR_RETURN(const model::KeyCondition condition,
                   model::KeyCondition::Parse(query.expressions().key_condition(), table.schema.key,
                                              &page->placeholders));
  RETURN_IF_ERROR(ParseFilterAndProjection(query.expressions(), page));
  if (page->filter.has_value()) {
    RETURN_IF_ERROR(model::ValidateFilterPaths(table.schema.key, page->filter->Paths()));
  }
  RETURN_IF_ERROR(CheckKeyPaths(table.schema.key, page->filter, page->projection));
  const model::Token token = model::TokenOfKey(table.schema.id, condition.partition);
  RETURN_IF_ERROR(CheckToken(token, range));
  page->token = token;
  page->keys = condition.Range(table.schema.id, token);
  return StartBehind(query.exclusive_start_key(), &condition, table, page);
}

absl::Status PrepareScan(const data::v1::Scan& scan, const TableInfo& table,
                         const model::TokenRange& range, PageRequest* page) {
  ASSIGN_OR_RETURN(page->placeholders, MakePlaceholders(scan.expressions()));
  RETURN_IF_ERROR(ParseFilterAndProjection(scan.expressions(), page));
  RETURN_IF_ERROR(CheckKeyPaths(table.schema.key, page->filter, page->projection));
  const uint32_t segments = std::max(scan.segments(), 1u);
  if (scan.segment() >= segments) {
    return model::ValidationError(
        absl::StrCat("The Segment parameter is zero-based and must be less than parameter "
                     "TotalSegments: Segment: ",
                     scan.segment(), " is not less than TotalSegments: ", segments));
  }
  model::TableId id = table.schema.id;
  if (!scan.index_name().empty()) {
    const auto index = model::IndexCodec::Find(table.schema, scan.index_name());
    if (!index.has_value()) return model::NoSuchIndex(scan.index_name());
    RETURN_IF_ERROR(model::CheckIndexKind(index->schema().vector.has_value(), "Scan"));
    ASSIGN_OR_RETURN(page->index, IndexRead::Plan(table.schema, *index, scan.all_attributes(),
                                                  page->filter, page->projection));
    id = index->schema().id;
  }
  model::TokenRange tokens;
  if (SegmentTokens(range, scan.segment(), segments, &tokens)) {
    page->keys = model::TableRange(id, tokens);
  }
  page->count_only = scan.count_only();
  page->limit = scan.limit();
  page->wants_last_key = scan.wants_last_key();
  if (page->index.has_value()) return StartInIndex(scan.exclusive_start_key(), nullptr, page);
  return StartBehind(scan.exclusive_start_key(), nullptr, table, page);
}

absl::Status PreparePage(const data::v1::Request& request, const TableInfo& table,
                         const model::TokenRange& range, PageRequest* page) {
  return request.has_query() ? PrepareQuery(request.query(), table, range, page)
                             : PrepareScan(request.scan(), table, range, page);
}

// Adds one item or index entry to the page.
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

absl::StatusOr<std::string> KeyOfEntry(absl::string_view value, const IndexRead& index) {
  ASSIGN_OR_RETURN(const Item entry, DecodeItemValue(value));
  return model::EncodeItem(index.codec().KeyAttributesOf(entry));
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

// Returns the records of KeyOrder that a page of a hashed prefix reads.
PageRequest RecordsOfPage(const PageRequest& page) {
  PageRequest records{.keys = KeyOrderRange(*page.prefix), .backward = page.backward};
  if (!page.start_key.empty()) StartAfter(KeyOrderKey(page.start_key), &records);
  return records;
}

// The child of a split has the other child's records until it has swept them.
absl::StatusOr<data::v1::Response> ReadSortedPage(const PageRequest& page, const TableInfo& table,
                                                  Store& store) {
  data::v1::Response response;
  data::v1::Page& out = *response.mutable_page();
  const PageRequest records = RecordsOfPage(page);
  if (records.keys.empty()) return response;
  const auto iterator = store.NewIterator(/*fill_cache=*/true, records.keys);
  for (SeekToFirst(records, *iterator);
       iterator->Valid() && records.keys.Contains(ViewOf(iterator->key()));
       page.backward ? iterator->Prev() : iterator->Next()) {
    const std::string key = ItemKeyOfOrder(ViewOf(iterator->key()));
    if (!page.keys.Contains(key) && !MUTANT("child-lists-foreign-keys")) continue;
    const absl::StatusOr<std::string> value = store.Get(key);
    if (absl::IsNotFound(value.status())) continue;
    RETURN_IF_ERROR(value.ok() ? AddItem(*value, page, store, &out) : value.status());
    if (!IsPageFull(page, out)) continue;
    ASSIGN_OR_RETURN(*out.mutable_last_evaluated_key(), KeyItem(key, table));
    break;
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  return response;
}

PageRequest UnsortedPage(const data::v1::Query& query, PageRequest page) {
  page.backward = false;
  page.limit = 0;
  const model::TokenRange rest{query.prefix().scan_from(), UINT64_MAX};
  page.keys.start = std::max(page.keys.start, model::TableRange(page.prefix->table, rest).start);
  return page;
}

// An item outside the prefix counts as scanned, so that the work of a page is bounded. A page ends
// at a round token, which tells next to nothing about such an item's key.
absl::StatusOr<data::v1::Response> ReadUnsortedPage(const PageRequest& page, Store& store) {
  constexpr model::Token kRoundTokens = UINT64_MAX << 40;
  data::v1::Response response;
  data::v1::Page& out = *response.mutable_page();
  out.set_is_unsorted(true);
  if (page.keys.empty()) return response;
  const auto iterator = store.NewIterator(/*fill_cache=*/false, page.keys);
  model::Token previous = 0;
  for (SeekToFirst(page, *iterator);
       iterator->Valid() && page.keys.Contains(ViewOf(iterator->key())); iterator->Next()) {
    const absl::string_view key = ViewOf(iterator->key());
    const model::Token round = model::TokenInKey(key) & kRoundTokens;
    if (std::exchange(previous, round) != round && IsPageFull(page, out)) {
      out.set_scan_next(round);
      break;
    }
    if (page.prefix->Contains(key)) {
      RETURN_IF_ERROR(AddItem(ViewOf(iterator->value()), page, store, &out));
    } else {
      out.set_scanned_bytes(out.scanned_bytes() + key.size() + iterator->value().size());
    }
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  return response;
}

absl::StatusOr<data::v1::Response> ReadQueryPage(const data::v1::Query& query, PageRequest page,
                                                 const TableInfo& table, Store& store,
                                                 const KeyOrder& order) {
  if (!page.is_hashed) return ReadPage(page, table, /*fill_cache=*/true, store);
  if (order.IsSorted(table.schema.id) && query.prefix().scan_from() == 0)
    return ReadSortedPage(page, table, store);
  RARE_BRANCH("prefix: a bucket is scanned until its keys are sorted");
  return ReadUnsortedPage(UnsortedPage(query, std::move(page)), store);
}

// No cache keeps the response to a request with `wants_time`. That to a watch's fill stays right
// for as long as its lease lasts.
bool AsksForChanges(const data::v1::Request& request, const PageRequest& page) {
  return (request.wants_time() || request.awaits_write()) && request.query().has_since() &&
         !page.keys.empty() && request.query().exclusive_start_key().empty() &&
         request.query().prefix().scan_from() == 0 && !page.index.has_value() &&
         !page.filter.has_value() && !page.projection.has_value() && page.limit == 0 &&
         !page.count_only;
}

// A full page ends between two log entries, so that its position covers whole entries.
absl::Status AddChangedItems(const RecentKeys::Writes& writes, const model::KeyPrefix& prefix,
                             const PageRequest& page, const TableInfo& table, Store& store,
                             data::v1::Page& out) {
  out.set_only_changes(true);
  std::set<absl::string_view> seen;
  uint64_t last_index = 0;
  for (const auto& [index, key] : writes) {
    if (index != last_index && PageBytes(out) >= kPageBytesMax) {
      out.set_more_changes(true);
      out.mutable_position()->set_index(last_index);
      break;
    }
    last_index = index;
    if (!prefix.Contains(key) || !page.keys.Contains(key) || !seen.insert(key).second) continue;
    const absl::StatusOr<std::string> value = store.Get(key);
    if (absl::IsNotFound(value.status())) {
      ASSIGN_OR_RETURN(*out.add_deleted_keys(), KeyItem(key, table));
      out.set_scanned_bytes(out.scanned_bytes() + key.size());
    } else {
      RETURN_IF_ERROR(value.ok() ? AddItem(*value, page, store, &out) : value.status());
    }
  }
  return absl::OkStatus();
}

// A query with a position and no prefix follows its whole table.
absl::StatusOr<data::v1::Response> ReadFollowed(const data::v1::Request& request, PageRequest page,
                                                const TableInfo& table, Store& store,
                                                const PrefixSources& sources) {
  const data::v1::Query& query = request.query();
  const model::KeyPrefix prefix = page.prefix.value_or(model::KeyPrefix{.table = table.schema.id});
  data::v1::ChangePosition position;
  position.set_index(store.state().applied.last.index);
  if (query.has_since()) position = sources.recent.Follow(prefix, position.index());
  const std::optional<RecentKeys::Writes> writes =
      AsksForChanges(request, page) ? sources.recent.After(prefix, query.since()) : std::nullopt;
  data::v1::Response response;
  if (!writes.has_value()) {
    ASSIGN_OR_RETURN(response, ReadQueryPage(query, std::move(page), table, store, sources.order));
    *response.mutable_page()->mutable_position() = position;
    return response;
  }
  *response.mutable_page()->mutable_position() = position;
  RETURN_IF_ERROR(AddChangedItems(*writes, prefix, page, table, store, *response.mutable_page()));
  return response;
}

absl::StatusOr<data::v1::Response> ReadPrefix(const data::v1::Request& request, PageRequest page,
                                              const TableInfo& table, Store& store,
                                              const PrefixSources& sources) {
  const data::v1::Prefix& asked = request.query().prefix();
  const model::Token last_token = page.is_hashed ? store.state().range->last : UINT64_MAX;
  data::v1::Response response;
  if (asked.purpose() == data::v1::Prefix::PURPOSE_READ) {
    if (page.is_hashed && sources.may_sort) RETURN_IF_ERROR(sources.order.Begin(table.schema.id));
    const bool is_sorted = !page.is_hashed || sources.order.IsSorted(table.schema.id);
    if (asked.stream() != 0 && (!is_sorted || table.schema.stream.id < asked.stream()) &&
        !MUTANT("feed-starts-before-history")) {
      return ErrorResponse(data::v1::ERROR_UNAVAILABLE,
                           "the partition is not ready for the bucket's feed yet");
    }
    ASSIGN_OR_RETURN(response, ReadFollowed(request, std::move(page), table, store, sources));
  }
  response.mutable_page()->set_last_token(last_token);
  return response;
}

absl::StatusOr<data::v1::Response> ReadItem(const data::v1::Get& get, const TableInfo& table,
                                            const model::TokenRange& range, Store& store,
                                            bool wants_time) {
  std::optional<model::Projection> projection;
  std::string key;
  model::Placeholders placeholders;
  const auto prepare = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(placeholders, MakePlaceholders(get.expressions()));
    if (!get.expressions().projection().empty()) {
      ASSIGN_OR_RETURN(projection,
                       model::Projection::Parse(get.expressions().projection(), &placeholders));
    }
    RETURN_IF_ERROR(placeholders.CheckAllUsed());
    RETURN_IF_ERROR(CheckKeyPaths(table.schema.key, std::nullopt, projection));
    ASSIGN_OR_RETURN(key, ItemKeyOf(get.key(), table, range));
    return absl::OkStatus();
  };
  if (absl::Status prepared = prepare(); !prepared.ok()) return StatusResponse(prepared);

  ASSIGN_OR_RETURN(data::v1::Response response, ReadWholeItem(key, store, wants_time));
  if (!projection.has_value() || !response.found()) return response;
  const auto item = model::DecodeItem(response.item());
  if (!item.ok()) return absl::DataLossError(item.status().message());
  response.set_item(model::EncodeItem(projection->Apply(*item)));
  return response;
}

}  // namespace

absl::StatusOr<std::string> ItemKeyOf(absl::string_view key, const TableInfo& table,
                                      const model::TokenRange& range) {
  ASSIGN_OR_RETURN(const Item given, model::DecodeItem(key));
  ASSIGN_OR_RETURN(const model::KeyView view, table.schema.ValidateKey(given));
  RETURN_IF_ERROR(CheckToken(model::TokenOfKey(table.schema.id, *view.partition), range));
  return model::EncodeItemKey(table.schema.id, view);
}

absl::StatusOr<std::string> KeyAttributesIn(absl::string_view key, const TableInfo& table) {
  return KeyItem(key, table);
}

absl::StatusOr<data::v1::Response> ReadWholeItem(const std::string& key, Store& store,
                                                 bool wants_time) {
  data::v1::Response response;
  const absl::StatusOr<std::string> value = store.Get(key);
  if (absl::IsNotFound(value.status())) return response;
  RETURN_IF_ERROR(value.status());
  ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(*value));
  response.set_found(true);
  response.set_item_version(stored.index);
  if (wants_time) response.set_written_us(stored.time_us);
  response.set_item(stored.item.data(), stored.item.size());
  return response;
}

bool SegmentTokens(const model::TokenRange& range, uint32_t segment, uint32_t segments,
                   model::TokenRange* tokens) {
  using Wide = unsigned __int128;
  const Wide ring = static_cast<Wide>(1) << 64;
  // The first token of a piece; `segments` gives the ring's end.
  const auto begin = [&](uint32_t piece) { return (ring * piece + segments - 1) / segments; };
  const Wide first = std::max<Wide>(range.first, begin(segment));
  const Wide limit = std::min<Wide>(static_cast<Wide>(range.last) + 1, begin(segment + 1));
  if (first >= limit) return false;
  *tokens = {static_cast<uint64_t>(first), static_cast<uint64_t>(limit - 1)};
  return true;
}

model::KeyRange ItemKeysOfRead(const data::v1::Request& request, const TableInfo& table,
                               const model::TokenRange& range) {
  if (request.has_get()) {
    const absl::StatusOr<std::string> key = ItemKeyOf(request.get().key(), table, range);
    return key.ok() ? model::KeyRange{*key, *key + '\0'} : model::KeyRange();
  }
  PageRequest page;
  const absl::Status prepared = PreparePage(request, table, range, &page);
  if (!prepared.ok() || page.keys.empty()) return {};
  if (!page.index.has_value()) return page.keys;
  if (page.index->codec().is_global()) return {};
  if (request.has_scan()) return model::TableRange(table.schema.id, range);
  const model::Token token = model::TokenInKey(page.keys.start);
  return model::TableRange(table.schema.id, {token, token});
}

Footprint FootprintOfPage(const data::v1::Request& request,
                          const std::shared_ptr<const TableInfo>& table,
                          const model::TokenRange& range, const KeyOrder& order) {
  PageRequest page;
  const data::v1::Query& query = request.query();
  if (!PreparePage(request, *table, range, &page).ok() ||
      query.prefix().purpose() != data::v1::Prefix::PURPOSE_READ ||
      (AsksForChanges(request, page) && query.since().series() != 0))
    return {};
  if (page.is_hashed && order.IsSorted(table->schema.id) && query.prefix().scan_from() == 0) {
    return {.page = RecordsOfPage(page).keys,
            .backward = page.backward,
            .fills_cache = true,
            .records_max = page.limit,
            .bytes_max = page.bytes_max + page.bytes_max / 4,
            .referred_key = [](absl::string_view key, absl::string_view) {
              return ItemKeyOfOrder(key);
            }};
  }
  if (page.is_hashed) page = UnsortedPage(query, std::move(page));
  Footprint footprint{.page = std::move(page.keys),
                      .backward = page.backward,
                      .fills_cache = request.has_query(),
                      .records_max = page.limit};
  if (!page.index.has_value() || !page.index->fetches()) return footprint;
  footprint.referred_key = [table](absl::string_view /*key*/, absl::string_view value) {
    const absl::StatusOr<Item> entry = DecodeItemValue(value);
    return entry.ok() ? model::EncodeItemKey(table->schema.id, table->schema.KeyOf(*entry)) : "";
  };
  return footprint;
}

absl::StatusOr<std::string> CollectionOfQuery(const data::v1::Query& query, const TableInfo& table,
                                              const model::TokenRange& range) {
  PageRequest page;
  RETURN_IF_ERROR(PrepareQuery(query, table, range, &page));
  const bool is_global = page.index.has_value() && page.index->codec().is_global();
  const model::TableId id = is_global ? page.index->codec().schema().id : table.schema.id;
  return model::TableRange(id, {page.token, page.token}).start;
}

absl::StatusOr<data::v1::Response> Read(const data::v1::Request& request, const TableInfo& table,
                                        const model::TokenRange& range, Store& store,
                                        const PrefixSources* prefixes) {
  if (request.has_get()) return ReadItem(request.get(), table, range, store, request.wants_time());
  PageRequest page;
  const absl::Status prepared = PreparePage(request, table, range, &page);
  if (!prepared.ok()) return StatusResponse(prepared);
  if (page.prefix.has_value()) return ReadPrefix(request, std::move(page), table, store, *prefixes);
  if (prefixes != nullptr && AsksForChanges(request, page))
    return ReadFollowed(request, std::move(page), table, store, *prefixes);
  // A scan would only push out what is read again.
  return ReadPage(page, table, request.has_query(), store);
}

}  // namespace ringleader
