#include "node/service/table_queues.h"

#include <algorithm>
#include <utility>

#include "node/execution/evaluate.h"
#include "node/partition/state/admitted_requests.h"

namespace ringleader {
namespace {

// A table counts as in use for this long after its last request, and is forgotten after the second.
constexpr Duration kTableInUseFor = std::chrono::seconds(1);
constexpr Duration kTableForgottenAfter = std::chrono::seconds(10);
// A table is protected from those with this many times more unanswered requests.
constexpr uint64_t kBusierBy = 4;
// The bound on the unanswered requests of a table whose window is limited.
constexpr uint64_t kWindowsPerQueue = 4;
constexpr uint64_t kLimitedRoomMin = 1024;
constexpr double kPressureRise = 0.1;
constexpr double kPressureFall = 0.02;
// A page of a job's scan waits for at most this long.
constexpr Duration kJobPagePauseMax = std::chrono::milliseconds(100);
constexpr double kRateSmoothing = 0.2;
// Requests that name ever new tables share one queue beyond this.
constexpr size_t kQueuedTablesMax = 16384;

double SecondsIn(Duration duration) { return std::chrono::duration<double>(duration).count(); }

}  // namespace

TableQueues::Table& TableQueues::TableOf(uint64_t id) {
  return tables_[tables_.size() < kQueuedTablesMax || tables_.contains(id) ? id : 0];
}

void TableQueues::CountRead(uint64_t table) {
  MutexLock lock(mutex_);
  ++TableOf(table).counts.reads;
}

// A long queue makes each write cost more, because a session's record keeps the results of all the
// writes that were outstanding together. Behind a small window, the length gains nothing.
uint64_t TableQueues::RoomOf(const Table& table) const {
  const auto room = std::max(static_cast<uint64_t>(table.rate * SecondsIn(options_.wait_max)),
                             options_.unanswered_min);
  if (table.window >= room / kWindowsPerQueue) return room;
  return std::max(kLimitedRoomMin, kWindowsPerQueue * table.window);
}

// Each write during a backup stores an old item. A scan that keeps up with the table's requests
// therefore ends before those items take much more space than the table.
Duration TableQueues::JobPagePause(uint64_t id, uint32_t items) {
  double seconds = pressure() * SecondsIn(kJobPagePauseMax);
  MutexLock lock(mutex_);
  if (const auto table = tables_.find(id); table != tables_.end() && items != 0)
    seconds = std::min(seconds, items / std::max(table->second.rate, 1.0));
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

// Only a page that follows a full one waits, so a small table on many partitions is not slowed.
bool TableQueues::EnterJobScan(uint64_t table, PendingRequest& pending) {
  const Duration pause = JobPagePause(table, pending.request.scan().limit());
  if (pause == Duration(0) || pending.request.scan().exclusive_start_key().empty()) return true;
  std::vector<PendingRequest> page;
  page.push_back(std::move(pending));
  executor_.PostAfter(pause,
                      [this, held = std::move(page)]() mutable { pass_on_(std::move(held)); });
  return false;
}

bool TableQueues::Enter(uint64_t id, PendingRequest& pending) {
  // A job scans one page at a time. As a quiet table, it would shrink the windows of all clients.
  if (pending.request.has_scan() && pending.request.unmetered()) return EnterJobScan(id, pending);
  MutexLock lock(mutex_);
  Table& table = TableOf(id);
  if (table.unanswered() >= RoomOf(table)) {
    ++table.counts.throttled;
    lock.Unlock();
    data::v1::Response refusal =
        ErrorResponse(data::v1::ERROR_RESOURCE_EXHAUSTED,
                      "the node is overloaded: too many requests for this table are waiting");
    refusal.set_throttling(data::v1::THROTTLING_TABLE_QUEUE);
    refusal.set_retry_after_ms(
        static_cast<uint32_t>(options_.wait_max / std::chrono::milliseconds(2)));
    RefuseRequest(pending, std::move(refusal));
    lock.Lock();
    return false;
  }
  const bool is_write = IsClientWrite(pending.request);
  pending.respond = [this, &table, is_write,
                     respond = std::move(pending.respond)](data::v1::Response response) mutable {
    Left(table, is_write, response.error());
    respond(std::move(response));
  };
  table.peak = std::max(table.peak, table.unanswered() + 1);
  if (table.running < table.window && table.waiting.empty()) {
    ++table.running;
    return true;
  }
  table.waiting.push_back(std::move(pending));
  return false;
}

void TableQueues::Left(Table& table, bool is_write, data::v1::Error error) {
  MutexLock lock(mutex_);
  --table.running;
  if (error == data::v1::ERROR_RESOURCE_EXHAUSTED) {
    ++table.counts.throttled;
  } else if (error != data::v1::ERROR_WRONG_ROUTE && error != data::v1::ERROR_UNAVAILABLE) {
    ++table.completed;
    ++(is_write ? table.counts.writes : table.counts.reads);
  }
  // Half a window at a time, so that the requests still travel in batches.
  if (table.running <= table.window / 2) Release(table);
}

void TableQueues::Release(Table& table) {
  std::vector<PendingRequest> released;
  for (; !table.waiting.empty() && table.running < table.window; ++table.running) {
    released.push_back(std::move(table.waiting.front()));
    table.waiting.pop_front();
  }
  if (released.empty()) return;
  executor_.Post(
      [this, requests = std::move(released)]() mutable { pass_on_(std::move(requests)); });
}

void TableQueues::NoteDelay(Duration delay) {
  MutexLock lock(mutex_);
  delay_sum_ += delay;
  ++delays_;
}

// A window that is held up by a slow disk or an unavailable partition grows, because the appliers
// are idle then.
bool TableQueues::Maintain(Duration elapsed) {
  MutexLock lock(mutex_);
  const bool is_overloaded = delays_ > 0 && delay_sum_ / delays_ > options_.delay_target;
  delay_sum_ = Duration(0);
  delays_ = 0;
  uint64_t quietest = UINT32_MAX;
  for (auto& [id, table] : tables_) {
    table.idle = table.peak > 0 ? Duration(0) : table.idle + elapsed;
    if (table.idle < kTableInUseFor) quietest = std::min(quietest, table.peak);
    const double rate =
        static_cast<double>(std::exchange(table.completed, 0)) / std::max(SecondsIn(elapsed), 1e-3);
    table.rate += kRateSmoothing * (rate - table.rate);
  }
  for (auto& [id, table] : tables_) {
    const uint64_t peak = std::exchange(table.peak, table.unanswered());
    if (peak <= std::max(options_.window_min, kBusierBy * quietest)) {
      table.window = table.window >= peak ? UINT64_MAX : 2 * table.window;
    } else if (is_overloaded) {
      table.window = std::max(
          {std::min(table.window, peak) / 2, options_.window_min, kBusierBy / 2 * quietest});
    } else if (table.window <= peak) {
      table.window += table.window / 4 + 1;
    }
    Release(table);
  }
  std::erase_if(tables_, [](const auto& each) {
    return each.second.idle >= kTableForgottenAfter && each.second.counts.reads == 0;
  });
  const bool delays_clients = is_overloaded && quietest != UINT32_MAX;
  pressure_ = std::clamp(pressure_ + (delays_clients ? kPressureRise : -kPressureFall), 0.0, 1.0);
  return delays_clients;
}

std::map<uint64_t, TableQueues::Counts> TableQueues::TakeCounts() {
  std::map<uint64_t, Counts> all;
  MutexLock lock(mutex_);
  for (auto& [id, table] : tables_) {
    const Counts counts = std::exchange(table.counts, {});
    if (counts.reads + counts.writes + counts.throttled > 0) all[id] = counts;
  }
  return all;
}

}  // namespace ringleader
