#include "node/partition/queue/footprints.h"

#include <utility>

#include "client/protocol/transactions.h"
#include "node/execution/evaluate.h"
#include "node/execution/reads.h"
#include "node/execution/stamps.h"
#include "node/storage/stream_records.h"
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

Footprint FootprintOfChanges(const data::v1::ReadChanges& read, const PartitionState& state) {
  const auto last = state.streams().find(read.stream());
  if (last == state.streams().end() || read.start() == data::v1::ReadChanges::START_LATEST)
    return {};
  return {.page = {StreamRecordKey(read.stream(), read.sequence()),
                   StreamRecordKey(read.stream(), last->second + 1)},
          .records_max = read.limit()};
}

}  // namespace

Footprint FootprintOf(const data::v1::Request& request, const PartitionState& state) {
  if (request.has_search() || request.has_deliver_index() || request.scan().counts_redis_keys() ||
      request.scan().has_stamped())
    return {};
  if (request.has_internal()) return FootprintOfStep(request.internal());
  if (request.has_read_changes()) return FootprintOfChanges(request.read_changes(), state);
  if (request.has_query() || request.has_scan()) {
    data::v1::Response error;
    const auto table = state.FindTable(request, /*is_current=*/false, &error);
    if (table == nullptr) return {};
    return FootprintOfPage(request, table, state.stored().range.value_or(model::TokenRange()));
  }
  Footprint footprint{.is_blind = true};
  if (!client::IsTransaction(request)) {
    AddItemKeys(request, state, footprint);
  } else if (client::CheckTransactionShape(request).ok()) {
    for (const data::v1::Request& action : client::ActionsOf(request))
      AddItemKeys(action, state, footprint);
  }
  return footprint;
}

}  // namespace ringleader
