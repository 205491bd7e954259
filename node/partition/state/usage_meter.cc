#include "node/partition/state/usage_meter.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "client/protocol/request_kind.h"
#include "model/bucket_keys.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"
#include "node/storage/stream_records.h"

namespace ringleader {
namespace {

constexpr Duration kUsagePeriod = std::chrono::seconds(2);
// A prime, so that a client's fixed pattern of requests does not bias the samples.
constexpr uint64_t kRequestsPerSample = 31;
// A page costs about as much as one small request for each 2 KiB that it reads.
constexpr uint64_t kPageBytesPerSample = kRequestsPerSample * 2048;
constexpr size_t kLoadSamples = 128;
// Each half must get at least an eighth.
constexpr uint64_t kSmallestShare = 8;
constexpr int kMedianSteps = 32;
// A move waits for a purge that frees this much and an eighth of the files. It waits for a limited
// time, because a purge needs disk space that only the move may bring.
constexpr uint64_t kAwaitedPurgeBytesMin = 1 << 20;
constexpr Duration kPurgeAwaitedFor = std::chrono::minutes(5);

}  // namespace

void UsageMeter::Count(const data::v1::Request& request, bool is_write) {
  // Every partition gets such a search, so a split would only add to the load.
  if (request.has_search() && request.search().has_first_token()) return;
  ++(is_write ? writes_ : reads_);
  // A few costly requests must fill the samples within seconds too.
  if (++requests_ % kRequestsPerSample == 0 || reads_ + writes_ <= kLoadSamples / 2)
    Sample(request, 1);
}

void UsageMeter::CountPage(const data::v1::Request& request, uint64_t bytes) {
  if (client::KindOfRequest(request) == client::RequestKind::kJobScan) return;
  unsampled_page_bytes_ += bytes;
  const uint64_t copies = unsampled_page_bytes_ / kPageBytesPerSample;
  unsampled_page_bytes_ %= kPageBytesPerSample;
  if (copies > 0) Sample(request, copies);
}

void UsageMeter::AddTimes(Duration busy, Duration parked) {
  busy_ += busy;
  parked_ += parked;
}

void UsageMeter::Sample(const data::v1::Request& request, uint64_t copies) {
  const std::optional<model::Token> token = TokenOf(request);
  for (; token.has_value() && copies > 0; --copies) {
    ++sampled_;
    if (samples_.size() < kLoadSamples) samples_.emplace_back();
    samples_[next_sample_++ % kLoadSamples] = *token;
  }
}

// A scan reads one partition after another, so it counts like one hot key.
std::optional<model::Token> UsageMeter::TokenOf(const data::v1::Request& request) const {
  const std::optional<model::TokenRange>& range = context_.state.stored().range;
  if (!range.has_value()) return std::nullopt;
  if (client::KindOfRequest(request) == client::RequestKind::kScan) return range->first;
  // Every partition gets the query of a hashed prefix, so no cut would divide that load.
  if (key_value::IsHashedPrefixQuery(request)) return std::nullopt;
  const bool is_transaction = request.transact_write().actions_size() > 0;
  const data::v1::Request& keyed = is_transaction ? request.transact_write().actions(0) : request;
  if (!keyed.has_get() && !keyed.has_put() && !keyed.has_update() && !keyed.has_delete_() &&
      !keyed.has_query())
    return std::nullopt;
  data::v1::Response error;
  const auto table = context_.state.FindTable(keyed, /*is_current=*/false, &error);
  if (table == nullptr) return std::nullopt;
  const std::string key = keyed.has_query() ? ItemKeysOfRead(keyed, *table, *range).start
                                            : KeyOfAction(keyed, *table).value_or("");
  if (key.size() < model::kKeyPrefixBytes || !range->Contains(model::TokenInKey(key)))
    return std::nullopt;
  return model::TokenInKey(key);
}

// The samples of a hot key are equal, so the cut is the nearest one between two distinct tokens.
std::optional<model::Token> UsageMeter::MedianOfLoad() const {
  if (samples_.size() < kLoadSamples) return std::nullopt;
  std::vector<model::Token> tokens = samples_;
  std::sort(tokens.begin(), tokens.end());
  const size_t middle = tokens.size() / 2;
  for (size_t distance = 0; distance <= middle - tokens.size() / kSmallestShare; ++distance) {
    for (const size_t cut : {middle - distance, middle + distance}) {
      if (tokens[cut - 1] != tokens[cut]) return tokens[cut];
    }
  }
  return std::nullopt;
}

uint64_t UsageMeter::ItemBytes(const std::vector<uint64_t>& ids,
                               const model::TokenRange& tokens) const {
  uint64_t bytes = 0;
  for (const uint64_t id : ids) {
    const model::KeyRange keys = model::TableRange(id, tokens);
    bytes += context_.state.store().ApproximateBytes(keys.start, keys.limit);
  }
  return bytes;
}

// Stream records are not divided by a split, so they can make a partition indivisible.
std::optional<model::Token> UsageMeter::MedianOfBytes() const {
  const model::TokenRange range = *context_.state.stored().range;
  const std::vector<uint64_t> ids = context_.state.UsedIds();
  const uint64_t total = ItemBytes(ids, range);
  if (total == 0 || range.first == range.last) return std::nullopt;
  model::TokenRange around = range;  // the token whose data holds the median byte is in it
  for (int step = 0; step < kMedianSteps && around.first < around.last; ++step) {
    const model::Token middle = around.first + (around.last - around.first) / 2;
    if (2 * ItemBytes(ids, {range.first, middle}) >= total) {
      around.last = middle;
    } else {
      around.first = middle + 1;
    }
  }
  const uint64_t below =
      around.first == range.first ? 0 : ItemBytes(ids, {range.first, around.first - 1});
  const uint64_t above =
      around.last == range.last ? 0 : ItemBytes(ids, {around.last + 1, range.last});
  if (std::max(below, above) * kSmallestShare < std::max(total, usage_.bytes)) return std::nullopt;
  return below >= above ? around.first : around.last + 1;
}

void UsageMeter::MeasureOwnBytes(const Instant& now) {
  const Store& store = context_.state.store();
  uint64_t foreign = 0;
  if (has_foreign_bytes_) {
    for (const model::KeyRange& keys : context_.state.foreign_ranges())
      foreign += store.ApproximateBytes(keys.start, keys.limit);
    has_foreign_bytes_ = context_.state.tables_to_purge() > 0 ||
                         (store.reclaimer() != nullptr && !store.reclaimer()->IsIdle());
  }
  // Receipts last only for minutes, and must not cause a split, which is permanent.
  const model::KeyRange receipts = CallReceiptKeys();
  const uint64_t all = store.ApproximateBytes();
  usage_.bytes =
      all - std::min(all, foreign + store.ApproximateBytes(receipts.start, receipts.limit));
  usage_.purges = has_foreign_bytes_ && foreign > std::max(kAwaitedPurgeBytesMin, all / 8) &&
                  WaiterElapsed(opened_, now) < kPurgeAwaitedFor;
}

// The parts change only with the table files, so an idle partition pays nothing for its tables.
void UsageMeter::MeasureKinds() {
  const Store& store = context_.state.store();
  const uint64_t all = store.ApproximateBytes();
  if (std::exchange(usage_.file_bytes, all) == all) return;
  std::vector<uint64_t> indexes;
  for (const auto& [id, use] : context_.state.stored_tables().uses()) {
    if (id != use.table && id != context_.state.tables().Get(use.table)->replication.id)
      indexes.push_back(id);
  }
  usage_.index_bytes = ItemBytes(indexes, model::TokenRange());
  usage_.stream_bytes.clear();
  for (const auto& [stream, last] : context_.state.streams()) {
    const uint64_t bytes =
        store.ApproximateBytes(StreamRecordKey(stream, 0), StreamRecordKey(stream + 1, 0));
    if (bytes > 0) usage_.stream_bytes[stream] = bytes;
  }
}

void UsageMeter::Maintain(const Instant& now, bool leads) {
  has_lagged_ |= context_.state.store().debt() > 0;
  const Duration elapsed = HolderElapsed(measured_, now);
  if (elapsed < kUsagePeriod || !context_.state.stored().range.has_value() ||
      !context_.state.store().failure().ok())
    return;
  measured_ = now;
  const double seconds = std::chrono::duration<double>(elapsed).count();
  usage_.reads = std::round(static_cast<double>(std::exchange(reads_, 0)) / seconds);
  usage_.writes = std::round(static_cast<double>(std::exchange(writes_, 0)) / seconds);
  MeasureOwnBytes(now);
  MeasureKinds();
  usage_.applier_share = 1.0 * std::exchange(busy_, Duration(0)) / elapsed;
  usage_.waiting_reads = 1.0 * std::exchange(parked_, Duration(0)) / elapsed;
  usage_.compactions_lag = std::exchange(has_lagged_, false);
  usage_.disk_bound = context_.state.store().is_disk_bound();
  usage_.divisible_by_load = std::exchange(sampled_, 0) > 0 && MedianOfLoad().has_value();
  const uint64_t change =
      std::max(usage_.bytes, judged_bytes_) - std::min(usage_.bytes, judged_bytes_);
  if (leads && change * kSmallestShare > judged_bytes_) {
    judged_bytes_ = usage_.bytes;
    usage_.divisible_by_bytes = MedianOfBytes().has_value();
  }
  context_.place.registry.SetUsage(context_.group, usage_);
}

}  // namespace ringleader
