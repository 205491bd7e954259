#include "gateway/redis/execution/scan_window.h"

#include <algorithm>
#include <tuple>

#include "common/base/check.h"
#include "gateway/redis/execution/scans.h"
#include "model/codec/key_codec.h"

namespace ringleader::redis {
namespace {

ItemSummary SummaryOfName(const std::string& name) {
  const std::optional<model::Item> item = ItemOf(name, Value{std::string()});
  CHECK(item.has_value());
  std::optional<ItemSummary> summary = ItemSummaryOf(*item);
  CHECK(summary.has_value());
  return *std::move(summary);
}

void SortWithoutRepeats(std::vector<ScanWindow::Entry>& entries) {
  const auto order = [](const ScanWindow::Entry& entry) {
    return std::tie(entry.position, entry.summary.key);
  };
  std::ranges::sort(entries, {}, order);
  const auto is_same = [](const ScanWindow::Entry& left, const ScanWindow::Entry& right) {
    return left.summary.key == right.summary.key;
  };
  entries.erase(std::unique(entries.begin(), entries.end(), is_same), entries.end());
}

}  // namespace

ScanWindow::ScanWindow(Store& store, int database, const Keyspace& keyspace)
    : store_(store), database_(database) {
  for (const auto& [key, slot] : keyspace.slots()) {
    if (key.database == database && slot.value.has_value())
      own_.push_back({{}, SummaryOfName(key.name)});
  }
}

ScanWindow::Position ScanWindow::PositionOf(uint64_t cursor) const {
  const std::optional<model::Item> start = StartKeyOf(cursor);
  if (!start.has_value()) return {};
  return {model::TokenOfKey(table_id_.value_or(0), *start->Find(kSlotAttribute)),
          start->Find(kSortAttribute)->binary()};
}

void ScanWindow::Fetch(uint64_t cursor, int64_t count, Done done) {
  const auto fetched = static_cast<uint32_t>(
      std::clamp<int64_t>(count, table_id_.has_value() ? kScanPageKeys : 1, kTransactionKeysMax));
  auto take = [this, cursor, then = std::move(done)](absl::StatusOr<Store::Page> page) mutable {
    if (!page.ok()) return then(page.status());
    store_.FindTableId(database_, [this, cursor, read = *std::move(page),
                                   last = std::move(then)](uint64_t table_id) mutable {
      UseTable(table_id);
      Take(cursor, std::move(read));
      last(absl::OkStatus());
    });
  };
  store_.Scan(database_, cursor, fetched, std::move(take));
}

void ScanWindow::UseTable(uint64_t table_id) {
  if (std::exchange(table_id_, table_id) == table_id) return;
  for (Entry& entry : own_) entry.position = PositionOf(entry.summary.cursor);
  SortWithoutRepeats(own_);
}

void ScanWindow::Take(uint64_t cursor, Store::Page page) {
  begin_ = cursor;
  end_ = page.cursor;
  const auto first = std::ranges::lower_bound(own_, PositionOf(begin_), {}, &Entry::position);
  const auto last =
      std::ranges::lower_bound(first, own_.end(), PositionOf(end_), {}, &Entry::position);
  entries_.assign(first, end_ == 0 ? own_.end() : last);
  // Keys expire by the transaction's time, which is earlier than that of the scan.
  for (std::vector<ItemSummary>* const keys : {&page.keys, &page.expired}) {
    for (ItemSummary& key : *keys) entries_.push_back({PositionOf(key.cursor), std::move(key)});
  }
  SortWithoutRepeats(entries_);
}

std::optional<absl::Span<const ScanWindow::Entry>> ScanWindow::From(uint64_t cursor) const {
  if (!table_id_.has_value()) return std::nullopt;
  if (cursor == begin_) return absl::MakeConstSpan(entries_);
  const Position position = PositionOf(cursor);
  if (position < PositionOf(begin_) || (end_ != 0 && position >= PositionOf(end_)))
    return std::nullopt;
  const auto first = std::ranges::lower_bound(entries_, position, {}, &Entry::position);
  return absl::MakeConstSpan(entries_).subspan(first - entries_.begin());
}

}  // namespace ringleader::redis
