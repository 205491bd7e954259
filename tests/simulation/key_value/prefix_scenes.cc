#include "tests/simulation/key_value/prefix_scenes.h"

#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "ringleader/bucket.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class PrefixScenes {
 public:
  PrefixScenes(ClusterWorld& world, Random random) : world_(world), random_(random) {}

  void Play() {
    constexpr std::array kScenes = {
        &PrefixScenes::WritesDuringSort, &PrefixScenes::FeedBeforeHistory,
        &PrefixScenes::FeedAcrossSplit, &PrefixScenes::LeaseOverFailover};
    (this->*kScenes[random_.Below(kScenes.size())])();
    world_.network().MendLinks();
    world_.network().UnblockAll();
  }

 private:
  static constexpr const char* kName = "scene";
  // This client caches, and reaches the nodes directly.
  static constexpr int kReader = 0;
  static constexpr HostId kReaderHost = kClientHosts + 1 + kReader;

  void Expect(bool holds, const std::string& violation) {
    if (!holds) world_.Violation(violation);
  }

  void Fill(int keys) {
    for (int first = 0; first < keys; first += 100) {
      BucketHandle::Pairs puts;
      for (int i = first; i < std::min(keys, first + 100); ++i)
        puts.emplace_back(*keys_.insert(absl::StrCat("old/", i)).first, "");
      Expect(std::ranges::all_of(writer_.BatchWrite(puts), &absl::Status::ok), "a put has failed");
    }
  }

  // Adds keys, one after the other, while `is_writing_` holds.
  Future<int> AddKeys() {
    int added = 0;
    for (; is_writing_; ++added) {
      auto put = writer_.PutAsync(*keys_.insert(absl::StrCat("new/", added)).first, "");
      const absl::Status status = co_await put;
      Expect(status.ok(), "a put has failed: " + status.ToString());
    }
    co_return added;
  }

  // Returns after a batch, or after a second without one.
  void Read(BucketFeed& feed) {
    const absl::StatusOr<ChangeBatch> batch = feed.Next(seconds(1));
    if (!batch.ok()) return;
    for (const BucketChange& change : batch->changes)
      Expect(delivered_.insert(change.key).second, "feeds: a change is repeated: " + change.key);
  }

  void ExpectAllKeys(BucketFeed& feed) {
    const Duration end = world_.simulation().now() + seconds(60);
    while (delivered_ != keys_ && world_.simulation().now() < end) Read(feed);
    Expect(delivered_ == keys_, "feeds: the start of one has missed a key");
  }

  // Each partition has more keys than it sorts at once.
  void WritesDuringSort() {
    Fill(static_cast<int>(world_.Partitions().size()) * 800);
    Future<int> writing = AddKeys();
    Expect(writer_.Page("new/").ok(), "a page has failed");
    world_.simulation().RunFor(milliseconds(500));
    is_writing_ = false;
    const auto added = static_cast<size_t>(writing.Wait());
    world_.simulation().RunFor(seconds(5));
    const auto listed = writer_.Page("new/", {.limit = 10'000});
    Expect(listed.ok() && listed->entries.size() == added,
           "prefixes: a sorted bucket lacks a new key");
  }

  // The nodes learn of the history after the reader.
  void FeedBeforeHistory() {
    Fill(3);
    for (const HostId from : world_.Hosts(MachineKind::kCoordinator)) {
      for (const HostId to : world_.Hosts(MachineKind::kNode))
        world_.network().SlowLink(from, to, milliseconds(300));
    }
    Future<int> writing = AddKeys();
    BucketFeed feed =
        world_.connection(kReader).OpenBucket(kName, {.history = true}).value().Changes("").value();
    for (const Duration end = world_.simulation().now() + seconds(1);
         world_.simulation().now() < end;)
      Read(feed);
    is_writing_ = false;
    writing.Wait();
    ExpectAllKeys(feed);
  }

  // The partitions split between two pages, and the reader may learn of that late.
  void FeedAcrossSplit() {
    Fill(40);
    const BucketHandle reader =
        world_.connection(kReader).OpenBucket(kName, {.history = true}).value();
    BucketFeed feed = reader.Changes("", {.limit = 1}).value();
    Read(feed);
    const bool is_late = random_.Chance(0.5);
    for (const HostId from : world_.Hosts(MachineKind::kCoordinator))
      world_.network().SlowLink(from, kReaderHost, milliseconds(is_late ? 1500 : 0));
    for (const auto& [id, partition] : world_.Partitions()) {
      coordinator::v1::SplitPartitionRequest request;
      request.set_partition(id);
      world_.administration()
          .Administer<coordinator::v1::AdminResponse>("SplitPartition", request)
          .IgnoreError();
    }
    world_.simulation().RunFor(milliseconds(random_.Below(3000)));
    ExpectAllKeys(feed);
  }

  // The next leader does not know which prefixes the previous one has leased.
  void LeaseOverFailover() {
    Fill(1);
    const BucketHandle reader = world_.connection(kReader).OpenBucket(kName).value();
    for (int read = 0; read < 10; ++read) Expect(reader.Entries("new/").ok(), "a read has failed");
    for (const HostId host : world_.Hosts(MachineKind::kNode)) {
      world_.network().Block(host, kReaderHost);
      world_.network().Block(kReaderHost, host);
    }
    const HostId leader = world_.LeaderOf(world_.Partitions().begin()->first);
    if (leader == 0) return;
    world_.Pause(leader);
    const bool is_written = writer_.Put("new/a", "").ok();
    auto read = reader.EntriesAsync("new/");
    if (is_written && read.is_ready()) {
      const absl::StatusOr<BucketEntries> entries = read.Wait();
      Expect(!entries.ok() || !entries->values.empty(), "prefixes: a cached one is stale");
    }
    world_.Resume(leader);
  }

  ClusterWorld& world_;
  Random random_;
  const BucketHandle writer_ = world_.administration().OpenBucket(kName).value();
  bool is_writing_ = true;
  std::set<std::string> keys_;
  std::set<std::string> delivered_;
};

}  // namespace

void PlayPrefixScene(ClusterWorld& world, Random random) { PrefixScenes(world, random).Play(); }

}  // namespace ringleader::simulation
