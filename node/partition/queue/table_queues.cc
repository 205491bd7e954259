#include "node/partition/queue/table_queues.h"

#include <algorithm>
#include <utility>

#include "client/protocol/transactions.h"
#include "model/large_items.h"

namespace ringleader {
namespace {

// The node counts as in use for this long after a client's request.
constexpr Duration kNodeInUseFor = std::chrono::seconds(1);
constexpr double kPressureRise = 0.1;
constexpr double kPressureFall = 0.02;
// Requests that name ever new tables are not counted beyond this.
constexpr size_t kCountedTablesMax = 16384;

}  // namespace

uint64_t QueuedTableOf(const data::v1::Request& request, const Registry& registry) {
  if (request.has_deliver_index() || request.has_internal()) return 0;
  if (request.has_read_changes()) return request.read_changes().table();
  const bool has_actions = client::IsTransaction(request) && !client::ActionsOf(request).empty();
  const data::v1::Request& named = has_actions ? client::ActionsOf(request)[0] : request;
  const auto reserved = named.has_priority() ? registry.FindTable(named.table_id()) : nullptr;
  if (reserved != nullptr && model::IsReservedTable(reserved->schema.name)) return 0;
  if (named.table_case() != data::v1::Request::kTableName) return named.table_id();
  const auto table = registry.FindTable(named.table_name());
  return table == nullptr ? 0 : table->record.id;
}

FairQueue& TableQueues::Of(Executor& applier) {
  const auto report = [this](const std::map<uint64_t, Duration>& times, bool is_overloaded) {
    MutexLock lock(mutex_);
    for (const auto& [table, time] : times) CountsOf(table).time += time;
    is_overloaded_ |= is_overloaded;
  };
  MutexLock lock(mutex_);
  return queues_.try_emplace(&applier, options_.fair, clock_, applier, write_debt_, report)
      .first->second;
}

TableQueues::Counts& TableQueues::CountsOf(uint64_t table) {
  return counts_[counts_.size() < kCountedTablesMax || counts_.contains(table) ? table : 0];
}

void TableQueues::Track(uint64_t table, PendingRequest& pending) {
  const client::RequestKind kind = client::KindOfRequest(pending.request);
  if (kind == client::RequestKind::kJobScan || pending.request.has_read_changes()) return;
  pending.respond = [this, table, kind,
                     respond = std::move(pending.respond)](data::v1::Response&& response) mutable {
    const data::v1::Error error = response.error();
    {
      MutexLock lock(mutex_);
      in_use_for_ = kNodeInUseFor;
      Counts& counts = CountsOf(table);
      if (error == data::v1::ERROR_RESOURCE_EXHAUSTED) {
        ++counts.throttled;
      } else if (error != data::v1::ERROR_WRONG_ROUTE && error != data::v1::ERROR_UNAVAILABLE) {
        ++(kind == client::RequestKind::kWrite ? counts.writes : counts.reads);
      }
    }
    if (response.has_timing()) response.mutable_timing()->set_overloaded_by(overloaded_by_);
    respond(std::move(response));
  };
}

void TableQueues::CountRead(uint64_t table) {
  MutexLock lock(mutex_);
  ++CountsOf(table).reads;
}

void TableQueues::NoteDelay(Duration delay) {
  MutexLock lock(mutex_);
  delay_sum_ += delay;
  ++delays_;
}

bool TableQueues::Maintain(Duration elapsed) {
  MutexLock lock(mutex_);
  const bool is_overloaded = std::exchange(is_overloaded_, false);
  overload_balance_ += is_overloaded ? 1 : -1;
  const bool delays_clients = is_overloaded || (in_use_for_ > Duration(0) && delays_ > 0 &&
                                                delay_sum_ / delays_ > options_.delay_target);
  delay_sum_ = Duration(0);
  delays_ = 0;
  in_use_for_ -= std::min(in_use_for_, elapsed);
  pressure_ = std::clamp(pressure_ + (delays_clients ? kPressureRise : -kPressureFall), 0.0, 1.0);
  return delays_clients;
}

TableQueues::Load TableQueues::TakeLoad() {
  MutexLock lock(mutex_);
  Load load{.tables = std::exchange(counts_, {})};
  load.tables.erase(0);
  if (std::exchange(overload_balance_, 0) > 0 && !load.tables.empty()) {
    const auto time_of = [](const auto& each) { return each.second.time; };
    load.overloaded_by = std::ranges::max_element(load.tables, {}, time_of)->first;
  }
  overloaded_by_ = load.overloaded_by;
  return load;
}

}  // namespace ringleader
