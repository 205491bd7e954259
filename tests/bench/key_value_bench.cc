// key-value-bench COORDINATORS ETCD_MEMBERS: times buckets, watches and locks beside tables and
// etcd. tests/bench/key-value starts both clusters and runs it.
#include <algorithm>
#include <deque>
#include <functional>

#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "client/await.h"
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
    etcdserverpb::PutRequest put;
    put.set_key(key);
    put.set_value(value_);
    Compare(
        key,
        [&](int) {
          return TimeOf([&] {
            bucket_.PutAsync(key, value_).OnReady([](const absl::Status& status) {
              CHECK(status.ok());
            });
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
  if (argc != 3) return 2;
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  ringleader::bench::KeyValueBench bench(argv[1], argv[2]);
  bench.Buckets();
  bench.Watches(1, 1);
  bench.Watches(100, 1);
  bench.Watches(100, 100);
  bench.Locks();
  return 0;
}
