#include "node/partition/queue/footprints.h"

#include <utility>

#include "client/protocol/transactions.h"
#include "common/base/status.h"
#include "model/large_items.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"
#include "node/execution/stamps.h"
#include "node/partition/state/redis_usage_reads.h"
#include "node/partition/state/stream_reads.h"
#include "node/storage/reads/shared_reader.h"
#include "redis/items/batch.h"
#include "ringleader/node/v1/transaction.pb.h"

namespace ringleader {
namespace {

// Adds the item of a request or of a transaction's action, if this partition has it.
void AddItemKeys(const data::v1::Request& request, const PartitionState& state,
                 Footprint& footprint) {
  data::v1::Response error;
  const auto table = state.FindTable(request, /*is_current=*/false, &error);
  if (table == nullptr) return;
  absl::StatusOr<std::string> key = KeyOfAction(request, *table);
  const model::TokenRange range = state.stored().range.value_or(model::TokenRange());
  if (!key.ok() || !CheckToken(model::TokenInKey(*key), range).ok()) return;
  const bool has_stamp = table->replication.id != 0 && !request.has_get();
  footprint.is_blind &= !has_stamp && !request.has_unchanged() && IsBlindPut(request, *table);
  // A counter of Redis keys reads the old item when the write is applied.
  if (footprint.is_blind && model::IsReservedTable(table->schema.name))
    footprint.is_blind = state.redis_key_counts().Uncounted(table->schema.id).Contains(*key);
  if (has_stamp) footprint.keys.push_back(KeyUnder(table->replication.id, *key));
  footprint.keys.push_back(*std::move(key));
}

// The later steps read the same items shortly afterwards.
Footprint FootprintOfStep(const data::v1::Internal& internal) {
  Footprint footprint;
  node::v1::TransactionStep step;
  if (step.ParseFromString(internal.payload()) &&
      step.kind() == node::v1::TransactionStep::KIND_PREPARE) {
    for (const node::v1::LockedKey& locked : step.keys()) footprint.keys.push_back(locked.key());
  }
  return footprint;
}

Footprint FootprintOfRange(const data::v1::Request& request, const PartitionState& state) {
  data::v1::Response error;
  const auto table = state.FindTable(request, /*is_current=*/false, &error);
  if (table == nullptr) return {};
  if (request.scan().counts_redis_keys() && request.scan().limit() == 0) {
    return {.page = state.redis_key_counts().Uncounted(table->schema.id),
            .bytes_max = kUsageStepBytes};
  }
  const model::TokenRange range = state.stored().range.value_or(model::TokenRange());
  Footprint footprint = FootprintOfPage(request, table, range, state.key_order());
  const uint64_t stamps = table->replication.id;
  if (request.scan().has_stamped() && stamps != 0 && !footprint.page.empty()) {
    const Footprint more{
        .page = {KeyUnder(stamps, footprint.page.start), model::TableRange(stamps, range).limit},
        .records_max = footprint.records_max};
    footprint.read_more = [more](SharedReader& reader) { reader.LoadPage(more); };
  }
  return footprint;
}

// Only a run of the commands shows which pages of a large collection they need. Its effects are
// discarded. Its reads are not atomic, like those of a run at a gateway.
void AddRedisPages(const data::v1::TransactWrite& batch, const PartitionState& state,
                   Footprint& footprint) {
  data::v1::Response error;
  const auto table = state.FindTable(batch.actions(0), /*is_current=*/false, &error);
  if (table == nullptr || !model::IsReservedTable(table->schema.name)) return;
  footprint.read_more = [batch, table,
                         now_ms = state.stored().time_us / 1000](SharedReader& reader) {
    const auto owns = [](const model::Item& /*key*/) { return true; };
    const auto read = [&](const model::Item& key) -> absl::StatusOr<std::optional<std::string>> {
      ASSIGN_OR_RETURN(const model::KeyView view, table->schema.ValidateKey(key));
      const auto value = reader.Get(model::EncodeItemKey(table->schema.id, view));
      if (absl::IsNotFound(value.status())) return std::nullopt;
      RETURN_IF_ERROR(value.status());
      ASSIGN_OR_RETURN(const StoredItem stored, DecodeStoredItem(*value));
      return std::string(stored.item);
    };
    redis::RunBatch(batch, {now_ms, now_ms, owns, read});
  };
}

}  // namespace

Footprint FootprintOf(const data::v1::Request& request, const PartitionState& state) {
  if (request.has_search() || request.has_deliver_index()) return {};
  if (request.has_internal()) return FootprintOfStep(request.internal());
  if (request.has_read_changes()) return FootprintOfChanges(request.read_changes(), state);
  if (request.has_query() || request.has_scan()) return FootprintOfRange(request, state);
  Footprint footprint{.is_blind = true};
  if (!client::IsTransaction(request)) {
    AddItemKeys(request, state, footprint);
  } else if (client::CheckTransactionShape(request).ok()) {
    for (const data::v1::Request& action : client::ActionsOf(request))
      AddItemKeys(action, state, footprint);
    if (!request.transact_write().redis_batch().empty() && !footprint.keys.empty())
      AddRedisPages(request.transact_write(), state, footprint);
  }
  return footprint;
}

}  // namespace ringleader
