// The router's handling of requests that name several items.
#include <algorithm>
#include <utility>

#include "client/protocol/transactions.h"
#include "client/routing/incarnation.h"
#include "client/routing/reads/transact_get.h"
#include "client/routing/request_key.h"
#include "client/routing/router.h"
#include "client/routing/router_operation.h"

namespace ringleader::client {
namespace {

// A TransactGet that conflicts this often is canceled.
constexpr int kReadTransactionTriesMax = 5;

}  // namespace

// The request itself names the table that is being looked up, because that is where the router's
// questions to the metadata leader look for it.
bool Router::ResolveActions(Operation& operation) {
  if (operation.token.has_value()) return true;
  data::v1::Request& request = operation.request;
  auto& actions = MutableActionsOf(request);
  while (operation.action_tokens.size() < static_cast<size_t>(actions.size())) {
    data::v1::Request& action = actions[static_cast<int>(operation.action_tokens.size())];
    if (action.table_case() == data::v1::Request::kTableId) {
      request.set_table_id(action.table_id());
    } else {
      request.set_table_name(action.table_name());
    }
    const MapTable* table = UsableTable(operation);
    if (table == nullptr) return false;
    absl::Status valid = operation.action_tokens.empty()
                             ? CheckActionCount(request, LimitsOfTransaction(table->schema))
                             : absl::OkStatus();
    const auto token = TokenOfRequest(action, table->schema);
    valid.Update(token.status());
    if (!valid.ok()) {
      FinishWith(operation, data::v1::ERROR_VALIDATION, valid.message());
      return false;
    }
    operation.action_tokens.push_back(**token);
    operation.action_tables.push_back(action.table_name());
    action.set_table_id(table->schema.id);
    ResolveUnchanged(TableIncarnation(map_.formation(), table->schema.id), action);
  }
  request.clear_table();
  operation.token = HomeToken(request.transact_write(), operation.action_tokens.front());
  // The leader would decline a Redis batch that spans partitions. A request with a session may have
  // run before a split, so only the leader can answer it.
  const auto is_elsewhere = [&](model::Token token) {
    return map_.FindByToken(token) != map_.FindByToken(*operation.token);
  };
  if (!request.transact_write().redis_batch().empty() && !request.has_session() &&
      std::ranges::any_of(operation.action_tokens, is_elsewhere)) {
    Finish(operation, {});
    return false;
  }
  return true;
}

// Returns true if the read spans partitions. The parts then take the place of this attempt.
bool Router::ReadAcrossPartitions(Operation& operation) {
  if (options_.route == RouteMode::kCoordinators) return false;
  std::vector<uint64_t> partitions;
  for (const model::Token token : operation.action_tokens)
    partitions.push_back(map_.FindByToken(token)->id());
  if (std::ranges::count(partitions, partitions.front()) == std::ssize(partitions)) return false;
  ++operation.attempts;
  operation.target = {};
  const MapTable* first = map_.FindTable(ActionsOf(operation.request)[0].table_id());
  StartTransactGet(*this, operation.request, partitions,
                   first == nullptr ? TransactionLimits() : LimitsOfTransaction(first->schema),
                   operation.deadline, transact_gets_,
                   [this, number = operation.number](data::v1::Response response) {
                     if (Operation* found = Find(number)) Answered(*found, std::move(response));
                   });
  return true;
}

// A coordinator has retried already, and a caller that passes `unchanged` wants to see the change.
bool Router::RetriesCanceledRead(const Operation& operation) const {
  const auto compares = [](const data::v1::Request& get) { return get.has_unchanged(); };
  return operation.request.has_transact_get() && !operation.is_part &&
         !operation.target.is_coordinator && operation.cancellations < kReadTransactionTriesMax &&
         std::ranges::none_of(ActionsOf(operation.request), compares);
}

// The name may belong to a newer table by now, as in TableIsGone.
void Router::TableOfActionIsGone(Operation& operation, data::v1::Response response) {
  const uint64_t place = response.results().empty() ? UINT64_MAX : response.results(0).id();
  if (place >= operation.action_tables.size() || operation.action_tables[place].empty() ||
      operation.may_have_happened) {
    retry_.Answered();
    return Finish(operation, std::move(response));
  }
  if (operation.ticket.has_value()) {
    sessions_.End(*operation.ticket);
    operation.ticket.reset();
    operation.request.clear_session();
  }
  operation.request.set_table_name(operation.action_tables[place]);
  auto& actions = MutableActionsOf(operation.request);
  for (int i = 0; i < actions.size(); ++i) {
    if (operation.action_tables[i].empty()) continue;
    actions[i].set_table_name(operation.action_tables[i]);
    OutdateUnchanged(actions[i]);
  }
  operation.action_tables.clear();
  operation.action_tokens.clear();
  operation.token.reset();
  TableUnusable(operation, data::v1::ERROR_TABLE_NOT_FOUND, operation.request.table_name());
}

}  // namespace ringleader::client
