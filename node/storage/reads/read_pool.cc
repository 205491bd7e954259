#include "node/storage/reads/read_pool.h"

#include <sched.h>

#include <utility>

#include "common/metrics/metrics.h"
#include "model/token.h"
#include "node/storage/reads/shared_reader.h"

namespace ringleader {
namespace {

constexpr uint64_t kLoadedBlockBytes = 4096;

uint64_t HashOfPage(const Footprint& footprint) {
  const uint64_t shape = uint64_t{footprint.records_max} << 1 | (footprint.backward ? 1 : 0);
  return model::Xxh64(footprint.page.start, model::Xxh64(footprint.page.limit, shape));
}

// Keeps the calling thread from preempting others when it wakes. It keeps its share of the cores.
// Otherwise each load would interrupt the applier twice. A refusal only costs time.
void StopPreempting() {
  const sched_param no_priority{};
  sched_setscheduler(0, SCHED_BATCH, &no_priority);
}

}  // namespace

bool ReadPool::ExpectsWait(const Footprint& footprint) {
  if (options_.modelled_wait && options_.modelled_wait() > Duration(0)) return true;
  if (footprint.page.empty()) return false;
  const uint64_t hash = HashOfPage(footprint);
  RecentPage& recent = recent_pages_[hash % recent_pages_.size()];
  const uint64_t now = cached_bytes_;
  if (recent.hash != hash || now > recent.used_at + block_cache_bytes_ / 2) return true;
  recent.used_at = now;
  return false;
}

void ReadPool::Load(std::shared_ptr<SharedReader> reader, Footprint footprint, Executor& caller,
                    Task done) {
  loads_.Add();
  Submit({std::move(reader), std::move(footprint), &caller, std::move(done)});
}

void ReadPool::Prefetch(std::shared_ptr<SharedReader> reader, Footprint footprint) {
  Submit({std::move(reader), std::move(footprint)});
}

void ReadPool::Submit(Job job) {
  job.submitted = clock_.Now();
  MutexLock lock(mutex_);
  std::deque<Job>& queue = job.footprint.page.empty() ? items_ : pages_;
  if (job.caller == nullptr && queue.size() >= options_.threads_max / 2) return;
  queue.push_back(std::move(job));
  Executor* const woken = TakeThread();
  lock.Unlock();
  Wake(woken);
}

Executor* ReadPool::TakeThread() {
  if (is_waking_ || NextQueue() == nullptr) return nullptr;
  if (idle_.empty() && executors_.size() < options_.threads_max) {
    idle_.push_back(executors_.emplace_back(threads_.Start("read")).get());
    if (&threads_ == &SystemThreads()) idle_.back()->Post(StopPreempting);
  }
  if (idle_.empty()) return nullptr;
  is_waking_ = true;
  Executor* const executor = idle_.back();
  idle_.pop_back();
  return executor;
}

void ReadPool::Wake(Executor* executor) {
  if (executor != nullptr) executor->Post([this, executor] { Work(executor); });
}

// Pages take long, so they get at most half of the threads.
std::deque<ReadPool::Job>* ReadPool::NextQueue() {
  if (is_stopped_) return nullptr;
  if (!pages_.empty() && 2 * running_pages_ < options_.threads_max) return &pages_;
  return items_.empty() ? nullptr : &items_;
}

void ReadPool::Work(Executor* executor) {
  MutexLock lock(mutex_);
  is_waking_ = false;
  while (std::deque<Job>* const queue = NextQueue()) {
    Job job = std::move(queue->front());
    queue->pop_front();
    const size_t pages = queue == &pages_ ? 1 : 0;
    running_pages_ += pages;
    Executor* const woken = TakeThread();
    lock.Unlock();
    Wake(woken);
    Run(std::move(job));
    lock.Lock();
    running_pages_ -= pages;
  }
  idle_.push_back(executor);
}

void ReadPool::Read(const Job& job) {
  // A backlog of loads for which nobody waits would delay the next ones too.
  const auto is_late = [&] { return WaiterElapsed(job.submitted, clock_.Now()) > kParkedTimeMax; };
  const Footprint& footprint = job.footprint;
  for (const std::string& key : footprint.keys) {
    if (is_late()) return;
    cached_bytes_ += kLoadedBlockBytes + job.reader->Get(key).value_or("").size();
  }
  if (is_late()) return;
  const uint64_t page_bytes = footprint.page.empty() ? 0 : job.reader->LoadPage(footprint);
  if (footprint.fills_cache) {
    const uint64_t hash = HashOfPage(footprint);
    RecentPage& recent = recent_pages_[hash % recent_pages_.size()];
    recent.used_at = cached_bytes_ += kLoadedBlockBytes + page_bytes;
    recent.hash = hash;
  }
  if (footprint.read_more) footprint.read_more(*job.reader);
}

void ReadPool::Run(Job job) {
  Read(job);
  if (job.caller == nullptr) return;
  if (!options_.modelled_wait) return job.caller->Post(std::move(job.done));
  job.caller->PostAfter(options_.modelled_wait(), std::move(job.done));
}

void ReadPool::Stop() {
  MutexLock lock(mutex_);
  is_stopped_ = true;
  std::vector<Executor*> started;
  for (const auto& executor : executors_) started.push_back(executor.get());
  lock.Unlock();  // a running job needs the lock to end
  for (Executor* const executor : started) executor->Stop();
}

void ReadPool::Collect(MetricSink& sink) const {
  disk_.Collect(sink);
  sink.Counter("ringleader_storage_parked_requests_total",
               "Requests that waited while another thread loaded their blocks.", loads_);
}

}  // namespace ringleader
