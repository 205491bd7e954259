#include "tests/simulation/key_value/prefix_run.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "tests/simulation/cluster/cluster_upgrade.h"
#include "tests/simulation/key_value/key_value_faults.h"
#include "tests/simulation/key_value/prefix_checker.h"
#include "tests/simulation/key_value/prefix_scenes.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr const char* kFollowedBucket = "followed";

ClusterOptions DrawPrefixCluster(Random& random) {
  ClusterOptions cluster = DrawKeyValueCluster(random);
  cluster.cache_bytes = {1 << 20, 0, 4 << 20};
  if (random.Chance(0.4)) cluster.lease_terms = {seconds(5)};
  if (random.Chance(0.3)) cluster.coordinator_versions.newest = kClusterVersionOldest;
  return cluster;
}

class PrefixRun {
 public:
  explicit PrefixRun(uint64_t seed) : seed_(seed), simulation_(seed) {}

  RunResult Run() {
    for (const auto phase :
         {&PrefixRun::Form, &PrefixRun::Raise, &PrefixRun::PlayScene, &PrefixRun::InjectFaults,
          &PrefixRun::Settle, &PrefixRun::ReadBesideWriters}) {
      if (world_.violation().empty()) (this->*phase)();
    }
    RunResult result = ResultOf(seed_, simulation_, world_.network().counts());
    result.violation = world_.violation();
    result.elections = world_.elections();
    for (const auto& chain : truth_.chains) result.operations += chain->acknowledged();
    result.counts.merge(faults_.counts());
    result.counts.merge(truth_.counts);
    return result;
  }

 private:
  void Await(const std::string& violation, Duration limit, const std::function<bool()>& is_done) {
    const Duration deadline = simulation_.now() + limit;
    while (world_.violation().empty() && !is_done()) {
      if (simulation_.now() >= deadline) world_.Violation(violation);
      simulation_.RunFor(milliseconds(100));
    }
  }

  std::optional<BucketHandle> Open(Client& client) {
    std::optional<BucketHandle> bucket;
    Await("the bucket does not open", seconds(120), [&] {
      auto opened =
          client.OpenBucket(kFollowedBucket, {.ordered = is_ordered_, .history = has_history_});
      if (opened.ok()) bucket = *std::move(opened);
      return bucket.has_value();
    });
    return bucket;
  }

  void StartChecker(int client) {
    checkers_[client].reset();
    client::Connection& connection = world_.connection(client);
    if (const std::optional<BucketHandle> bucket = Open(connection)) {
      checkers_[client] = std::make_unique<PrefixChecker>(connection, *bucket, truth_,
                                                          views_[client], random_.Fork());
    }
  }

  // The padding gives a part several pages, and the other keys lie on both sides of the prefix.
  void Form() {
    truth_.violation = [this](const std::string& violation) { world_.Violation(violation); };
    world_.Create();
    bucket_ = Open(world_.administration());
    if (!bucket_.has_value()) return;
    BucketHandle::Pairs puts = {{"o", ""}, {"p", ""}, {"p0", ""}, {"q/1", ""}};
    for (int64_t i = random_.Chance(0.3) ? random_.Between(2, 4) : 0; i > 0; --i)
      puts.push_back(
          *truth_.padding.emplace(absl::StrCat("p/b", i), std::string(50'000, 'v')).first);
    Await("the bucket cannot be filled", seconds(120),
          [&] { return std::ranges::all_of(bucket_->BatchWrite(puts), &absl::Status::ok); });
    for (const char* prefix : {"p/a/", "p/c/"}) {
      truth_.chains.push_back(std::make_unique<WriteChain>(
          *bucket_, world_.administration().executor(), prefix, random_.Fork()));
      truth_.chains.back()->Start();
    }
    // The first checker turns the history on, beside the writes.
    simulation_.RunFor(milliseconds(random_.Below(1000)));
    has_history_ = true;
    for (int client = 0; client < kKeyValueClients; ++client) StartChecker(client);
  }

  void Raise() {
    Upgrade upgrade(world_);
    upgrade.RestartCoordinators();
    Await("the version is not raised", seconds(120), [&] {
      std::string why;
      return upgrade.Settle(&why);
    });
  }

  void PlayScene() {
    AwaitPlacement();
    PlayPrefixScene(world_, random_.Fork());
  }

  void AwaitPlacement() {
    Await("the leaders stay uneven", seconds(120), [&] {
      std::string why;
      return world_.Placed(&why);
    });
    simulation_.RunFor(seconds(5));
  }

  void InjectFaults() {
    for (int round = 0; round < 3; ++round) {
      simulation_.RunFor(milliseconds(random_.Below(2000)));
      faults_.Split();
      faults_.Inject(
          3, [] { return 0; }, std::bind_front(&PrefixRun::StartChecker, this));
    }
  }

  void Settle() {
    truth_.restarts_feeds = false;
    AwaitPlacement();
    for (const auto& chain : truth_.chains) chain->Stop();
    Await("a writer does not stop", seconds(120),
          [&] { return std::ranges::all_of(truth_.chains, &WriteChain::is_idle); });
    Await("last value: a watch of a prefix has not ended on it", seconds(20),
          [&] { return std::ranges::all_of(checkers_, &PrefixChecker::HasWatchedAll); });
    Await("feeds: one has not delivered the last change", seconds(20),
          [&] { return std::ranges::all_of(checkers_, &PrefixChecker::HasFollowedAll); });
  }

  void WriteWithoutPause(int key) {
    if (!is_writing_) return;
    bucket_->PutAsync(absl::StrCat("busy/", key), absl::StrCat(simulation_.now().count()))
        .OnReady([this, key](const absl::Status&) { WriteWithoutPause(key); });
  }

  void ReadBesideWriters() {
    const std::optional<BucketHandle> reader = Open(world_.connection(1));
    is_writing_ = true;
    for (int key = 0; key < 24; ++key) WriteWithoutPause(key);
    simulation_.RunFor(milliseconds(20));
    for (int read = 0; read < 3 && reader.has_value(); ++read) {
      const Duration began = simulation_.now();
      const absl::Status status = reader->Entries("busy/").status();
      if (!status.ok() || simulation_.now() - began > seconds(1))
        world_.Violation("prefixes: writers keep the entries from ending: " + status.ToString());
    }
    is_writing_ = false;
  }

  const uint64_t seed_;
  Simulation simulation_;
  Random random_ = simulation_.random().Fork();
  const bool is_ordered_ = random_.Chance(0.2);
  bool has_history_ = random_.Chance(0.5);
  bool is_writing_ = false;
  PrefixChecker::Truth truth_;
  std::array<PrefixChecker::View, kKeyValueClients> views_;
  std::array<std::unique_ptr<PrefixChecker>, kKeyValueClients> checkers_;
  std::optional<BucketHandle> bucket_;
  ClusterWorld world_{simulation_, DrawPrefixCluster(random_)};
  KeyValueFaults faults_{world_, random_};
};

}  // namespace

RunResult RunPrefixes(uint64_t seed) { return PrefixRun(seed).Run(); }

}  // namespace ringleader::simulation
