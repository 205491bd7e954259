// Protects cached queries, relayed sessions and the choice of leases, on a simulated cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "client/routing/router.h"
#include "common/base/logging.h"
#include "model/codec/collection_key.h"
#include "ringleader/prometheus.h"
#include "tests/simulation/cluster/workloads/cluster_pages.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Both clients cache, and take the route of the parameter. With kAuto they cannot reach the nodes.
class QueryCacheTest : public ::testing::TestWithParam<RoutePolicy> {
 protected:
  static constexpr HostId kReaderHost = kClientHosts + 1;

  void Start() {
    SetLogLevel(LogLevel::kOff);
    ClusterOptions options = ThingsOptions(/*clients=*/2);
    options.routes = {GetParam()};
    options.cache_bytes = {1 << 20};
    world_ = std::make_unique<ClusterWorld>(simulation_, options);
    CreateWithThings(simulation_, *world_);
    const TableOptions table{
        .indexes = {{.name = "local", .kind = IndexKind::kLocal, .sort_key = {{"color"}}},
                    {.name = "global", .partition_key = {{"color"}}}}};
    CHECK_OK(
        writer().CreateTableWithOptions("posts", {.partition = {"id"}, .sort = {{"n"}}}, table));
    if (GetParam() == RoutePolicy::kAuto) {
      for (const HostId node : world_->Hosts(MachineKind::kNode)) {
        world_->network().Block(kReaderHost, node);
        world_->network().Block(node, kReaderHost);
      }
    }
    for (const char* n : {"1", "2", "3"}) Put(writer(), n, "red");
  }
  void TearDown() override { EXPECT_EQ(world_->violation(), ""); }

  client::Connection& reader() { return world_->connection(0); }
  client::Connection& writer() { return world_->connection(1); }
  static Item Post(const std::string& n, const std::string& color = "",
                   const std::string& id = "ada") {
    Item item;
    item.Set("id", AttributeValue::String(id));
    item.Set("n", AttributeValue::String(n));
    if (!color.empty()) item.Set("color", AttributeValue::String(color));
    return item;
  }
  // Returns the virtual time that the write took.
  Duration Put(Client& by, const std::string& n, const std::string& color,
               const std::string& id = "ada") {
    const Duration began = simulation_.now();
    EXPECT_EQ(by.Put("posts", Post(n, color, id)).status(), absl::OkStatus());
    return simulation_.now() - began;
  }
  // Returns the sort keys, the number of scanned items and the last key.
  std::string Page(const QueryOptions& query) {
    const auto page = reader().Query("posts", query);
    if (!page.ok()) return std::string(KindName(KindOf(page.status())));
    std::string text;
    for (const Item& item : page->items) text += item.Find("n")->string();
    return absl::StrCat(text, " of ", page->scanned_count,
                        page->last_key.empty() ? "" : " to " + page->last_key.Find("n")->string());
  }
  std::string CachedPage(const QueryOptions& query) {
    for (int reads = 0; reads < 50; ++reads) {
      const uint64_t hits = reader().cache_statistics().hits;
      std::string page = Page(query);
      if (reader().cache_statistics().hits > hits) return page;
      simulation_.RunFor(milliseconds(50));
    }
    return PrometheusText(reader().metrics());
  }
  void CacheItem(const ReadOptions& options = {}) {
    for (int reads = 0; !reader().GetFromMemory("posts", Post("1"), options); ++reads) {
      ASSERT_LT(reads, 200) << PrometheusText(reader().metrics());
      reader().Get("posts", Post("1"), options).IgnoreError();
      simulation_.RunFor(milliseconds(50));
    }
  }
  double Uncached(const std::string& reason) {
    for (const auto& family : ClientCollectable(reader()).Collect()) {
      for (const auto& metric : family.metric) {
        if (!metric.label.empty() && metric.label[0].value == reason) return metric.counter.value;
      }
    }
    return -1;
  }

  const QueryOptions all_ = QueryWhere("id", "ada");
  const QueryOptions red_ = QueryWhere("color", "red", "global");
  Simulation simulation_{7};
  std::unique_ptr<ClusterWorld> world_;
};

INSTANTIATE_TEST_SUITE_P(Routes, QueryCacheTest,
                         testing::Values(RoutePolicy::kDirect, RoutePolicy::kCoordinators,
                                         RoutePolicy::kAuto));

TEST_P(QueryCacheTest, EachPageIsCachedApartAndEndsWithAnyWriteOfItsCollection) {
  Start();
  QueryOptions newest = all_, next = all_, blue = all_;
  newest.backward = true;
  newest.limit = 2;
  next.start_key = Post("2");
  blue.filter = "color = :blue";
  blue.values.Set(":blue", AttributeValue::String("blue"));
  const auto pages = [&] {
    std::string text;
    for (const auto& query : {all_, newest, next, blue, QueryWhere("id", "ada", "local"), red_})
      text += CachedPage(query) + "; ";
    return text;
  };
  EXPECT_EQ(pages(), "123 of 3; 32 of 2 to 2; 3 of 1;  of 3; 123 of 3; 123 of 3; ");
  Put(writer(), "1", "green", "bob");
  EXPECT_EQ(reader().cache_statistics().entries, 6U);
  EXPECT_LT(Put(writer(), "4", "blue"), milliseconds(100));
  EXPECT_EQ(pages(), "1234 of 4; 43 of 2 to 3; 34 of 2; 4 of 4; 4123 of 4; 123 of 3; ");
  ASSERT_TRUE(writer().Remove("posts", Post("3")).ok());
  EXPECT_EQ(Page(red_), "12 of 2");
  EXPECT_EQ(pages(), "124 of 3; 42 of 2 to 2; 4 of 1; 4 of 3; 412 of 3; 12 of 2; ");
}

TEST_P(QueryCacheTest, LeasesAreWaitedOutWhenTheRelaysDie) {
  Start();
  ASSERT_EQ(CachedPage(all_), "123 of 3");
  for (const HostId host : world_->Hosts(MachineKind::kCoordinator)) world_->Kill(host);
  for (const HostId host : world_->Hosts(MachineKind::kCoordinator)) world_->Start(host);
  Put(writer(), "4", "red");
  EXPECT_EQ(CachedPage(all_), "1234 of 4");
}

TEST_P(QueryCacheTest, AStalledHolderOfAnIndexDelaysOnlyTheWriterOfItsCollection) {
  Start();
  ASSERT_EQ(CachedPage(red_), "123 of 3");
  world_->Pause(kReaderHost);
  bool is_written = false;
  writer().PutAsync("posts", Post("4", "red"), {}, [&](const auto& put) { is_written = put.ok(); });
  simulation_.RunFor(milliseconds(200));
  EXPECT_LT(Put(writer(), "1", "green", "bob"), milliseconds(100));
  EXPECT_EQ(writer().Query("posts", QueryWhere("color", "green", "global"))->count, 1U);
  EXPECT_FALSE(is_written);
  for (int ms = 0; ms < 1000 && !is_written; ++ms) simulation_.RunFor(milliseconds(1));
  EXPECT_TRUE(is_written);
  EXPECT_FALSE(reader().QueryFromMemory("posts", red_).has_value());
  world_->Resume(kReaderHost);
}

TEST_P(QueryCacheTest, DroppingAnIndexOrTableInvalidatesItsPages) {
  Start();
  ASSERT_EQ(CachedPage(red_), "123 of 3");
  ASSERT_TRUE(writer().UpdateTable("posts", {.delete_indexes = {"global"}}).ok());
  EXPECT_EQ(reader().cache_statistics().entries, 0U);
  ASSERT_EQ(CachedPage(all_), "123 of 3");
  ASSERT_TRUE(writer().DeleteTable("posts").ok());
  EXPECT_EQ(reader().cache_statistics().entries, 0U);
}

// The reader receives no invalidation, so only its own releases can let the write pass.
TEST_P(QueryCacheTest, AWriterDoesNotWaitForItsOwnLeases) {
  Start();
  ASSERT_EQ(CachedPage(all_), "123 of 3");
  Put(reader(), "1", "green");
  ASSERT_EQ(CachedPage(all_), "123 of 3");
  CacheItem();
  for (const MachineKind kind : {MachineKind::kNode, MachineKind::kCoordinator}) {
    for (const HostId host : world_->Hosts(kind))
      world_->network().SlowLink(host, kReaderHost, milliseconds(500));
  }
  reader().PutAsync("posts", Post("1", "blue"), {}, [](const auto&) {});
  simulation_.RunFor(milliseconds(50));
  EXPECT_EQ(writer().Get("posts", Post("1"))->item, Post("1", "blue"));
}

TEST_P(QueryCacheTest, LeasesStopWhileTheyDoNotPayAndResumeAfterwards) {
  Start();
  CacheItem();
  for (int i = 0; i < 100; ++i) {
    Put(writer(), "1", absl::StrCat(i));
    EXPECT_EQ(reader().Get("posts", Post("1"))->item, Post("1", absl::StrCat(i)));
    EXPECT_EQ(Page(all_), "123 of 3");
  }
  EXPECT_LT(reader().cache_statistics().inserted, 15U);
  EXPECT_GT(Uncached("often_written"), 150);
  CacheItem();
  EXPECT_EQ(CachedPage(all_), "123 of 3");
}

TEST_P(QueryCacheTest, ProjectionsAndBatchesUseTheCachedItem) {
  Start();
  CacheItem({.projection = "id, n"});
  const uint64_t misses = reader().cache_statistics().misses;
  EXPECT_EQ(reader().Get("posts", Post("1"), {.projection = "id, n"})->item, Post("1"));
  EXPECT_EQ(reader().BatchGet("posts", {Post("1")})[0]->item, Post("1", "red"));
  EXPECT_EQ(reader().cache_statistics().misses, misses);
  EXPECT_EQ(KindOf(reader().Get("posts", Post("1"), {.projection = "#missing"}).status()),
            ErrorKind::kValidation);
}

TEST_P(QueryCacheTest, ALargePageIsNotCachedAndLeavesTheOthersLeased) {
  Start();
  ASSERT_EQ(CachedPage(all_), "123 of 3");
  Item large = Post("4");
  large.Set("body", AttributeValue::String(std::string(300'000, 'x')));
  ASSERT_TRUE(writer().Put("posts", large).ok());
  QueryOptions first = all_;
  first.limit = 1;
  ASSERT_EQ(CachedPage(first), "1 of 1 to 1");
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Page(all_), "1234 of 4");
  EXPECT_EQ(Uncached("too_large"), 3);
  Put(writer(), "0", "red");
  EXPECT_EQ(Page(first), "0 of 1 to 0");
}

TEST_P(QueryCacheTest, MoreWritesMayWaitForACollectionThanForAnItem) {
  Start();
  ASSERT_EQ(CachedPage(all_), "123 of 3");
  world_->Pause(kReaderHost);
  int written = 0;
  for (int i = 0; i < 400; ++i)
    writer().PutAsync("posts", Post(absl::StrCat("new-", i)), {},
                      [&](const auto& put) { written += put.ok(); });
  simulation_.RunFor(milliseconds(200));
  EXPECT_EQ(written, 0);
  simulation_.RunFor(seconds(2));
  EXPECT_EQ(written, 400);
  writer().RunAndWait([](client::RequestSender& router) {
    EXPECT_EQ(static_cast<client::Router&>(router).counts().retries, 0U);
  });
  world_->Resume(kReaderHost);
}

// Eras in the log depend on these bytes.
TEST(CollectionKeyTest, MayNotChange) {
  const AttributeValue id = AttributeValue::String("ada");
  const std::string key = model::EncodeKeyAt(2, 3, {.partition = &id});
  EXPECT_EQ(model::CollectionOf(key),
            absl::string_view("\x10\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3", 17));
}

}  // namespace
}  // namespace ringleader::simulation
