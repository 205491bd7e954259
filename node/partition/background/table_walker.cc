#include "node/partition/background/table_walker.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/codec/index_codec.h"
#include "model/item_codec.h"
#include "model/large_items.h"
#include "model/vector.h"
#include "node/execution/index_reads.h"
#include "node/execution/stamps.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/records.h"

namespace ringleader {
namespace {

// The average bytes per second that the passes over one table of one partition may read, and the
// shortest pause.
constexpr uint64_t kExpiryBytesPerSecond = 1 << 20;
constexpr Duration kExpiryPauseMin = std::chrono::seconds(2);
constexpr uint64_t kCountBytesPerSecond = 32 << 10;
constexpr Duration kCountPauseMin = std::chrono::seconds(3);
// DynamoDB refreshes its sizes at this interval.
constexpr Duration kWalkPauseMax = std::chrono::hours(6);
// Stepping over deleted keys takes time without reading bytes, so the pause is also a multiple of
// the time spent.
constexpr int kPausePerBusy = 20;
// Each step counts as at least this many bytes, which bounds the number of empty tables in a turn.
constexpr uint64_t kStepBytesMin = 4096;
constexpr size_t kExpiryDeletesMax = 4096;
constexpr uint64_t kExpiryDeletesPerTurn = 2048;
// A turn ends after this many refusals to read, which bounds its cost among many tables.
constexpr int kRefusalsPerTurn = 8;

constexpr uint64_t kCreditPerWrittenByte = 4;
constexpr uint64_t kCreditBytesMax = 256 << 20;
constexpr uint64_t kPaidStepBytesMax = 16 << 20;
// Expiry times are whole seconds, so more frequent passes would find nothing.
constexpr Duration kPaidPauseMin = std::chrono::seconds(1);
// DynamoDB ignores older expiry times, which are likely to be mistakes.
constexpr int64_t kExpiredSecondsMax = int64_t{5} * 365 * 24 * 3600;

data::v1::Request ExpiryDelete(const model::TableSchema& table, const model::Item& item,
                               int64_t now_seconds) {
  data::v1::Request request;
  request.set_table_id(table.id);
  request.set_schema_version(table.version);
  request.mutable_delete_()->set_key(model::EncodeItem(table.CopyKey(table.KeyOf(item))));
  if (MUTANT("expiry-is-unconditional")) return request;
  model::Item values;
  values.Set(":oldest",
             model::AttributeValue::Number(model::Decimal(now_seconds - kExpiredSecondsMax)));
  values.Set(":now", model::AttributeValue::Number(model::Decimal(now_seconds)));
  data::v1::Expressions& expressions = *request.mutable_delete_()->mutable_expressions();
  expressions.set_condition("#expiry BETWEEN :oldest AND :now");
  (*expressions.mutable_names())["#expiry"] = table.expiry_attribute;
  expressions.set_values(model::EncodeItem(values));
  return request;
}

// An item whose expiry time was changed or removed in the meantime survives.
data::v1::Request EvictionDelete(const model::TableSchema& table, const model::Item& item,
                                 const model::AttributeValue& expiry) {
  data::v1::Request request = ExpiryDelete(table, item, 0);
  model::Item values;
  values.Set(":oldest", expiry);
  values.Set(":now", expiry);
  request.mutable_delete_()->mutable_expressions()->set_values(model::EncodeItem(values));
  return request;
}

}  // namespace

void TableWalker::FindTables() {
  if (std::exchange(tables_revision_, context_.state.tables_revision()) ==
      context_.state.tables_revision())
    return;
  const AppliedTables& tables = context_.state.tables();
  std::erase_if(walks_, [&](const auto& walk) { return tables.retired().Contains(walk.first); });
  for (auto& [id, walk] : walks_) {
    if (walk.table == tables.Get(id)) continue;
    walk = Walk{.table = tables.Get(id)};
    MarkChanged(walk);
  }
  context_.place.background->statistics.ForgetRetired(context_.group, tables.retired());
}

void TableWalker::FindWritten() {
  const replication::Index before = std::exchange(followed_, context_.state.applied_index());
  if (before == followed_) return;
  for (const auto& [id, use] : context_.state.stored_tables().uses()) {
    if (use.written <= before) continue;
    Walk& walk = walks_[use.table];
    if (walk.table == nullptr) walk.table = context_.state.tables().Get(use.table);
    if (use.written > walk.began_at) MarkChanged(walk);
  }
}

void TableWalker::MarkChanged(Walk& walk) const {
  if (std::exchange(walk.is_changed, true)) return;
  for (const uint64_t id : KeyIdsOf(*walk.table)) {
    if (id != walk.table->replication.id)
      context_.place.background->statistics.Outdate(context_.group, id);
  }
}

bool TableWalker::IsDue(const Walk& walk, const Instant& now) const {
  if (!walk.remaining.empty() || walk.began_at == 0) return true;
  if (WaiterElapsed(walk.ended, now) < walk.pause) return false;
  if (walk.eviction.has_work() && EnforcesLimit(walk.table->schema)) return true;
  return walk.is_changed || IsOverdue(walk);
}

bool TableWalker::IsOverdue(const Walk& walk) const {
  return walk.earliest_expiry.has_value() && now_seconds_.has_value() &&
         *walk.earliest_expiry <= model::Decimal(*now_seconds_);
}

bool TableWalker::EnforcesLimit(const model::TableSchema& table) const {
  return table.bytes_max != 0 && !model::IsReservedTable(table.name);
}

// Eviction never yields, because the table would outgrow its limit.
bool TableWalker::IsOutOfDeletes(const Walk& walk) const {
  const model::TableSchema& table = walk.table->schema;
  return deletes_left_ == 0U && !table.expiry_attribute.empty() && !EnforcesLimit(table);
}

bool TableWalker::BeginTurn() {
  BackgroundWork* const background = context_.place.background;
  if (background == nullptr || !context_.state.store().failure().ok()) return false;
  FindTables();
  deletes_left_.reset();
  now_seconds_ = background->time.EarliestSeconds();
  for (const auto& [id, items] : std::exchange(deletes_->expired, {})) {
    if (walks_.contains(id)) context_.state.redis_key_counts().NoteExpired(id, items);
  }
  return true;
}

absl::Status TableWalker::FollowWrites() {
  if (context_.state.expiring_writes().empty() || !BeginTurn()) return absl::OkStatus();
  for (const auto& [id, written] : context_.state.expiring_writes().Take()) {
    const auto found = walks_.find(id);
    if (found == walks_.end()) continue;
    Walk& walk = found->second;
    if (!walk.earliest_expiry.has_value() ||
        (written.earliest_expiry.has_value() && *written.earliest_expiry < *walk.earliest_expiry)) {
      walk.earliest_expiry = written.earliest_expiry;
    }
    const uint64_t earned = kCreditPerWrittenByte * written.bytes;
    walk.credit_bytes = std::min(walk.credit_bytes + earned, kCreditBytesMax);
    // Saved credit is spent gradually, so that no request waits for a long step.
    RETURN_IF_ERROR(SpendCredit(walk, std::min(2 * earned, kPaidStepBytesMax)));
  }
  return absl::OkStatus();
}

bool TableWalker::WantsCredit(const Walk& walk) const {
  if (walk.credit_bytes == 0) return false;
  if (!walk.remaining.empty()) return walk.began_overdue || IsOverdue(walk);
  return IsOverdue(walk) && WaiterElapsed(walk.ended, context_.Now()) >= kPaidPauseMin;
}

absl::Status TableWalker::SpendCredit(Walk& walk, uint64_t bytes_max) {
  if (!WantsCredit(walk)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t bytes, Continue(walk, std::min(walk.credit_bytes, bytes_max)));
  walk.credit_bytes -= std::min(walk.credit_bytes, bytes);
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> TableWalker::Continue(Walk& walk, uint64_t bytes_max) {
  if (walk.remaining.empty()) BeginPass(walk);
  uint64_t bytes = 0;
  const Instant began = context_.Now();
  RETURN_IF_ERROR(Step(walk, bytes_max, &bytes));
  bytes = std::max(bytes, kStepBytesMin);
  walk.charged_bytes += bytes;
  walk.busy += WaiterElapsed(began, context_.Now());
  if (walk.remaining.empty()) EndPass(walk);
  return bytes;
}

absl::Status TableWalker::Advance() {
  if (!BeginTurn()) return absl::OkStatus();
  const Instant now = context_.Now();
  FindWritten();
  context_.place.background->statistics.SetCounted(context_.group,
                                                   context_.place.store.clock.WallMicros() / 1000);
  const uint64_t bytes_max = context_.place.options.walk_step_bytes;
  uint64_t bytes = 0;
  int refusals = 0;
  auto next = walks_.upper_bound(last_table_);
  for (size_t left = walks_.size(); left > 0 && bytes < bytes_max && refusals < kRefusalsPerTurn;
       --left, ++next) {
    if (next == walks_.end()) next = walks_.begin();
    auto& [id, walk] = *next;
    if (!IsDue(walk, now) && !WantsCredit(walk)) continue;
    const bool expires = !walk.table->schema.expiry_attribute.empty();
    const uint64_t deletes = expires ? Admit(Budget::kExpiry, id, kExpiryDeletesPerTurn) : 0;
    deletes_left_ = deletes;
    if (IsOutOfDeletes(walk)) continue;
    RETURN_IF_ERROR(SpendCredit(walk, bytes_max));
    const bool reads = IsDue(walk, now) && !IsOutOfDeletes(walk);
    if (reads && Admit(Budget::kReading, id) == 0) {
      ++refusals;
    } else if (reads) {
      last_table_ = id;
      ASSIGN_OR_RETURN(const uint64_t read, Continue(walk, bytes_max - bytes));
      bytes += read;
      Charge(Budget::kReading, id, read);
    }
    if (expires) Charge(Budget::kExpiry, id, deletes - *deletes_left_);
  }
  return absl::OkStatus();
}

// Each term starts at a different token, so frequent elections do not starve the end of a large
// table.
void TableWalker::BeginPass(Walk& walk) const {
  walk = Walk{.table = walk.table,
              .began_at = context_.state.applied_index(),
              .counted_ms = context_.place.store.clock.WallMicros() / 1000,
              .eviction = walk.eviction,
              .credit_bytes = walk.credit_bytes,
              .began_overdue = IsOverdue(walk)};
  const model::TableSchema& table = walk.table->schema;
  const model::TokenRange& tokens = *context_.state.stored().range;
  const model::Token start = tokens.first + model::Xxh64(table.name, term_) %
                                                std::max<uint64_t>(tokens.last - tokens.first, 1);
  const model::KeyRange upper = model::TableRange(table.id, {start, tokens.last});
  walk.remaining.push_back({table.id, upper});
  walk.remaining.push_back({table.id, {model::TableRange(table.id, tokens).start, upper.start}});
  for (const model::IndexCodec& index : model::IndexCodec::AllOf(table)) {
    walk.remaining.push_back({index.schema().id, model::TableRange(index.schema().id, tokens)});
  }
}

absl::Status TableWalker::Step(Walk& walk, uint64_t bytes_max, uint64_t* bytes) {
  Store& store = context_.state.store();
  const model::TableSchema& table = walk.table->schema;
  const bool evicts = EnforcesLimit(table);
  for (; !walk.remaining.empty(); walk.remaining.pop_front()) {
    Segment& segment = walk.remaining.front();
    const bool expires = segment.id == table.id && !table.expiry_attribute.empty();
    Size& size = walk.sizes[segment.id];
    const auto iterator = store.NewIterator(false, segment.keys);
    for (iterator->Seek(segment.keys.start);
         iterator->Valid() && segment.keys.Contains(ViewOf(iterator->key())); iterator->Next()) {
      if (*bytes >= bytes_max ||
          (expires && (deletes_->unanswered >= kExpiryDeletesMax || IsOutOfDeletes(walk)))) {
        segment.keys.start = std::string(ViewOf(iterator->key()));
        store.Prefetch(segment.keys, *bytes);
        return absl::OkStatus();
      }
      ASSIGN_OR_RETURN(const model::Item item, DecodeItemValue(ViewOf(iterator->value())));
      *bytes += std::max<uint64_t>(iterator->value().size(), kBudgetedItemBytesMin);
      if (expires && evicts) {
        ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(ViewOf(iterator->value())));
        if (Evict(walk, item, stored.index)) continue;
      }
      ++size.items;
      size.bytes += model::BilledBytes(table, item);
      if (expires && walk.table->replication.id != 0) {
        RETURN_IF_ERROR(CheckGlobalExpiry(walk, ViewOf(iterator->key()), item));
      } else if (expires) {
        CheckExpiry(walk, item);
        if (KeptItems::CountsIn(*walk.table))
          context_.state.kept_items().NoteStored(ViewOf(iterator->key()), item);
      }
    }
    RETURN_IF_ERROR(store.CheckIterator(*iterator));
  }
  return absl::OkStatus();
}

bool TableWalker::HasExpired(Walk& walk, const model::Item& item, std::optional<int64_t> seconds) {
  const model::AttributeValue* expiry = item.Find(walk.table->schema.expiry_attribute);
  if (expiry == nullptr || !expiry->is_number()) return false;
  const model::Decimal& at = expiry->number();
  if (seconds.has_value() && at < model::Decimal(*seconds - kExpiredSecondsMax)) return false;
  // An item that is deleted now counts too, so that a delete that fails is tried again.
  if (!walk.earliest_expiry.has_value() || at < *walk.earliest_expiry) walk.earliest_expiry = at;
  return seconds.has_value() && at <= model::Decimal(*seconds);
}

void TableWalker::CheckExpiry(Walk& walk, const model::Item& item) {
  if (!HasExpired(walk, item, now_seconds_)) return;
  walk.expired_bytes += std::max<uint64_t>(model::ItemBytes(item), kBudgetedItemBytesMin);
  SubmitDelete(ExpiryDelete(walk.table->schema, item, *now_seconds_),
               context_.place.background->expired_items);
}

absl::Status TableWalker::CheckGlobalExpiry(Walk& walk, absl::string_view key,
                                            const model::Item& item) {
  if (!HasExpired(walk, item, now_seconds_)) return absl::OkStatus();
  BackgroundWork& background = *context_.place.background;
  const int64_t limit_us = background.time.ExpiryLimitMicros(walk.table->record.id);
  const int64_t seconds = std::min(*now_seconds_, limit_us / 1'000'000);
  if (!HasExpired(walk, item, seconds)) return absl::OkStatus();
  // The item's region may have turned expiry off before it wrote the item.
  ASSIGN_OR_RETURN(const bool is_unconfirmed,
                   IsForeignAfter(limit_us, key, *walk.table, context_.state.store()));
  if (!is_unconfirmed)
    SubmitDelete(ExpiryDelete(walk.table->schema, item, seconds), background.expired_items);
  return absl::OkStatus();
}

bool TableWalker::Evict(Walk& walk, const model::Item& item, uint64_t index) {
  const model::TableSchema& table = walk.table->schema;
  const model::AttributeValue* expiry = item.Find(table.expiry_attribute);
  if (expiry == nullptr || !expiry->is_number()) return false;
  // An expired item is deleted now, so no other has to make room for it.
  if (now_seconds_.has_value() && expiry->number() <= model::Decimal(*now_seconds_)) {
    CheckExpiry(walk, item);
    return true;
  }
  if (!walk.eviction.Evicts(index, model::ItemBytes(item))) return false;
  SubmitDelete(EvictionDelete(table, item, *expiry), context_.place.background->evicted_items);
  return true;
}

void TableWalker::SubmitDelete(data::v1::Request request, StripedCounter& deleted) {
  ++deletes_->unanswered;
  const uint64_t table = request.table_id();
  const bool is_expiry = &deleted == &context_.place.background->expired_items;
  if (is_expiry && deletes_left_ > 0U) --*deletes_left_;
  expire_({std::move(request), context_.Now(),
           [deletes = deletes_, &deleted, table, is_expiry](const data::v1::Response& response) {
             --deletes->unanswered;
             if (response.error() != data::v1::ERROR_NONE) return;
             deleted.Add();
             if (is_expiry) ++deletes->expired[table];
           }});
}

void TableWalker::Publish(const Walk& walk) const {
  for (const auto& [id, size] : walk.sizes)
    context_.place.background->statistics.SetSize(context_.group, id, size.items, size.bytes,
                                                  walk.counted_ms, !walk.is_changed);
}

void TableWalker::EndPass(Walk& walk) const {
  Publish(walk);
  const bool expires = !walk.table->schema.expiry_attribute.empty();
  // The next pass will not read the expired items again, so they do not lengthen the pause.
  const uint64_t kept_bytes = walk.charged_bytes - std::min(walk.charged_bytes, walk.expired_bytes);
  const Duration busy =
      walk.busy * static_cast<int64_t>(100 * kept_bytes / walk.charged_bytes) / 100;
  const Duration paced =
      std::chrono::seconds(kept_bytes / (expires ? kExpiryBytesPerSecond : kCountBytesPerSecond));
  walk.pause = std::clamp(std::max(paced, kPausePerBusy * busy),
                          expires ? kExpiryPauseMin : kCountPauseMin, kWalkPauseMax);
  walk.ended = context_.Now();
  const model::TableSchema& table = walk.table->schema;
  if (!EnforcesLimit(table)) return;
  const model::TokenRange& tokens = *context_.state.stored().range;
  const double part = static_cast<double>(tokens.last - tokens.first) / 0x1p64;
  const double share = std::min(part * static_cast<double>(table.bytes_max), 0x1p63);
  walk.eviction = walk.eviction.Next(walk.sizes[table.id].bytes, static_cast<uint64_t>(share));
}

}  // namespace ringleader
