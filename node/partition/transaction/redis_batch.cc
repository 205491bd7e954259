#include "node/partition/transaction/redis_batch.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "model/large_items.h"
#include "redis/items/batch.h"

namespace ringleader {
namespace {

static_assert(redis::kBatchOutcomeBytesMax <= kResultItemBytesMax,
              "a retry must find the replies in its write session");

std::optional<redis::BatchEffects> RunRedisBatch(const LeaderParts& leader,
                                                 const model::TableSchema& table,
                                                 const data::v1::TransactWrite& transaction) {
  const ReplicaContext& context = leader.context;
  const auto key_of = [&](const model::Item& key) -> absl::StatusOr<std::string> {
    ASSIGN_OR_RETURN(const model::KeyView view, table.ValidateKey(key));
    std::string encoded = model::EncodeItemKey(table.id, view);
    RETURN_IF_ERROR(CheckToken(model::TokenInKey(encoded), *context.state.stored().range));
    return encoded;
  };
  const auto owns = [&](const model::Item& key) { return key_of(key).ok(); };
  // Every key gets an action, whose evaluation makes the response wait for what was read here.
  const auto read = [&](const model::Item& key) -> absl::StatusOr<std::optional<std::string>> {
    ASSIGN_OR_RETURN(const std::string encoded, key_of(key));
    uint64_t seen_batch = 0;
    return leader.pipeline.CurrentItem(encoded, &seen_batch);
  };
  const int64_t earliest_us = context.EarliestMicros();
  const int64_t latest_us = context.LatestMicros();
  std::optional<redis::BatchEffects> effects =
      redis::RunBatch(transaction, {earliest_us / 1000, latest_us / 1000, owns, read});
  if (!effects.has_value()) return std::nullopt;
  for (data::v1::Request& action : effects->actions) action.set_table_id(table.id);
  effects->response.set_time_us(earliest_us);
  effects->response.set_latest_time_us(latest_us);
  return effects;
}

}  // namespace

void ExecuteRedisBatch(const LeaderParts& leader, TransactionParticipant& participant,
                       const TransactionPlan& plan, WaitingRequest waiting) {
  CHECK(!plan.refusal.has_value());
  const model::TableSchema& table = plan.tables.front()->schema;
  // In a user's table, the right to check an item would become the right to write any.
  if (!model::IsReservedTable(table.name) ||
      std::ranges::count(plan.tables, plan.tables.front()) != std::ssize(plan.tables)) {
    return leader.context.requests.AnswerWaiting(
        waiting, ErrorResponse(data::v1::ERROR_VALIDATION,
                               "Redis commands can run only in the table of one Redis database"));
  }
  std::optional<redis::BatchEffects> effects =
      RunRedisBatch(leader, table, waiting.pending.request.transact_write());
  if (effects.has_value() &&
      participant.ExecuteActions(waiting, effects->actions, std::move(effects->response)))
    return;
  // As with a failed condition, the write session keeps a late copy from running after all.
  leader.dispatch(std::move(waiting), {.kind = Evaluation::Kind::kNothing}, 0);
}

}  // namespace ringleader
