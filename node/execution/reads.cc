#include "node/execution/reads.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/codec/key_codec.h"
#include "model/error.h"
#include "model/expression/key_condition.h"
#include "model/expression/key_paths.h"
#include "model/item_codec.h"
#include "model/vector.h"
#include "node/execution/evaluate.h"
#include "node/execution/index_reads.h"
#include "node/execution/page_reads.h"
#include "node/execution/prefix_reads.h"

namespace ringleader {
namespace {

using model::Item;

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
