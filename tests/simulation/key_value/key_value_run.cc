#include "tests/simulation/key_value/key_value_run.h"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "tests/simulation/cluster/cluster_world.h"
#include "tests/simulation/key_value/key_value_faults.h"
#include "tests/simulation/key_value/key_value_scenes.h"
#include "tests/simulation/key_value/key_value_worker.h"
#include "tests/simulation/key_value/service_worker.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr HostId kServiceWorkerHost = kClientHosts + 50;

class KeyValueRun {
 public:
  explicit KeyValueRun(uint64_t seed) : seed_(seed), simulation_(seed) {}

  RunResult Run() {
    for (const auto phase :
         {&KeyValueRun::Form, &KeyValueRun::InjectFaults, &KeyValueRun::Settle,
          &KeyValueRun::CheckWatchTimes, &KeyValueRun::CheckLockTimes, &KeyValueRun::PlayScenes,
          &KeyValueRun::CheckExpiry, &KeyValueRun::RestartAndStop}) {
      if (world_.violation().empty()) (this->*phase)();
    }
    RunResult result = ResultOf(seed_, simulation_, world_.network().counts());
    result.violation = world_.violation();
    result.elections = world_.elections();
    result.operations = Count(KeyValueEvent::Kind::kAdded);
    result.counts.merge(faults_.counts());
    result.counts["lock acquired"] = Count(KeyValueEvent::Kind::kAcquired);
    result.counts["lock lost"] = Count(KeyValueEvent::Kind::kLost);
    result.counts["lock waited for"] = Count(KeyValueEvent::Kind::kWaited);
    result.counts["increment"] = Count(KeyValueEvent::Kind::kIncremented);
    result.counts["transaction of a bucket"] = Count(KeyValueEvent::Kind::kPaired);
    return result;
  }

 private:
  static HostId ClientHost(int client) { return kClientHosts + 1 + client; }
  uint64_t Count(KeyValueEvent::Kind kind) const {
    return std::ranges::count(events_, kind, &KeyValueEvent::kind);
  }
  bool Expect(bool holds, const std::string& violation) {
    if (!holds) world_.Violation(violation);
    return holds;
  }
  void Await(const std::string& violation, const std::function<bool()>& is_done) {
    const Duration deadline = simulation_.now() + seconds(120);
    while (world_.violation().empty() && !is_done() &&
           Expect(simulation_.now() < deadline, violation))
      simulation_.RunFor(milliseconds(200));
  }
  // Returns the time within which a healthy cluster reports a change.
  Duration NoticeMax() const {
    return milliseconds(world_.options().node.partition.grants ? 150 : 400);
  }

  void StartWorker(int client) {
    ids_[client] = random_.Next();
    workers_[client] = std::make_unique<KeyValueWorker>(
        world_.connection(client), ids_[client],
        KeyValueWorker::Recorder{[this] { return simulation_.now().count(); },
                                 [this, client](const KeyValueEvent& event) {
                                   events_.push_back(event);
                                   simulation_.Trace(event.number);
                                   if (event.kind == KeyValueEvent::Kind::kAcquired)
                                     holder_ = client;
                                 }});
    Await("a worker cannot open its tables", [&] { return workers_[client]->Start().ok(); });
  }

  void Form() {
    world_.Create();
    Await("a bucket cannot be created", [&, is_ordered = random_.Chance(0.5)] {
      return world_.administration().OpenBucket(KeyValueWorker::kPairs, {is_ordered}).ok();
    });
    for (int client = 0; client < kKeyValueClients; ++client) StartWorker(client);
    // A release passes the lock only to another client of the service.
    for (const HostId host : {kServiceWorkerHost, kServiceWorkerHost + 1}) {
      services_.push_back(
          std::make_unique<ServiceWorker>(world_, host, [this](const KeyValueEvent& event) {
            events_.push_back(event);
            simulation_.Trace(event.number);
          }));
    }
  }

  void InjectFaults() {
    faults_.Inject(
        15, [this] { return holder_; }, std::bind_front(&KeyValueRun::StartWorker, this));
  }

  void CheckHistory() {
    const auto counter = bucket_->Get(KeyValueWorker::kCounter);
    if (!Expect(counter.ok() && counter->has_value(), "the counter cannot be read")) return;
    counter_ = std::stoull((*counter)->value);
    std::vector<uint64_t> running(ids_.begin(), ids_.end());
    for (const auto& service : services_) running.push_back(service->id());
    const std::string violation = CheckKeyValueHistory(events_, counter_, running);
    Expect(violation.empty(), violation);
  }

  void Increment() {
    events_.push_back({.kind = KeyValueEvent::Kind::kTried, .number = ++counter_});
    Expect(bucket_->Put(KeyValueWorker::kCounter, absl::StrCat(counter_)).ok(), "a put has failed");
  }

  void Settle() {
    const uint64_t acquired = Count(KeyValueEvent::Kind::kAcquired);
    Await("after healing, the lock is not acquired",
          [&] { return Count(KeyValueEvent::Kind::kAcquired) > acquired + 1; });
    for (const auto& worker : workers_) worker->Stop();
    for (const auto& service : services_) service->Stop();
    Await("a worker does not stop", [&] {
      return std::ranges::all_of(workers_, &KeyValueWorker::IsIdle) &&
             std::ranges::all_of(services_, &ServiceWorker::IsIdle);
    });
    Await("the leaders stay uneven", [&] {
      std::string why;
      return world_.Placed(&why);
    });
    simulation_.RunFor(seconds(15));
    bucket_ = world_.administration().OpenBucket(KeyValueWorker::kBucket).value();
    const BucketHandle pairs = world_.administration().OpenBucket(KeyValueWorker::kPairs).value();
    for (const auto& [kind, key] :
         {std::pair(KeyValueEvent::Kind::kSum, KeyValueWorker::kSum),
          {KeyValueEvent::Kind::kLastPair, KeyValueWorker::kLastOfPair}}) {
      const BucketEntry last = pairs.Get(key).value().value_or(BucketEntry{"0", {}});
      events_.push_back({.kind = kind, .number = std::stoull(last.value)});
    }
    CheckHistory();
  }

  void PlayScenes() { PlayKeyValueScenes(simulation_, world_, random_.Fork(), NoticeMax()); }

  // One client's callbacks are blocked during two changes.
  void CheckWatchTimes() {
    world_.machine(ClientHost(0)).threads->Hang("ring-watches");
    for (int change = 0; change < 2; ++change) {
      Increment();
      simulation_.RunFor(NoticeMax());
    }
    world_.machine(ClientHost(0)).threads->Hang("");
    simulation_.RunFor(milliseconds(5));
    CheckHistory();
  }

  // Only the coordinators' clocks end the value. The nodes' stay behind, so it is not deleted.
  void CheckExpiry() {
    Expect(bucket_->Put("brief", "", {.ttl = std::chrono::hours(1)}).ok(), "a put has failed");
    std::optional<BucketEntry> seen;
    const WatchHandle watch =
        bucket_->Watch("brief", [&](const auto& found) { seen = found.value(); });
    simulation_.RunFor(seconds(1));
    if (!Expect(seen.has_value(), "expiry: a live value is missing")) return;
    const ReadVersion version = seen->version;
    world_.machine(ClientHost(kKeyValueClients)).clock->JumpWall(std::chrono::hours(2));
    Expect(bucket_->Get("brief").value() && !bucket_->Put("brief", "", {.if_absent = true}).ok(),
           "expiry: a client's fast clock ends a value");
    for (const HostId host : world_.Hosts(MachineKind::kCoordinator))
      world_.machine(host).clock->JumpWall(std::chrono::hours(1));
    simulation_.RunFor(seconds(6));
    Expect(!bucket_->Get("brief").value() && bucket_->List("brief").Collect().value().empty(),
           "expiry: an expired value is read");
    Expect(!bucket_->Put("brief", "", {.if_version = version}).ok(),
           "expiry: an expired version matches");
    Expect(!bucket_->Touch("brief", seconds(1)).ok() &&
               !bucket_->NewTransaction().IfPresent("brief").Commit().ok() &&
               bucket_->NewTransaction().IfAbsent("brief").Commit().ok(),
           "expiry: a condition finds an expired key");
    simulation_.RunFor(seconds(1) + NoticeMax());
    Expect(!seen.has_value(), "expiry: a watch keeps an expired value");
    Expect(bucket_->Put("brief", "", {.if_absent = true}).ok(),
           "expiry: an expired key is not absent");
  }

  void CheckLockTimes() {
    const LockOptions options{.term = KeyValueWorker::kTerm};
    const LockTable locks = world_.connection(1).OpenLocks().value();
    LockHandle first = world_.connection(0).Lock("timed", options).value();
    auto second = locks.LockAsync("timed", options);
    simulation_.RunFor(milliseconds(random_.Between(0, 5000)));
    Expect(first.Release().ok(), "a release has failed");
    simulation_.RunFor(2 * NoticeMax());
    Expect(second.is_ready(), "a released lock does not reach its waiter in time");
    world_.Pause(ClientHost(1));
    const Duration paused = simulation_.now();
    const auto third = world_.connection(2).Lock("timed", options);
    Expect(third.ok() && simulation_.now() - paused < options.term + seconds(2),
           "a dead holder's lock does not reach its waiter in time");
    world_.Resume(ClientHost(1));
  }

  void RestartAndStop() {
    std::optional<LockHandle> lock = world_.connection(0).Lock("lasting").value();
    for (const HostId host : faults_.Servers()) {
      world_.Kill(host);
      simulation_.RunFor(seconds(2));
      world_.Start(host);
      simulation_.RunFor(seconds(4));
    }
    Expect(lock->IsHeld(), "a rolling restart has cost a lock");
    Increment();
    simulation_.RunFor(seconds(5));
    CheckHistory();

    bool has_error = false;
    WatchHandle watch =
        bucket_->Watch("brief", [&](const auto& found) { has_error = !found.ok(); });
    simulation_.RunFor(seconds(1));
    for (const HostId host : faults_.Servers()) world_.Kill(host);
    const Duration stopped = simulation_.now();
    lock.reset();
    world_.Kill(ClientHost(0));
    workers_[0].reset();
    Expect(simulation_.now() - stopped < seconds(4), "a destructor waits for the cluster");
    Await("a watch does not report the outage", [&] { return has_error; });
  }

  const uint64_t seed_;
  Simulation simulation_;
  Random random_ = simulation_.random().Fork();
  std::vector<KeyValueEvent> events_;
  std::array<uint64_t, kKeyValueClients> ids_{};
  std::array<std::unique_ptr<KeyValueWorker>, kKeyValueClients> workers_;
  int holder_ = 0;
  uint64_t counter_ = 0;
  ClusterWorld world_{simulation_, DrawKeyValueCluster(random_)};
  KeyValueFaults faults_{world_, random_};
  std::vector<std::unique_ptr<ServiceWorker>> services_;
  std::optional<BucketHandle> bucket_;
};

}  // namespace

RunResult RunKeyValue(uint64_t seed) {
  // Locks store the client's name, which must not depend on the machine that runs the seed.
  setenv("RINGLEADER_CLIENT_NAME", "worker", /*overwrite=*/1);
  return KeyValueRun(seed).Run();
}

}  // namespace ringleader::simulation
