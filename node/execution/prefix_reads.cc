#include "node/execution/prefix_reads.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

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

}  // namespace

PageRequest RecordsOfPage(const PageRequest& page) {
  PageRequest records{.keys = KeyOrderRange(*page.prefix), .backward = page.backward};
  if (!page.start_key.empty()) StartAfter(KeyOrderKey(page.start_key), &records);
  return records;
}

PageRequest UnsortedPage(const data::v1::Query& query, PageRequest page) {
  page.backward = false;
  page.limit = 0;
  const model::TokenRange rest{query.prefix().scan_from(), UINT64_MAX};
  page.keys.start = std::max(page.keys.start, model::TableRange(page.prefix->table, rest).start);
  return page;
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

}  // namespace ringleader
