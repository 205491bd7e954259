#include "standalone/agent/class_caches.h"

#include <algorithm>
#include <utility>

#include "common/net/credential_keys.h"

namespace ringleader::agent {
namespace {

constexpr size_t kClassesMax = 8;
constexpr Duration kReconnectPause = std::chrono::milliseconds(500);
constexpr Duration kConfirmPeriod = std::chrono::seconds(1);
// It bounds how long a caller keeps a class after a policy has begun to tell it from the others.
constexpr Duration kConfirmationLife = std::chrono::seconds(5);
// A cache without a request for this long gives way to a new one.
constexpr Duration kCacheIdleMin = std::chrono::seconds(30);
constexpr Duration kCrowdedCacheIdleMin = std::chrono::seconds(5);

}  // namespace

ClassCaches::ClassCaches(const ClusterSettings& settings, uint64_t bytes_max, board::Writer& board,
                         Callers* callers, Executor& executor)
    : settings_(settings),
      bytes_max_(bytes_max),
      board_(board),
      callers_(callers),
      executor_(executor) {}

ClassCaches::~ClassCaches() {
  opener_->Stop();
  closer_->Stop();
  for (const auto& [id, cache] : caches_) cache->service = nullptr;
}

const ClassCaches::Cache* ClassCaches::For(const Caller& caller) {
  const Duration now = SystemClock().Now().boot;
  if (!caches_.contains(caller.class_id)) {
    if (!MakeRoom(now)) return nullptr;
    const CachePtr added = caches_[caller.class_id] = std::make_shared<Cache>(
        Cache{caller.class_id, std::make_shared<LeaseHolder>(caller), random_.Next(), now});
    if (callers_ != nullptr) Confirm(added);
  }
  const CachePtr& cache = caches_.at(caller.class_id);
  cache->used_boot = now;
  cache->holder->Offer(caller);
  if (cache->service == nullptr && now >= cache->connects_boot) ConnectSoon(cache);
  return cache.get();
}

void ClassCaches::ReleaseAll(Task done) {
  while (!caches_.empty()) Retire(caches_.begin()->second);
  closer_->Post(std::move(done));
}

// A cache cannot shrink, so all begin again when their shares must.
bool ClassCaches::MakeRoom(Duration now_boot) {
  if (caches_.empty()) shares_ = 1;
  if (caches_.size() < shares_) return true;
  const auto last_use = [](const auto& each) { return each.second->used_boot; };
  const CachePtr oldest = std::ranges::min_element(caches_, {}, last_use)->second;
  if (now_boot - oldest->used_boot >=
      (shares_ == kClassesMax ? kCrowdedCacheIdleMin : kCacheIdleMin)) {
    Retire(oldest);
    return true;
  }
  if (shares_ == kClassesMax) return false;
  shares_ *= 2;
  while (!caches_.empty()) Retire(caches_.begin()->second);
  return true;
}

void ClassCaches::ConnectSoon(const CachePtr& cache) {
  cache->connects_boot = Duration::max();
  const auto on_replaced = [this, weak = std::weak_ptr(cache)] {
    executor_.Post([this, weak] { Retire(weak.lock()); });
  };
  opener_->Post([this, cache, on_replaced, bytes = bytes_max_ / shares_] {
    auto connection = Connect(
        settings_, [holder = cache->holder] { return holder->Current(); }, bytes, board_,
        on_replaced);
    std::shared_ptr<ReadService> service;
    if (connection.ok()) {
      service = std::make_shared<ReadService>(std::move(*connection), callers_ != nullptr, board_,
                                              cache->confirmation);
    }
    executor_.Post(
        [this, cache, made = std::move(service), status = connection.status()]() mutable {
          if (!IsKept(cache)) return closer_->Post([closed = std::move(made)] {});
          cache->connects_boot = SystemClock().Now().boot + kReconnectPause;
          cache->service = std::move(made);
          cache->trouble = status;
          if (!status.ok() && KindOf(status) == ErrorKind::kPermissionDenied) Retire(cache);
        });
  });
}

void ClassCaches::Confirm(const CachePtr& cache) {
  const auto take = [this, cache, sent = SystemClock().Now()](const absl::StatusOr<Caller>& now) {
    if (now.ok() ? now->class_id != cache->class_id : IsRefusal(now.status())) return Retire(cache);
    if (now.ok()) cache->confirmation->Extend(sent, kConfirmationLife);
    executor_.PostAfter(kConfirmPeriod, [this, cache] {
      if (IsKept(cache)) Confirm(cache);
    });
  };
  callers_->Describe(cache->holder->Current(), take);
}

bool ClassCaches::IsKept(const CachePtr& cache) const {
  const auto found = cache == nullptr ? caches_.end() : caches_.find(cache->class_id);
  return found != caches_.end() && found->second == cache;
}

// The end of the service ends all its tickets.
void ClassCaches::Retire(CachePtr cache) {
  if (!IsKept(cache)) return;
  caches_.erase(cache->class_id);
  if (callers_ != nullptr) callers_->Forget(cache->class_id);
  closer_->Post([closed = std::move(cache->service)] {});
}

}  // namespace ringleader::agent
