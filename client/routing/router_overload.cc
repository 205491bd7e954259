// Requests whose node is busy: they wait in this client or at the node, and are not multiplied.
#include <algorithm>

#include "client/routing/router.h"
#include "client/routing/router_operation.h"
#include "common/probes/rare_branches.h"
#include "model/large_items.h"

namespace ringleader::client {
namespace {

// Held requests leave oldest first. In a lasting overload, each would otherwise be sent just before
// its deadline, and the node would work for nobody.
constexpr Duration kReleasedTimeLeftMin = std::chrono::milliseconds(500);

}  // namespace

// A write that may have been applied does not wait, because its sequence must stay open. Redis
// clients do not retry an error reply, and the callers of scans wait for each page.
bool Router::MayHold(const Operation& operation) const {
  if (operation.may_have_happened) return false;
  const data::v1::Request& request = operation.request;
  if (!options_.passes_throttling || request.is_patient() || request.has_scan() ||
      request.has_read_changes())
    return true;
  const MapTable* const table = map_.FindTable(operation.HeldKey(0).table);
  return table != nullptr && model::IsReservedTable(table->schema.name);
}

// An open sequence would keep the results of all later ones in the partition's session record.
void Router::Hold(Operation& operation, uint32_t retry_after_ms) {
  ReturnTicket(operation);
  SetExpiry(operation, operation.deadline);
  operation.was_held = true;
  held_.Refused(operation.HeldKey(operation.target.leader.node), operation.number,
                std::chrono::milliseconds(retry_after_ms));
}

// Others wait for the steps of a Redis transaction that has a priority, so they never join.
bool Router::JoinHeld(Operation& operation) {
  if (!MayHold(operation) || operation.first_action().has_priority()) return false;
  const Leader leader = map_.LeaderOf(*map_.FindPartition(operation.partition), Now());
  if (!held_.Join(operation.HeldKey(leader.node), operation.number)) return false;
  ReturnTicket(operation);
  SetExpiry(operation, operation.deadline);
  operation.was_held = true;
  operation.last_error = data::v1::ERROR_RESOURCE_EXHAUSTED;
  operation.last_message = "the node is overloaded with requests for this table";
  return true;
}

bool Router::ReleaseHeld(uint64_t number) {
  Operation* const operation = Find(number);
  if (operation == nullptr) return false;
  const Duration timeout = operation->deadline - operation->began;
  if (operation->deadline - Now() < std::min(timeout / 3, kReleasedTimeLeftMin)) {
    GiveUp(*operation, "too little time is left");
    return false;
  }
  operation->is_released = true;
  Attempt(*operation);
  return true;
}

bool Router::ExtendAttempt(Operation& operation) {
  const Duration* const progress = operation.ProgressAt(*operation.channel);
  if (progress == nullptr) return false;
  const Duration until = std::min(*progress + options_.attempt_timeout, operation.attempt_ends);
  if (until <= Now()) return false;
  RARE_BRANCH("client: an attempt waits at a busy partition");
  SetExpiry(operation, until);
  return true;
}

}  // namespace ringleader::client
