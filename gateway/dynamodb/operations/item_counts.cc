#include "gateway/dynamodb/operations/item_counts.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gateway/workers/data_path.h"

namespace ringleader::dynamodb {
namespace {

// These bound the cost of one DescribeTable, for the table and its indexes together.
constexpr uint64_t kCountedBytesMax = 32 << 20;
constexpr int kCountedPagesMax = 512;
constexpr uint32_t kCountedPageTimeoutMs = 2000;

// ItemCounter scans the table and then each index, one page at a time.
class ItemCounter : public std::enable_shared_from_this<ItemCounter> {
 public:
  ItemCounter(gateway::DataPath& path, meta::TableResponse described,
              Callback<meta::TableResponse> done)
      : path_(path), described_(std::move(described)), done_(std::move(done)) {
    const meta::Table& table = described_.table();
    if (table.state() != meta::TABLE_STATE_ACTIVE) return;
    for (const meta::Index& index : table.schema().indexes()) {
      if (index.state() == meta::INDEX_STATE_ACTIVE && !index.has_vector())
        waiting_.push_back({index.id(), index.name(), index.global()});
    }
    waiting_.push_back({table.id(), "", false});
  }

  void CountNext() {
    while (!waiting_.empty() && bytes_ + StatisticsOf(waiting_.back()).bytes() > kCountedBytesMax)
      waiting_.pop_back();
    if (waiting_.empty()) return done_(std::move(described_));
    counted_.Clear();
    ScanFrom("");
  }

 private:
  struct Source {
    uint64_t id = 0;
    std::string index;  // empty: the table
    bool is_global = false;
  };

  meta::Statistics& StatisticsOf(const Source& source) {
    auto& all = *described_.mutable_statistics();
    const auto found = std::ranges::find(all, source.id, &meta::Statistics::id);
    meta::Statistics& statistics = found == all.end() ? *all.Add() : *found;
    statistics.set_id(source.id);
    return statistics;
  }

  void ScanFrom(const std::string& key) {
    data::v1::Request request;
    request.set_table_id(described_.table().id());
    request.set_timeout_ms(kCountedPageTimeoutMs);
    request.set_unmetered(true);
    data::v1::Scan& scan = *request.mutable_scan();
    scan.set_count_only(true);
    scan.set_index_name(waiting_.back().index);
    scan.set_exclusive_start_key(key);
    if (waiting_.back().is_global) scan.set_consistency(data::v1::CONSISTENCY_EVENTUAL);
    path_.Execute(std::move(request), [self = shared_from_this()](data::v1::Response response) {
      self->TakePage(response);
    });
  }

  void TakePage(const data::v1::Response& response) {
    const data::v1::Page& page = response.page();
    if (response.error() != data::v1::ERROR_NONE) return done_(std::move(described_));
    counted_.set_items(counted_.items() + page.count());
    counted_.set_bytes(counted_.bytes() + page.scanned_bytes());
    bytes_ += page.scanned_bytes();
    if (page.last_evaluated_key().empty()) {
      meta::Statistics& statistics = StatisticsOf(waiting_.back());
      statistics.set_items(counted_.items());
      statistics.set_bytes(counted_.bytes());
      if (statistics.counted_ms() == 0) statistics.set_counted_ms(described_.table().created_ms());
      waiting_.pop_back();
      return CountNext();
    }
    if (bytes_ > kCountedBytesMax || ++pages_ > kCountedPagesMax)
      return done_(std::move(described_));
    ScanFrom(page.last_evaluated_key());
  }

  gateway::DataPath& path_;
  meta::TableResponse described_;
  Callback<meta::TableResponse> done_;
  std::vector<Source> waiting_;  // the last one is being counted
  meta::Statistics counted_;     // of that one
  uint64_t bytes_ = 0;
  int pages_ = 0;
};

}  // namespace

void CountItems(gateway::DataPath& path, meta::TableResponse described,
                Callback<meta::TableResponse> done) {
  std::make_shared<ItemCounter>(path, std::move(described), std::move(done))->CountNext();
}

}  // namespace ringleader::dynamodb
