#include "tests/simulation/key_value/key_value_scenes.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/key_value/locks/lock_records.h"
#include "ringleader/bucket.h"
#include "ringleader/lock.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kSceneClients = 3;
constexpr int kSceneWaiters = 12;
constexpr seconds kSceneTerm{10};
// The waiters of this client are those whose number leaves this remainder.
constexpr int kDyingClient = 1;

class KeyValueScenes {
 public:
  KeyValueScenes(Simulation& simulation, ClusterWorld& world, Random random, Duration notice_max)
      : simulation_(simulation), world_(world), random_(random), notice_max_(notice_max) {
    const bool is_ordered = random_.Chance(0.5);
    for (int client = 0; client < kSceneClients; ++client) {
      locks_.push_back(world.connection(client).OpenLocks().value());
      buckets_.push_back(world.connection(client).OpenBucket("scenes", {is_ordered}).value());
    }
  }

  void Play() {
    for (const auto scene :
         {&KeyValueScenes::LateTime, &KeyValueScenes::LiveQueue, &KeyValueScenes::StoppedWaits,
          &KeyValueScenes::BrokenLock, &KeyValueScenes::RacingIncrements,
          &KeyValueScenes::LargePrefix, &KeyValueScenes::NestedPrefixes,
          &KeyValueScenes::LargeValue, &KeyValueScenes::HashedEntries,
          &KeyValueScenes::WholeEntries, &KeyValueScenes::ForgottenChanges,
          &KeyValueScenes::LaterTable, &KeyValueScenes::DeadHolder, &KeyValueScenes::KeptKeys,
          &KeyValueScenes::LongQueue, &KeyValueScenes::QueueWithDeadWaiters}) {
      if (world_.violation().empty()) (this->*scene)();
    }
  }

 private:
  using Order = std::shared_ptr<std::vector<int>>;

  void Expect(bool holds, const std::string& violation) {
    if (!holds) world_.Violation(violation);
  }

  // Each waiter adds its number to the result when it gets the lock, and releases that at once.
  Order Enqueue(const char* name, int waiters = kSceneWaiters) {
    const auto order = std::make_shared<std::vector<int>>();
    for (int waiter = 0; waiter < waiters; ++waiter) {
      locks_[waiter % kSceneClients]
          .LockAsync(name, {.term = kSceneTerm})
          .OnReady([order, waiter](const absl::StatusOr<LockHandle>& lock) {
            if (lock.ok()) order->push_back(waiter);
          });
      simulation_.RunFor(milliseconds(200));
    }
    return order;
  }

  void ExpectTurns(const Order& order, size_t turns, Duration within, const char* scene) {
    const Duration deadline = simulation_.now() + within;
    while (order->size() < turns && simulation_.now() < deadline)
      simulation_.RunFor(milliseconds(20));
    Expect(order->size() == turns && std::ranges::is_sorted(*order),
           absl::StrCat(scene, ": the turns in time were ", absl::StrJoin(*order, " ")));
  }

  // The reader caches, reaches the nodes directly, and learns the cluster's time late. The servers'
  // clocks drift apart.
  void LateTime() {
    constexpr int kReader = 0;
    const Duration drift = simulation_.now() / 200 + milliseconds(100);
    for (const HostId host : world_.Hosts(MachineKind::kCoordinator))
      world_.network().SlowLink(host, kClientHosts + 1 + kReader, drift + seconds(1));
    simulation_.RunFor(seconds(20));
    Expect(buckets_[1].Put("late/a", "", {.ttl = seconds(2)}).ok(), "a put has failed");
    const auto is_read = [this] {
      const bool is_listed = !buckets_[kReader].Entries("late/").value().values.empty();
      return buckets_[kReader].Get("late/a").value().has_value() || is_listed;
    };
    Expect(is_read(), "lifetimes: a value has ended early");
    while (buckets_[1].Get("late/a").value().has_value() && is_read())
      simulation_.RunFor(milliseconds(50));
    simulation_.RunFor(drift);
    Expect(!is_read(), "lifetimes: a client with a slow link has read an expired value");
    Expect(buckets_[kReader].Put("late/b", "5", {.ttl = seconds(3)}).ok(), "a put has failed");
    while (buckets_[1].Get("late/b").value().has_value()) simulation_.RunFor(milliseconds(50));
    simulation_.RunFor(drift);
    Expect(random_.Chance(0.5) ? buckets_[kReader].Increment("late/b").value_or(0) == 1
                               : buckets_[kReader].Put("late/b", "", {.if_absent = true}).ok(),
           "lifetimes: the write of a client with a slow link has found an expired value");
    world_.network().MendLinks();
    simulation_.RunFor(seconds(6));
  }

  void LiveQueue() {
    LockHandle held = locks_[0].Lock("live", {.term = kSceneTerm}).value();
    const Order order = Enqueue("live");
    Expect(held.Release().ok(), "a release has failed");
    ExpectTurns(order, kSceneWaiters, kSceneWaiters * notice_max_, "a queue");
  }

  void QueueWithDeadWaiters() {
    LockHandle held = locks_[0].Lock("dying", {.term = kSceneTerm}).value();
    const Order order = Enqueue("dying");
    // The partitions of the lock and of its queue are among these.
    for (const auto& [id, partition] : world_.Partitions()) {
      coordinator::v1::SplitPartitionRequest request;
      request.set_partition(id);
      if (!random_.Chance(0.5)) continue;
      world_.administration()
          .Administer<coordinator::v1::AdminResponse>("SplitPartition", request)
          .IgnoreError();
    }
    simulation_.RunFor(seconds(15));
    world_.Pause(kClientHosts + 1 + kDyingClient);
    Expect(held.Release().ok(), "a release has failed after a split");
    constexpr int kSurvivors = kSceneWaiters - kSceneWaiters / kSceneClients;
    ExpectTurns(order, kSurvivors, kSceneTerm, "a queue with dead waiters");
    world_.Resume(kClientHosts + 1 + kDyingClient);
    simulation_.RunFor(kSceneTerm);
    Expect(order->size() == kSceneWaiters, "a waiter that was paused does not get its turn");
  }

  void StoppedWaits() {
    for (Duration pause = std::chrono::microseconds(200); pause < milliseconds(50);
         pause += pause / 3) {
      std::stop_source stop;
      locks_[0].LockAsync("stopped", {.stop = stop.get_token()}).OnReady([](const auto&) {});
      simulation_.RunFor(pause);
      stop.request_stop();
      simulation_.RunFor(milliseconds(200));
      Expect(!locks_[1].Inspect("stopped").value().holder, "a stopped wait has kept the lock");
    }
  }

  void BrokenLock() {
    const LockHandle hung = locks_[0].Lock("broken", {.term = seconds(3)}).value();
    Expect(locks_[1].Prune({}).ok() && locks_[1].Break("broken").ok(), "a break has failed");
    const LockHandle next = locks_[2].Lock("broken").value();
    Expect(!hung.IsHeld() && next.token() > hung.token(), "one holder: a broken lock has two");
  }

  void RacingIncrements() {
    for (const bool has_expired : {false, true}) {
      Expect(buckets_[0].Put("n", "10", {.ttl = milliseconds(has_expired ? 1 : 0)}).ok(),
             "a put has failed");
      while (has_expired && std::ranges::any_of(buckets_, [](const BucketHandle& bucket) {
               return bucket.Get("n").value().has_value();
             }))
        simulation_.RunFor(milliseconds(10));
      std::vector<Future<absl::StatusOr<int64_t>>> sent;
      sent.reserve(buckets_.size());
      for (const BucketHandle& bucket : buckets_) sent.push_back(bucket.IncrementAsync("n"));
      std::set<int64_t> sums;
      for (const auto& sum : WhenAll(std::move(sent)).Wait()) sums.insert(sum.value_or(-1));
      const int64_t base = has_expired ? 0 : 10;
      Expect(sums == std::set{base + 1, base + 2, base + 3},
             "increments: concurrent ones returned " + absl::StrJoin(sums, " "));
    }
  }

  void LargePrefix() {
    constexpr int kPaddings = 3;
    for (int i = 0; i < kPaddings; ++i)
      Expect(buckets_[0].Put(absl::StrCat("big/m", i), std::string(360'000, 'v')).ok(),
             "a put has failed");
    std::string seen;
    size_t keys = 0;
    const WatchHandle watch = buckets_[1].WatchPrefix("big/", [&](const auto& entries) {
      if (entries.ok()) keys = entries->values.size();
      if (!entries.ok() || !entries->values.contains("big/z")) return;
      seen = entries->values.at("big/z");
      Expect(entries->values.contains("big/a") && entries->values.at("big/a") == seen,
             "prefixes: a large watch has delivered half of a transaction");
    });
    std::string value;
    for (const Duration end = simulation_.now() + milliseconds(600); simulation_.now() < end;) {
      value = absl::StrCat(simulation_.now().count());
      Expect(buckets_[0].NewTransaction().Put("big/a", value).Put("big/z", value).Commit().ok(),
             "a transaction has failed");
      simulation_.RunFor(std::chrono::microseconds(random_.Below(5000)));
    }
    Expect(Eventually(seconds(10), [&] { return seen == value; }),
           "last value: a large watch has not ended on it");
    Expect(buckets_[0].DeletePrefix("big/").value_or(0) == kPaddings + 2U,
           "a prefix is not deleted");
    Expect(Eventually(seconds(10), [&] { return keys == 0; }), "last value: a deleted key stays");
  }

  // In some runs, the outer prefixes have several pages.
  void NestedPrefixes() {
    BucketHandle::Pairs keys = {{"n/ab", "0"}, {"o/", "0"}};
    for (int i = random_.Chance(0.3) ? 3 : 0; i > 0; --i)
      keys.emplace_back(absl::StrCat("n/aa", i), std::string(360'000, 'v'));
    for (const absl::Status& put : buckets_[0].BatchWrite(keys))
      Expect(put.ok(), "a put has failed");
    std::map<std::string, std::string> seen;
    std::vector<WatchHandle> watches;
    for (const std::string prefix : {"o/", "n/", "n/a", "n/ab"}) {
      watches.push_back(buckets_[1].WatchPrefix(prefix, [this, &seen, prefix](const auto& entries) {
        if (!entries.ok()) return;
        const auto found = entries->values.find(prefix == "o/" ? "o/" : "n/ab");
        Expect(found != entries->values.end(), "prefixes: a state lacks a key");
        if (found != entries->values.end()) seen[prefix] = found->second;
      }));
    }
    for (const char* value : {"1", "2"}) {
      simulation_.RunFor(milliseconds(random_.Below(100)));
      Expect(buckets_[0].NewTransaction().Put("n/ab", value).Put("o/", value).Commit().ok(),
             "a transaction has failed");
      const auto has_value = [value](const auto& each) { return each.second == value; };
      Expect(Eventually(seconds(10), [&] { return std::ranges::count_if(seen, has_value) == 4; }),
             "last value: one of several prefixes has not ended on it");
    }
    watches.clear();
    Expect(buckets_[0].DeletePrefix("n/").ok(), "a prefix is not deleted");
  }

  // Without leases, the watch soon polls only the version.
  void LargeValue() {
    char seen = 0;
    const WatchHandle watch = buckets_[1].Watch("large", [&](const auto& found) {
      if (found.ok() && found->has_value()) seen = (*found)->value.front();
    });
    for (const char value : {'a', 'b'}) {
      Expect(buckets_[0].Put("large", std::string(10'000, value)).ok(), "a put has failed");
      Expect(Eventually(seconds(2), [&] { return seen == value; }),
             "last value: the watch of a large one has missed it");
      if (value == 'a') simulation_.RunFor(seconds(7));
    }
  }

  // A transaction moves a key while the partitions are read.
  void HashedEntries() {
    const BucketHandle writer = world_.connection(0).OpenBucket("hashed").value();
    const BucketHandle reader = world_.connection(1).OpenBucket("hashed").value();
    Expect(writer.Put("0", "").ok(), "a put has failed");
    for (int round = 0; round < 20; ++round) {
      auto moved = writer.NewTransaction()
                       .Delete(absl::StrCat(round))
                       .Put(absl::StrCat(round + 1), "")
                       .CommitAsync();
      const Future<int> reading = ReadUntil(reader, moved);
      Expect(Eventually(seconds(10), [&] { return reading.is_ready(); }) && moved.Wait().ok(),
             "a transaction has failed");
    }
  }

  Future<int> ReadUntil(BucketHandle bucket, const Future<absl::Status>& write) {
    int reads = 0;
    for (; !write.is_ready(); ++reads) {
      auto read = bucket.EntriesAsync();
      const absl::StatusOr<BucketEntries> entries = co_await read;
      Expect(entries.ok() && entries->values.size() == 1,
             "entries: those of a hashed bucket have failed, or hold half of a transaction");
    }
    co_return reads;
  }

  bool Eventually(Duration within, const std::function<bool()>& holds) {
    for (const Duration end = simulation_.now() + within; !holds() && simulation_.now() < end;)
      simulation_.RunFor(milliseconds(50));
    return holds();
  }

  // The next leader has not seen the write that the watcher has missed.
  void ForgottenChanges() {
    Expect(buckets_[0].Put("wide/a", std::string(10'000, 'v')).ok(), "a put has failed");
    size_t keys = 0;
    const WatchHandle watch = buckets_[1].WatchPrefix("wide/", [&](const auto& entries) {
      if (entries.ok()) keys = entries->values.size();
    });
    Expect(Eventually(seconds(10), [&] { return keys == 1; }), "last value: a watch has none");
    world_.Pause(kClientHosts + 2);
    Expect(buckets_[0].Put("wide/b", "").ok(), "a put has failed");
    for (const HostId host : world_.Hosts(MachineKind::kNode)) world_.Kill(host);
    for (const HostId host : world_.Hosts(MachineKind::kNode)) world_.Start(host);
    world_.Resume(kClientHosts + 2);
    Expect(Eventually(seconds(30), [&] { return keys == 2; }),
           "last value: a watch has missed a write before a restart");
    AwaitCalm();
  }

  // The transaction changes the first and the last page while they are read.
  void WholeEntries() {
    if (!random_.Chance(0.3)) return;
    for (const char* key : {"whole/b", "whole/c", "whole/d", "whole/e"})
      Expect(buckets_[0].Put(key, std::string(390'000, 'v')).ok(), "a put has failed");
    auto read = buckets_[1].EntriesAsync("whole/");
    for (int round = 0; !read.is_ready(); ++round) {
      const std::string value = absl::StrCat(round);
      buckets_[0]
          .NewTransaction()
          .Put("whole/a", value)
          .Put("whole/z", value)
          .Commit()
          .IgnoreError();
    }
    read.OnReady([this](absl::StatusOr<BucketEntries> entries) {
      Expect(entries.ok() && entries->values["whole/a"] == entries->values["whole/z"],
             "entries: they have failed, or hold half of a transaction");
    });
    Expect(buckets_[0].DeletePrefix("whole/").ok(), "a prefix is not deleted");
  }

  void AwaitCalm() {
    std::string why;
    Expect(Eventually(seconds(120), [&] { return world_.Placed(&why); }),
           "the leaders stay uneven");
    simulation_.RunFor(seconds(6));
  }

  // The first waiters leave in turn, as in a rolling restart. No client waits for the other lock.
  void DeadHolder() {
    constexpr seconds kTerm{6};
    const LockHandle dead = locks_[kDyingClient].Lock("dead", {.term = kTerm}).value();
    const LockHandle unwanted = locks_[kDyingClient].Lock("unwanted", {.term = kTerm}).value();
    std::vector<std::stop_source> leaving(3);
    for (const std::stop_source& stop : leaving) {
      locks_[0].LockAsync("dead", {.stop = stop.get_token()}).OnReady([](const auto&) {});
      simulation_.RunFor(milliseconds(200));
    }
    auto last = locks_[2].LockAsync("dead");
    // The holder renews meanwhile, so the waiter's first read of the lock is outdated.
    simulation_.RunFor(seconds(3));
    world_.Pause(kClientHosts + 1 + kDyingClient);
    for (std::stop_source& stop : leaving) {
      simulation_.RunFor(milliseconds(1300));
      stop.request_stop();
    }
    Expect(Eventually(seconds(5), [&] { return last.is_ready(); }),
           "a dead holder's term starts again with each first waiter");
    Expect(locks_[0].Prune({}).ok() && locks_[0].Inspect("unwanted").value().token == 0,
           "pruning leaves the lock of a dead holder");
    world_.Resume(kClientHosts + 1 + kDyingClient);
  }

  // The outage takes a majority of the nodes, or all coordinators and the owner's way to the nodes.
  void KeptKeys() {
    const seconds term(random_.Between(3, 6));
    const KeptKey dying = buckets_[kDyingClient].Keep("kept/dying", "", {.term = term}).value();
    KeptKey leaving = buckets_[0].Keep("kept/leaving", "", {.term = term}).value();
    size_t keys = 0;
    size_t keys_min = 2;
    const WatchHandle watch = buckets_[2].WatchPrefix("kept/", [&](const auto& entries) {
      if (!entries.ok()) return;
      keys = entries->values.size();
      Expect(keys >= keys_min, "kept keys: one has ended while its owner lives");
    });
    simulation_.RunFor(milliseconds(random_.Below(8000)));
    std::vector<HostId> down = world_.Hosts(MachineKind::kCoordinator);
    if (random_.Chance(0.5)) {
      down = world_.Hosts(MachineKind::kNode);
      down.erase(down.begin() + random_.Between(0, 2));
    }
    for (const HostId host : down) world_.Kill(host);
    simulation_.RunFor(seconds(10));
    for (const HostId host : down) world_.Start(host);
    AwaitCalm();
    keys_min = 0;
    Expect(leaving.Release().ok() && Eventually(seconds(1), [&] { return keys == 1; }),
           "kept keys: a released one stays");
    world_.Pause(kClientHosts + 1 + kDyingClient);
    Expect(Eventually(term + seconds(2), [&] { return keys == 0; }),
           "kept keys: that of a dead owner stays");
    world_.Resume(kClientHosts + 1 + kDyingClient);
    Expect(Eventually(term, [&] { return keys == 1; }), "kept keys: an owner does not return");
  }

  // The waiters far behind write nothing, and some of them die meanwhile.
  void LongQueue() {
    constexpr int kWaiters = 30;
    if (!random_.Chance(0.3)) return;
    LockHandle held = locks_[0].Lock("long", {.term = kSceneTerm}).value();
    const Order order = Enqueue("long", kWaiters);
    simulation_.RunFor(seconds(5));
    const int64_t renewed_ms = locks_[0].Inspect("long").value().waiters.back().renewed_ms;
    simulation_.RunFor(seconds(8));
    Expect(locks_[0].Inspect("long").value().waiters.back().renewed_ms == renewed_ms,
           "a long queue: its last waiter keeps writing");
    world_.Pause(kClientHosts + 1 + kDyingClient);
    Expect(held.Release().ok(), "a release has failed");
    ExpectTurns(order, kWaiters - kWaiters / kSceneClients, 2 * kSceneTerm, "a long queue");
    world_.Resume(kClientHosts + 1 + kDyingClient);
    Expect(Eventually(2 * kSceneTerm, [&] { return order->size() == kWaiters; }),
           "a long queue: a waiter that was paused does not get its turn");
    AwaitCalm();
  }

  // The old version gets the new item's log index, as if that index had recurred.
  void LaterTable() {
    Client& client = world_.connection(0);
    std::vector<uint64_t> versions;
    for (int incarnation = 0; incarnation < 2; ++incarnation) {
      if (incarnation > 0) Expect(client.DeleteTable("again").ok(), "a bucket is not deleted");
      const BucketHandle bucket = client.OpenBucket("again").value();
      Expect(bucket.Put("a", "").ok(), "a put has failed");
      versions.push_back(bucket.Get("a").value()->version.number());
    }
    constexpr uint64_t kIndexes = uint64_t{1} << ReadVersion::kItemBits;
    const auto stale =
        ReadVersion::FromNumber(versions[0] / kIndexes * kIndexes + versions[1] % kIndexes);
    Expect(!client.OpenBucket("again")->Delete("a", stale).ok(),
           "versions: one of a deleted bucket matches");
  }

  Simulation& simulation_;
  ClusterWorld& world_;
  Random random_;
  const Duration notice_max_;
  std::vector<LockTable> locks_;
  std::vector<BucketHandle> buckets_;
};

}  // namespace

void PlayKeyValueScenes(Simulation& simulation, ClusterWorld& world, Random random,
                        Duration notice_max) {
  KeyValueScenes(simulation, world, random, notice_max).Play();
}

}  // namespace ringleader::simulation
