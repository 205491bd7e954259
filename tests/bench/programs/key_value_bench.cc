// key-value-bench COORDINATORS ETCD_MEMBERS [PART...]: times buckets, watches and locks beside
// tables and etcd. tests/bench/key-value starts both clusters and runs it.
#include <algorithm>
#include <cstdio>
#include <deque>
#include <functional>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "client/calls/await.h"
#include "common/base/check.h"
#include "common/net/grpc_network.h"
#include "etcd.pb.h"
#include "ringleader/bucket.h"
#include "ringleader/lock.h"

namespace ringleader::bench {
namespace {

constexpr int kSamples = 99;
constexpr int kGetsPerSample = 10000;
constexpr Duration kRest = std::chrono::milliseconds(50);

Duration TimeOf(const std::function<void()>& work) {
  const Instant began = SystemClock().Now();
  work();
  return SystemClock().Now().raw - began.raw;
}

// Samples both in turn, so that they share the machine's noise.
void Compare(const std::string& what, const std::function<Duration(int)>& ours, const char* peer,
             const std::function<Duration(int)>& theirs) {
  std::vector<double> own_us, peer_us;
  for (int sample = 0; sample < kSamples; ++sample) {
    BlockFor(kRest);
    own_us.push_back(static_cast<double>(ours(sample).count()) / 1000);
    BlockFor(kRest);
    peer_us.push_back(static_cast<double>(theirs(sample).count()) / 1000);
  }
  std::ranges::sort(own_us);
  std::ranges::sort(peer_us);
  absl::PrintF("%s: median %.3f us, p90 %.3f us; %s: median %.3f us, p90 %.3f us\n", what,
               own_us[kSamples / 2], own_us[kSamples * 9 / 10], peer, peer_us[kSamples / 2],
               peer_us[kSamples * 9 / 10]);
}

// Arrivals counts the callbacks of watches.
class Arrivals {
 public:
  explicit Arrivals(int watchers) : watchers_(watchers) {}

  void Add() {
    MutexLock lock(mutex_);
    if (++count_ == watchers_) complete_.NotifyOne();
  }
  void AwaitAll() {
    MutexLock lock(mutex_);
    while (count_ < watchers_) complete_.Wait(lock);
    CHECK(std::exchange(count_, 0) == watchers_);
  }

 private:
  const int watchers_;
  Mutex mutex_;
  Condition complete_;
  int count_ ABSL_GUARDED_BY(mutex_) = 0;
};

// EtcdClient has a connection of its own to one member.
class EtcdClient {
 public:
  using Receive = absl::AnyInvocable<void(std::string)>;

  explicit EtcdClient(std::string member) : member_(std::move(member)) {}

  std::shared_ptr<Call> Open(const char* method, const google::protobuf::MessageLite& request,
                             Receive receive) {
    auto call = network_->Start(member_, method, {}, std::make_unique<Handler>(std::move(receive)));
    CHECK(call->Send(request.SerializeAsString()));
    return call;
  }
  client::Awaited<std::string> Ask(const char* method,
                                   const google::protobuf::MessageLite& request) {
    client::Awaited<std::string> response;
    Open(method, request, response.Done())->Finish(absl::OkStatus());
    return response;
  }

 private:
  struct Handler : CallHandler {
    explicit Handler(Receive callback) : receive(std::move(callback)) {}
    void OnMessage(std::string message) override {
      has_response = true;
      receive(std::move(message));
    }
    void OnEnd(const absl::Status& status) override { CHECK(has_response) << status.ToString(); }

    Receive receive;
    bool has_response = false;
  };

  const std::string member_;
  const std::unique_ptr<Network> network_ = NewGrpcNetwork({});
};

// LockLine keeps a number of clients waiting for one lock.
class LockLine {
 public:
  LockLine(const std::vector<std::string>& coordinators, int waiters)
      : name_(absl::StrCat("line-", waiters)) {
    for (int client = 0; client <= waiters; ++client) {
      clients_.push_back(Client::Connect({.coordinators = coordinators}).value());
      tables_.push_back(clients_.back()->OpenLocks().value());
      client == 0 ? void(held_ = tables_[0].Lock(name_).value()) : Join(client);
    }
  }

  // Returns the mean time of so many hand-overs without a pause. The former holders queue again.
  Duration HandOver(int turns) {
    std::vector<int> former;
    const Duration time = TimeOf([&] {
      for (int turn = 0; turn < turns; ++turn) {
        former.push_back(holder_);
        CHECK(held_->Release().ok());
        MutexLock lock(mutex_);
        while (!next_.has_value()) acquired_.Wait(lock);
        std::tie(holder_, held_) = *std::exchange(next_, std::nullopt);
        out_of_order_ += holder_ == waiting_.front() ? 0 : 1;
        std::erase(waiting_, holder_);
      }
    });
    for (const int client : former) Join(client);
    return time / turns;
  }
  int out_of_order() const { return out_of_order_; }

 private:
  void Join(int client) {
    AwaitQueue();
    waiting_.push_back(client);
    tables_[client].LockAsync(name_).OnReady([this, client](absl::StatusOr<LockHandle> handle) {
      if (!handle.ok()) return;  // The benchmark has ended.
      MutexLock lock(mutex_);
      next_.emplace(client, *std::move(handle));
      acquired_.NotifyOne();
    });
    AwaitQueue();
  }
  void AwaitQueue() {
    while (tables_[0].Inspect(name_).value().waiters.size() != waiting_.size())
      BlockFor(kRest / 25);
  }

  const std::string name_;
  Mutex mutex_;
  Condition acquired_;
  std::optional<std::pair<int, LockHandle>> next_ ABSL_GUARDED_BY(mutex_);
  std::optional<LockHandle> held_;
  int holder_ = 0;
  int out_of_order_ = 0;
  std::deque<int> waiting_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::vector<LockTable> tables_;
};

class KeyValueBench {
 public:
  KeyValueBench(const char* coordinators, const char* members)
      : coordinators_(absl::StrSplit(coordinators, ',')), members_(absl::StrSplit(members, ',')) {}

  void Buckets() {
    const TableHandle table = client_->Table("bench");
    Compare(
        "put", [&](int) { return TimeOf([&] { CHECK(bucket_.Put("a", value_).ok()); }); }, "table",
        [&](int) {
          return TimeOf([&] { CHECK(table.Put({{"key", "a"}, {"value", Binary{value_}}}).ok()); });
        });
    const auto repeated = [](auto get) {
      return [get](int) {
        return TimeOf([&] {
                 for (int i = 0; i < kGetsPerSample; ++i) CHECK(get().value().has_value());
               }) /
               kGetsPerSample;
      };
    };
    Compare("cached get", repeated([&] { return bucket_.Get("a"); }), "table", repeated([&] {
              return table.Get({{"key", "a"}});
            }));
  }

  void Watches(int watchers, int clients) {
    const std::string key = absl::StrFormat("%d watchers in %d clients", watchers, clients);
    Arrivals arrivals(watchers), etcd_arrivals(watchers);
    std::vector<std::unique_ptr<Client>> ours;
    std::deque<EtcdClient> theirs;
    std::vector<WatchHandle> watches;
    etcdserverpb::WatchRequest watch;
    watch.mutable_create_request()->set_key(key);
    std::shared_ptr<Call> stream;
    for (int i = 0; i < watchers; ++i) {
      if (i < clients) {
        ours.push_back(Client::Connect({.coordinators = coordinators_}).value());
        stream = theirs.emplace_back(members_[i % members_.size()])
                     .Open("/etcdserverpb.Watch/Watch", watch,
                           [&](const std::string&) { etcd_arrivals.Add(); });
      } else {
        CHECK(stream->Send(watch.SerializeAsString()));
      }
      watches.push_back(ours.back()->OpenBucket("bench").value().Watch(key, [&](const auto& found) {
        CHECK(found.ok());
        arrivals.Add();
      }));
    }
    arrivals.AwaitAll();
    etcd_arrivals.AwaitAll();
    CompareWatches(key, bucket_, key, arrivals, etcd_arrivals);
  }

  void Prefixes() {
    const auto uncached = Client::Connect({.coordinators = coordinators_}).value();
    const auto read_ten = [&](const char* name, int others) {
      const BucketHandle bucket = uncached->OpenBucket(name, {.ordered = true}).value();
      Fill(bucket, "ten/", 10);
      Fill(bucket, "other/", others);
      return [bucket](int) {
        return TimeOf([&] { CHECK(bucket.Entries("ten/").value().values.size() == 10); });
      };
    };
    const auto large = read_ten("large", 200'000);
    Compare("10 keys beside 200,000", large, "beside 100", read_ten("small", 100));
    const BucketHandle cached = client_->OpenBucket("large").value();
    for (const char* phase : {"first", "next"}) {
      const uint64_t misses = client_->cache_statistics().misses;
      for (int i = 0; i < kGetsPerSample; ++i) CHECK(cached.Entries("ten/").ok());
      absl::PrintF("the %s %d cached reads of a prefix: %d requests\n", phase, kGetsPerSample,
                   client_->cache_statistics().misses - misses);
    }
  }

  void PrefixWatch(int keys) {
    const BucketHandle bucket = client_->OpenBucket("watched", {.ordered = true}).value();
    const std::string prefix = absl::StrCat(keys, "/");
    Fill(bucket, prefix, keys);
    Arrivals arrivals(1), etcd_arrivals(1);
    const auto other = Client::Connect({.coordinators = coordinators_}).value();
    const WatchHandle watch =
        other->OpenBucket("watched").value().WatchPrefix(prefix, [&](const auto& entries) {
          CHECK(std::ssize(entries.value().values) == keys);
          arrivals.Add();
        });
    etcdserverpb::WatchRequest range;
    range.mutable_create_request()->set_key(prefix);
    range.mutable_create_request()->set_range_end(prefix + "~");
    EtcdClient theirs(members_.front());
    theirs.Open("/etcdserverpb.Watch/Watch", range,
                [&](const std::string&) { etcd_arrivals.Add(); });
    arrivals.AwaitAll();
    etcd_arrivals.AwaitAll();
    CompareWatches(absl::StrCat("a watcher of ", keys, " keys"), bucket, prefix + "0", arrivals,
                   etcd_arrivals);
  }

  void HandOvers() {
    LockLine many(coordinators_, 100), one(coordinators_, 1);
    for (const int turns : {1, 5}) {
      Compare(
          absl::StrCat("a hand-over with 100 waiters, ", turns, " in a row"),
          [&](int) { return many.HandOver(turns); }, "with one",
          [&](int) { return one.HandOver(1); });
    }
    absl::PrintF("hand-overs out of the order of arrival: %d\n", many.out_of_order());
  }

  void Locks() {
    const auto other = Client::Connect({.coordinators = coordinators_}).value();
    const LockTable locks = other->OpenLocks().value();
    Compare(
        "release to waiter",
        [&](int) {
          LockHandle held = client_->Lock("a").value();
          auto waiting = locks.LockAsync("a");
          BlockFor(kRest);
          return TimeOf([&] {
            CHECK(held.Release().ok());
            held = waiting.Wait().value();
          });
        },
        "etcd",
        [&](int sample) {
          etcdserverpb::LockRequest lock;
          lock.set_name("a");
          std::string held = Etcd(sample).Ask("/v3lockpb.Lock/Lock", lock).Wait();
          auto waiting = Etcd(sample + 1).Ask("/v3lockpb.Lock/Lock", lock);
          BlockFor(kRest);
          const Duration time = TimeOf([&] {
            Unlock(Etcd(sample), held);
            held = waiting.Wait();
          });
          Unlock(Etcd(sample), held);
          return time;
        });
  }

 private:
  void Fill(const BucketHandle& bucket, const std::string& prefix, int keys) const {
    for (int first = 0; first < keys; first += 500) {
      BucketHandle::Pairs pairs;
      for (int i = first; i < std::min(first + 500, keys); ++i)
        pairs.emplace_back(absl::StrCat(prefix, i), value_);
      for (const absl::Status& put : bucket.BatchWrite(pairs)) CHECK(put.ok()) << put.ToString();
    }
  }

  // Times a put of `key` until all watchers have its value.
  void CompareWatches(const std::string& what, const BucketHandle& bucket, const std::string& key,
                      Arrivals& arrivals, Arrivals& etcd_arrivals) {
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(value_);
    Compare(
        what,
        [&](int sample) {
          return TimeOf([&] {
            bucket.PutAsync(key, absl::StrCat(sample, value_.substr(2)))
                .OnReady([](const absl::Status& status) { CHECK(status.ok()); });
            arrivals.AwaitAll();
          });
        },
        "etcd",
        [&](int sample) {
          return TimeOf([&] {
            Etcd(sample).Ask("/etcdserverpb.KV/Put", put);
            etcd_arrivals.AwaitAll();
          });
        });
  }

  // The samples use etcd's members in turn.
  EtcdClient& Etcd(int sample) { return etcd_[sample % etcd_.size()]; }
  static void Unlock(EtcdClient& etcd, const std::string& held) {
    etcdserverpb::LockResponse lock;
    CHECK(lock.ParseFromString(held));
    etcdserverpb::UnlockRequest unlock;
    unlock.set_key(lock.key());
    etcd.Ask("/v3lockpb.Lock/Unlock", unlock).Wait();
  }

  const std::vector<std::string> coordinators_;
  const std::vector<std::string> members_;
  const std::string value_ = std::string(100, 'v');
  std::deque<EtcdClient> etcd_{members_.begin(), members_.end()};
  const std::unique_ptr<Client> client_ =
      Client::Connect({.coordinators = coordinators_, .cache = {.bytes_max = 64 << 20}}).value();
  const BucketHandle bucket_ = client_->OpenBucket("bench").value();
};

}  // namespace
}  // namespace ringleader::bench

int main(int argc, char** argv) {
  if (argc < 3) return 2;
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  ringleader::bench::KeyValueBench bench(argv[1], argv[2]);
  const std::set<std::string> parts(argv + 3, argv + argc);
  const auto runs = [&parts](const char* part) { return parts.empty() || parts.contains(part); };
  if (runs("buckets")) bench.Buckets();
  if (runs("prefixes")) bench.Prefixes();
  if (runs("watches")) {
    bench.Watches(1, 1);
    bench.Watches(100, 1);
    bench.Watches(100, 100);
    bench.PrefixWatch(100);
    bench.PrefixWatch(5000);
  }
  if (runs("locks")) {
    bench.Locks();
    bench.HandOvers();
  }
  return 0;
}
