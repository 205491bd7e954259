#include "node/partition/state/redis_usage_reads.h"

#include "common/base/status.h"
#include "model/large_items.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"
#include "node/partition/state/stored_redis_keys.h"
#include "ringleader/data/v1/redis.pb.h"

namespace ringleader {
namespace {

absl::StatusOr<data::v1::Response> CountRedisKeys(uint64_t table, const ReplicaContext& context) {
  RedisKeyCounts& counts = context.state.redis_key_counts();
  ASSIGN_OR_RETURN(const KeyTally* const tally, counts.Count(table, kUsageStepBytes));
  data::v1::Response response;
  response.mutable_page()->set_is_counting(tally == nullptr);
  if (tally == nullptr) return response;
  const KeyTally::Live live = tally->LiveAt(context.EarliestMicros() / 1000);
  data::v1::RedisUsage usage;
  usage.set_partition(context.group);
  usage.set_keys(live.sum.keys);
  usage.set_bytes(live.sum.bytes);
  usage.set_volatile_keys(live.sum.volatile_keys);
  usage.set_time_to_live_ms(live.time_to_live_ms);
  usage.set_stored_keys(tally->keys());
  usage.set_expired_keys(counts.ExpiredOf(table).keys);
  usage.set_expired_since_us(counts.ExpiredOf(table).since_us);
  response.mutable_page()->set_count(tally->keys());
  response.mutable_page()->add_items(usage.SerializeAsString());
  return response;
}

std::string EncodeKeySample(const StoredRedisKey& key) {
  data::v1::RedisKeySample sample;
  sample.set_name(key.weight.name);
  sample.set_bytes(key.weight.bytes);
  sample.set_ends_ms(key.weight.ends_ms);
  sample.set_is_volatile(key.weight.is_volatile);
  sample.set_item_version(key.item_version);
  sample.set_written_ms(key.written_ms);
  sample.set_page_slot(key.weight.space.slot);
  sample.set_page_generation(key.weight.space.generation);
  return sample.SerializeAsString();
}

absl::StatusOr<data::v1::Response> SampleRedisKeys(const data::v1::Scan& scan,
                                                   const TableInfo& table,
                                                   const ReplicaContext& context) {
  const model::TokenRange tokens = context.state.stored().range.value_or(model::TokenRange());
  model::KeyRange range = model::TableRange(table.schema.id, tokens);
  if (!scan.exclusive_start_key().empty()) {
    const absl::StatusOr<std::string> start = ItemKeyOf(scan.exclusive_start_key(), table, tokens);
    if (!start.ok()) return StatusResponse(start.status());
    range.start = *start + '\0';
  }
  data::v1::Response response;
  data::v1::Page& page = *response.mutable_page();
  const int64_t now_ms = context.EarliestMicros() / 1000;
  const auto add = [&](const StoredRedisKey& key) {
    if (key.weight.bytes > 0 && key.counts_through_ms >= now_ms)
      page.add_items(EncodeKeySample(key));
    page.set_scanned_count(page.scanned_count() + 1);
    return page.scanned_count() < scan.limit();
  };
  ASSIGN_OR_RETURN(const std::optional<std::string> last,
                   VisitRedisKeys(context.state.store(), range, kUsageStepBytes, add));
  if (last.has_value()) {
    ASSIGN_OR_RETURN(*page.mutable_last_evaluated_key(), KeyAttributesIn(*last, table));
  }
  return response;
}

}  // namespace

absl::StatusOr<data::v1::Response> ReadRedisUsage(const data::v1::Scan& scan,
                                                  const TableInfo& table,
                                                  const ReplicaContext& context) {
  if (!model::IsReservedTable(table.schema.name))
    return ErrorResponse(data::v1::ERROR_VALIDATION, "The table is not that of a Redis database");
  return scan.limit() == 0 ? CountRedisKeys(table.schema.id, context)
                           : SampleRedisKeys(scan, table, context);
}

}  // namespace ringleader
