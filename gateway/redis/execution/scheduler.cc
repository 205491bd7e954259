#include "gateway/redis/execution/scheduler.h"

#include <algorithm>
#include <utility>

#include "gateway/redis/execution/transaction.h"

namespace ringleader::redis {
namespace {

// No further job joins a transaction that has reached one of these.
constexpr size_t kSharedJobsMax = 256;
constexpr size_t kSharedRequestsMax = 2000;
constexpr size_t kSharedKeysMax = 200;
constexpr size_t kSharedBytesMax = 1 << 20;

}  // namespace

void Scheduler::Enqueue(JobPtr job, bool is_first) {
  const auto waiter = std::make_shared<Waiter>(Waiter{.job = std::move(job)});
  for (const Request& request : waiter->job->requests) {
    waiter->bytes += BytesOf(request.arguments);
    for (const size_t at : request.KeyArguments()) {
      if (waiter->queues.size() == kTransactionKeysMax) break;  // the others are only validated
      const auto queue = queues_.try_emplace({waiter->job->database, request.arguments[at]}).first;
      std::list<WaiterPtr>& waiters = queue->second.waiters;
      if (!waiters.empty() && (is_first ? waiters.front() : waiters.back()) == waiter) continue;
      waiters.insert(is_first ? waiters.begin() : waiters.end(), waiter);
      waiter->queues.push_back(queue);
    }
  }
  const auto lingers = std::ranges::find_if(waiter->queues, [this](Queues::iterator each) {
    return lingering_.contains(each->second.holder);
  });
  if (lingers != waiter->queues.end()) EndLingering((*lingers)->second.holder);
  if (waiter->job != nullptr) StartIfFree(waiter);
}

bool Scheduler::MayJoin(const WaiterPtr& waiter, const Batch& batch) {
  if (!batch.jobs.empty()) {
    if (waiter->job->runs_alone() || batch.jobs.front()->runs_alone()) return false;
    if (batch.jobs.size() >= kSharedJobsMax || batch.requests >= kSharedRequestsMax ||
        batch.held.size() >= kSharedKeysMax || batch.bytes >= kSharedBytesMax) {
      return false;
    }
  }
  return std::all_of(waiter->queues.begin(), waiter->queues.end(), [&](Queues::iterator each) {
    const Queue& queue = each->second;
    return (queue.holder == 0 || queue.holder == batch.number) && queue.waiters.front() == waiter;
  });
}

void Scheduler::Join(Waiter& waiter, Batch& batch) {
  batch.requests += waiter.job->requests.size();
  batch.bytes += waiter.bytes;
  batch.jobs.push_back(std::move(waiter.job));
  // Leaving its last queue may destroy the waiter.
  for (const Queues::iterator& queue : std::exchange(waiter.queues, {})) {
    queue->second.waiters.pop_front();
    if (std::exchange(queue->second.holder, batch.number) == 0) batch.held.push_back(queue);
  }
}

void Scheduler::StartIfFree(const WaiterPtr& first) {
  Batch batch{.number = ++last_batch_};
  if (!MayJoin(first, batch)) return;
  Join(*first, batch);
  for (size_t i = 0; i < batch.held.size(); ++i) {
    const std::list<WaiterPtr>& waiters = batch.held[i]->second.waiters;
    while (!waiters.empty() && MayJoin(waiters.front(), batch)) Join(*waiters.front(), batch);
  }
  std::vector<JobPtr> jobs = batch.jobs;
  Transaction::Start(engine_, std::move(jobs),
                     [this, batch = std::move(batch)] { Finished(batch); });
}

// The keys are still held while the jobs end, so that the next commands of their pipelines can
// share the next transaction. After many scripts of one connection, a single waiting job, such as
// a producer's, also waits for that connection's next ones (ScriptGathering).
void Scheduler::Finished(const Batch& batch) {
  const auto has_many = [](const JobPtr& job) {
    return job->is_of_scripts() && job->requests.size() >= kGatheredScriptsMin;
  };
  const bool expects_more = std::ranges::any_of(batch.jobs, has_many);
  // Deferred jobs keep their places. Otherwise the newest reader of a large value would always run
  // first, and the others would starve. They are the last ones of the batch.
  size_t ended = batch.jobs.size();
  for (; batch.jobs[ended - 1]->is_deferred; --ended)
    Enqueue(batch.jobs[ended - 1], /*is_first=*/true);
  for (const JobPtr& job : absl::MakeConstSpan(batch.jobs).first(ended))
    std::exchange(job->done, nullptr)(*job);
  if (!expects_more) return Release(batch.held);
  bool is_awaited = false;
  for (const Queues::iterator& queue : batch.held) {
    const std::list<WaiterPtr>& waiters = queue->second.waiters;
    if (waiters.empty()) continue;
    if (waiters.size() > 1 || has_many(waiters.front()->job)) return Release(batch.held);
    is_awaited = true;
  }
  if (!is_awaited) return Release(batch.held);
  lingering_[batch.number] = batch.held;
  engine_.executor.PostAfter(kGatherTimeMax,
                             [this, number = batch.number] { EndLingering(number); });
}

void Scheduler::EndLingering(uint64_t batch) {
  if (const auto ended = lingering_.extract(batch); !ended.empty()) Release(ended.mapped());
}

void Scheduler::Release(const std::vector<Queues::iterator>& held) {
  std::vector<WaiterPtr> next;
  for (const Queues::iterator& queue : held) {
    queue->second.holder = 0;
    if (queue->second.waiters.empty()) {
      queues_.erase(queue);
    } else {
      next.push_back(queue->second.waiters.front());
    }
  }
  for (const WaiterPtr& waiter : next) {
    if (waiter->job != nullptr) StartIfFree(waiter);
  }
}

}  // namespace ringleader::redis
