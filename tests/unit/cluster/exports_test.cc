// Protects the nodes' disks from an export, and exports from each other.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "jobs/snapshot/page_merger.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class ExportsTest : public testing::Test {
 protected:
  using Response = coordinator::v1::BackupResponse;
  static constexpr int kItems = 12;
  static constexpr HostId kNode = kNodeHosts + 1;

  struct Reader {
    coordinator::v1::BackupRequest request;
    coordinator::v1::Table table;
    std::optional<snapshot::PageMerger> merger;
    std::map<int64_t, int> items_by_round;
  };

  ExportsTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
    client_.emplace(world_);
  }
  static ClusterOptions Options() {
    ClusterOptions options = ThingsOptions(/*clients=*/1, /*partitions=*/2);
    options.coordinators = options.nodes = options.nodes_max = options.replicas = 1;
    options.jobs = backup::JobLimits{.snapshot_page_items = 2};
    return options;
  }

  void Pass(int time_s) { simulation_.RunFor(std::chrono::seconds(time_s)); }
  absl::StatusOr<Response> Call(absl::string_view method, const Reader& reader) {
    return world_.administration().Administer<Response>(method, reader.request);
  }
  void Begin(Reader& reader) {
    reader.request.set_table("things");
    reader.request.set_request_id(random_.Next() | 1);
    const coordinator::v1::Snapshot begun = Call("BeginSnapshot", reader).value().snapshot();
    reader.request.set_job(begun.job());
    reader.request.set_cursor(begun.parts(0).cursor());
    reader.table = begun.parts(0).table();
    reader.merger.emplace(reader.table);
  }
  void ReadPage(Reader& reader) {
    const coordinator::v1::SnapshotPage page = Call("ReadSnapshot", reader).value().page();
    reader.request.set_cursor(page.cursor());
    CHECK_OK(reader.merger->Take(page, [&reader](const std::string& item) {
      ++reader.items_by_round[NumberIn(item, "round")];
      return absl::OkStatus();
    }));
  }
  // Leaves a reader whose output is blocked after its first page.
  void BeginAndBlock(Reader& reader) {
    Begin(reader);
    ReadPage(reader);
    Pass(3);
  }

  // The padding cannot be compressed.
  data::v1::Request Put(int id, int round, size_t padding_bytes = 0) {
    std::string padding;
    while (padding.size() < padding_bytes) absl::StrAppend(&padding, absl::Hex(random_.Next()));
    return PutJson("things", absl::StrCat(R"({"id":")", id, R"(","round":)", round,
                                          R"(,"padding":")", padding, R"("})"));
  }
  // Odd rounds use transactions.
  void Overwrite(int round, size_t padding_bytes = 0) {
    for (int id = 0; id < kItems; id += 2) {
      std::vector<data::v1::Request> puts = {Put(id, round, padding_bytes),
                                             Put(id + 1, round, padding_bytes)};
      if (round % 2 == 1) puts = {WriteTransaction(puts)};
      for (const data::v1::Request& put : puts) ASSERT_EQ(client_->Execute(put).message(), "");
    }
  }
  int CountImages(const Reader& reader) {
    int images = 0;
    for (data::v1::Request read : client_->ShardReads(reader.table)) {
      read.mutable_read_changes()->set_stream(reader.table.schema().archive().id());
      const data::v1::Response page = client_->Execute(read);
      EXPECT_EQ(page.message(), "");
      images += page.changes().records_size();
    }
    return images;
  }
  coordinator::v1::StatusResponse Status() {
    return world_.administration()
        .Administer<coordinator::v1::StatusResponse>("Status", coordinator::v1::StatusRequest())
        .value();
  }

  Simulation simulation_{21};
  Random random_ = simulation_.random().Fork();
  ClusterWorld world_{simulation_, Options()};
  std::optional<NativeClient> client_;
};

TEST_F(ExportsTest, EachKeepsOneOldImageOfAnItemUntilItsEnd) {
  Overwrite(0);
  Reader first;
  BeginAndBlock(first);
  // The first of these rounds writes equal items.
  for (int round = 0; round <= 5; ++round) Overwrite(round);
  EXPECT_EQ(CountImages(first), kItems);
  Reader second;
  BeginAndBlock(second);
  for (int round = 7; round <= 10; ++round) Overwrite(round);
  ASSERT_EQ(client_->Execute(DeleteById("things", "3")).message(), "");
  EXPECT_EQ(CountImages(first), 2 * kItems);
  EXPECT_THAT(Call("BeginSnapshot", first).status().message(), testing::HasSubstr("being read"));
  // A new leader and the children of a split do not know which items have an image.
  world_.Kill(kNode);
  world_.Start(kNode);
  Pass(5);
  for (int round = 11; round <= 12; ++round) Overwrite(round);
  coordinator::v1::SplitPartitionRequest split;
  split.set_partition(2);
  split.set_token(UINT64_MAX / 4 * 3);
  ASSERT_TRUE(world_.administration()
                  .Administer<coordinator::v1::AdminResponse>("SplitPartition", split)
                  .ok());
  Pass(5);
  ASSERT_EQ(world_.Partitions().size(), 3U);
  Overwrite(14);
  for (const auto& [reader, round] : {std::pair(&first, 0), std::pair(&second, 5)}) {
    while (!reader->request.cursor().empty()) ReadPage(*reader);
    EXPECT_THAT(reader->items_by_round, testing::ElementsAre(testing::Pair(round, kItems)));
    ASSERT_TRUE(Call("EndSnapshot", *reader).ok());
  }
  Pass(6);
  EXPECT_EQ(CountImages(first), 0);
}

TEST_F(ExportsTest, OneThatCrowdsADiskEndsWhileWritesGoOnAndItsSpaceReturns) {
  constexpr size_t kPaddingBytes = 350'000;
  Overwrite(0, kPaddingBytes);
  Reader reader;
  BeginAndBlock(reader);
  Overwrite(2, kPaddingBytes);
  Pass(8);
  ASSERT_EQ(Status().streams_size(), 1);
  EXPECT_EQ(Status().streams(0).state(), "export");
  ReadPage(reader);
  SimulatedFileSystem& disk = *world_.machine(kNode).disk;
  disk.SetCapacity(disk.UsedBytes() + world_.options().node.free_bytes_min + (6 << 20));
  Pass(6);
  EXPECT_THAT(Call("ReadSnapshot", reader).status().ToString(),
              testing::ContainsRegex("take [0-9] MiB on node 1.*enlarge the disk"));
  EXPECT_EQ(client_->Execute(Put(0, 4)).message(), "");
  Pass(20);
  const coordinator::v1::StatusResponse status = Status();
  for (const coordinator::v1::StreamUse& stream : status.streams())
    EXPECT_LT(stream.bytes(), 64U << 10);
}

TEST_F(ExportsTest, APageThatHasWaitedForOthersIsKeptForItsRepeatedCall) {
  Overwrite(0);
  std::vector<Reader> readers(8);
  for (Reader& reader : readers) Begin(reader);
  SimulatedThreads threads(simulation_, Duration(0), "readers");
  const std::unique_ptr<Executor> executor = threads.Start("readers");
  const std::unique_ptr<Network> network = world_.network().NewEndpoint(kClientHosts + 50, nullptr);
  UnaryClient calls(*network, *executor);
  std::vector<const Reader*> queued;
  world_.Pause(kNode);
  for (const Reader& reader : readers) {
    calls.Call(world_.machine(1).address, "/ringleader.coordinator.v1.Cluster/ReadSnapshot",
               reader.request.SerializeAsString(), {.timeout = std::chrono::seconds(5)},
               [&queued, &reader](const absl::StatusOr<std::string>& answer) {
                 Response response;
                 EXPECT_TRUE(response.ParseFromString(answer.value()));
                 if (response.outcome().message() == snapshot::kCallIsQueued)
                   queued.push_back(&reader);
               });
  }
  simulation_.RunFor(std::chrono::milliseconds(4300));
  world_.Resume(kNode);
  Pass(5);
  executor->Stop();
  ASSERT_EQ(queued.size(), 4U);
  world_.Pause(kNode);
  for (const Reader* reader : queued)
    EXPECT_EQ(Call("ReadSnapshot", *reader).value_or(Response()).page().items_size(), 2);
  world_.Resume(kNode);
}

}  // namespace
}  // namespace ringleader::simulation
