#include "node/partition/state/expiring_writes.h"

#include <algorithm>

#include "model/codec/key_codec.h"
#include "model/item_codec.h"
#include "node/background/scheduler.h"

namespace ringleader {
namespace {

constexpr uint64_t kWriteSampleGapBytesMax = 64 << 10;

}  // namespace

void ExpiringWrites::Note(absl::string_view key, absl::string_view item,
                          const AppliedTables& tables) {
  if (!IsItemKey(key)) return;
  unsampled_bytes_ += std::max<uint64_t>(item.size(), kBudgetedItemBytesMin);
  if (unsampled_bytes_ < gap_bytes_) return;
  const uint64_t bytes = std::exchange(unsampled_bytes_, 0);
  gap_bytes_ = random_.Below(kWriteSampleGapBytesMax);
  const auto table = tables.find(model::TableInKey(key));
  if (table == tables.end() || table->second->schema.expiry_attribute.empty()) return;
  Written& written = written_[table->first];
  written.bytes += bytes;
  const absl::StatusOr<model::Item> decoded = model::DecodeItem(item);
  const model::AttributeValue* const expiry =
      decoded.ok() ? decoded->Find(table->second->schema.expiry_attribute) : nullptr;
  if (expiry == nullptr || !expiry->is_number()) return;
  if (!written.earliest_expiry.has_value() || expiry->number() < *written.earliest_expiry)
    written.earliest_expiry = expiry->number();
}

}  // namespace ringleader
