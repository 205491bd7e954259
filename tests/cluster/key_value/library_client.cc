// Protects buckets, watches, locks and the test fixture, through the installed interface alone.
// library_run.py runs it against a secured cluster, and operates that cluster on request.
#include <gmock/gmock.h>
#include <ringleader/bucket.h>
#include <ringleader/gtest.h>
#include <ringleader/lock.h>
#include <ringleader/typed_bucket.h>

#include <atomic>
#include <cmath>
#include <condition_variable>
#include <cstdlib>
#include <future>
#include <iostream>
#include <mutex>
#include <set>
#include <thread>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace ringleader {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

#define EXPECT_SUCCESS(status) EXPECT_EQ(status, absl::OkStatus())

void ExpectError(const absl::Status& status, ErrorKind kind, const std::string& cause) {
  EXPECT_EQ(KindOf(status), kind) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr(cause));
}

// Returns the value of a key or a lock, "missing", or the error.
std::string Text(const auto& found) {
  if (!found.ok()) return "error: " + std::string(found.status().message());
  return found->has_value() ? (*found)->value : "missing";
}

// Returns the entries of a prefix as "[a=1 b=2]", or the error.
std::string Listing(const absl::StatusOr<BucketEntries>& entries) {
  if (!entries.ok()) return "error: " + std::string(entries.status().message());
  return "[" + absl::StrJoin(entries->values, " ", absl::PairFormatter("=")) + "]";
}

void AwaitWaiters(const LockTable& locks, const std::string& name, size_t count) {
  while (locks.Inspect(name).value().waiters.size() != count) std::this_thread::sleep_for(1ms);
}

// Latest holds the newest text that a callback has received.
class Latest {
 public:
  void Set(const std::string& text) {
    const std::lock_guard lock(mutex_);
    text_ = text;
    changed_.notify_all();
  }
  auto Callback() {
    return [this](const auto& found) { Set(Text(found)); };
  }
  void Await(const std::string& part) {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, 3min, [&] { return text_.find(part) != std::string::npos; });
    EXPECT_THAT(text_, HasSubstr(part));
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::string text_;
};

enum class Role : uint8_t { kReader = 1, kWriter = 200 };
struct Member {
  std::string team;
  std::string id;
  std::chrono::system_clock::time_point expires;
  Role role = Role::kWriter;
  std::vector<std::byte> secret = {std::byte{0}, std::byte{255}};
  friend bool operator==(const Member&, const Member&) = default;
};
RINGLEADER_ITEM(Member, team, id, expires, role, secret);

class KeyValueTest : public ::testing::Test {
 protected:
  static std::unique_ptr<Client> Connect(ClientOptions options = {.timeout = 60s}) {
    options.coordinators = absl::StrSplit(std::getenv("RING_COORDINATORS"), ',');
    options.certificates = std::getenv("RING_CERTIFICATES");
    options.connect_timeout = 2min;
    return Client::Connect(options).value();
  }
  static std::string Operate(const std::string& request) {
    std::cout << "operate " << request << std::endl;
    std::string answer;
    EXPECT_TRUE(std::getline(std::cin, answer));
    return answer;
  }
  TableHandle Members() {
    EXPECT_SUCCESS(client_
                       ->CreateTableWithOptions(name_ + "-members", {{"team"}, {{"id"}}},
                                                {.expiry_attribute = "expires"})
                       .status());
    return client_->Table(name_ + "-members");
  }
  BucketHandle Ordered() {
    return client_->OpenBucket(name_ + "-ordered", {.ordered = true}).value();
  }

  const std::string name_ = ::testing::UnitTest::GetInstance()->current_test_info()->name();
  Latest latest_;
  std::unique_ptr<Client> client_ = Connect({.timeout = 60s, .cache = {.bytes_max = 1 << 20}});
  const BucketHandle bucket_ = client_->OpenBucket(name_).value();
};

TEST_F(KeyValueTest, StoresAnyBytesInTheDocumentedTable) {
  const std::string longest_key(2048, 'k');
  for (const std::string& value : {std::string(), std::string("\0\xff", 2),
                                   std::string(BucketHandle::kValueBytesMax, '\x80')}) {
    EXPECT_SUCCESS(bucket_.Put(longest_key, value, {.ttl = 24h}));
    EXPECT_TRUE(Text(bucket_.GetAsync(longest_key).Wait()) == value);
  }
  EXPECT_SUCCESS(bucket_.Put("a", "1"));
  const Attributes stored = {{"key", "a"}, {"value", Binary{"1"}}};
  EXPECT_TRUE(client_->Table(name_).Get({{"key", "a"}}).value() == *stored.item());
  const uint64_t hits = client_->cache_statistics().hits;
  while (client_->cache_statistics().hits == hits) ASSERT_EQ(Text(bucket_.Get("a")), "1");
  EXPECT_SUCCESS(bucket_.Delete("a"));
  EXPECT_EQ(Text(bucket_.Get("a")), "missing");
}

TEST_F(KeyValueTest, WritesBatchesAndListsByPrefix) {
  EXPECT_SUCCESS(bucket_.Put("a/old", ""));
  for (const auto& each : bucket_.BatchWrite({{"a/1", "x"}, {"b/1", "y"}}, {"a/old"}))
    EXPECT_SUCCESS(each);
  const auto found = bucket_.BatchGet({"b/1", "a/old"});
  EXPECT_EQ(Text(found[0]) + Text(found[1]), "ymissing");
  EXPECT_THAT(bucket_.List("a/").Collect().value(),
              ElementsAre(::testing::Field(&BucketKey::key, "a/1")));
  EXPECT_EQ(bucket_.List().Collect().value().size(), 2U);
}

TEST_F(KeyValueTest, ComparesVersionsAndNotValues) {
  EXPECT_SUCCESS(bucket_.Put("a", "1", {.if_absent = true}));
  ExpectError(bucket_.Put("a", "2", {.if_absent = true}), ErrorKind::kConditionFailed, "exists");
  const ReadVersion version = bucket_.Get("a").value()->version;
  EXPECT_SUCCESS(bucket_.Put("a", "1", {.if_version = version}));
  ExpectError(bucket_.Put("a", "3", {.if_version = version}), ErrorKind::kConditionFailed,
              "has changed");
  ExpectError(bucket_.Delete("a", version), ErrorKind::kConditionFailed, "has changed");
  EXPECT_SUCCESS(bucket_.Delete("a", bucket_.Get("a").value()->version));

  const TableHandle table = client_->Table(name_);
  WriteOptions unchanged{.if_version = table.GetVersioned({{"key", "a"}}).value().version};
  EXPECT_SUCCESS(table.Update({{"key", "a"}}, "ADD n :n", {{":n", 1}}, unchanged).status());
  ExpectError(table.Remove({{"key", "a"}}, "", {}, unchanged).status(), ErrorKind::kConditionFailed,
              "has changed");
  unchanged.return_values = ReturnValues::kAllOld;
  ExpectError(table.Remove({{"key", "a"}}, "", {}, unchanged).status(), ErrorKind::kValidation,
              "return_values");
}

TEST_F(KeyValueTest, AnExpiredValueIsMissing) {
  EXPECT_SUCCESS(bucket_.Put("a", "lasting"));
  const WatchHandle watch = bucket_.Watch("a", latest_.Callback());
  latest_.Await("lasting");
  EXPECT_SUCCESS(bucket_.Put("a", "brief", {.ttl = 200ms}));
  latest_.Await("missing");
  EXPECT_EQ(Text(bucket_.Get("a")), "missing");
  EXPECT_TRUE(bucket_.List().Collect().value().empty());
  EXPECT_SUCCESS(bucket_.Put("a", "again", {.if_absent = true}));
}

TEST_F(KeyValueTest, BothKindsReadAndDeleteAPrefix) {
  for (const BucketHandle& bucket : {bucket_, Ordered()}) {
    BucketHandle::Pairs pairs = {{"a/2", "y"}, {"a/1", "x"}, {"a", ""}, {"b/1", "z"}};
    for (int i = 0; i < 250; ++i) pairs.emplace_back("old/" + std::to_string(i), "");
    for (const auto& each : bucket.BatchWrite(pairs)) EXPECT_SUCCESS(each);
    EXPECT_SUCCESS(bucket.Put("a/expired", "", {.ttl = 1ms}));
    while (bucket.Get("a/expired").value().has_value()) continue;
    EXPECT_EQ(Listing(bucket.Entries("a/")), "[a/1=x a/2=y]");
    EXPECT_TRUE(bucket.Entries("a/").value().is_snapshot);
    EXPECT_EQ(bucket.List("a/").Collect().value().size(), 2U);
    EXPECT_EQ(bucket.DeletePrefix("old/").value(), 250U);
    EXPECT_EQ(Listing(bucket.EntriesAsync().Wait()), "[a= a/1=x a/2=y b/1=z]");
    EXPECT_EQ(bucket.List().Collect().value().size(), 4U);
    ExpectError(bucket.DeletePrefix("").status(), ErrorKind::kValidation, "the prefix is empty");
    ExpectError(bucket.Entries("\xff").status(), ErrorKind::kValidation, "prefix is not valid");
  }
  const BucketHandle reopened = client_->OpenBucket(Ordered().name()).value();
  EXPECT_SUCCESS(
      reopened.Put(std::string(1024, 'k'), std::string(BucketHandle::kValueBytesMax, 'v')));
  ExpectError(reopened.Put(std::string(1025, 'k'), ""), ErrorKind::kValidation, "limit is 1024");
  EXPECT_FALSE(client_->OpenBucket(name_, {.ordered = true}).value().is_ordered());
}

TEST_F(KeyValueTest, OnlyAWriteOfItsOwnEndsACachedPrefix) {
  for (const BucketHandle& bucket : {bucket_, Ordered()}) {
    EXPECT_SUCCESS(bucket.NewTransaction().Put("a/1", "x").Put("a/2", "y").Commit());
    while (!bucket.EntriesAsync("a/").is_ready()) ASSERT_TRUE(bucket.Entries("a/").ok());
    const uint64_t invalidated = client_->cache_statistics().invalidated;
    for (const char* key : {"a", "a0", "b/1"}) EXPECT_SUCCESS(bucket.Put(key, ""));
    EXPECT_EQ(client_->cache_statistics().invalidated, invalidated);
    EXPECT_SUCCESS(Connect()->OpenBucket(bucket.name())->Put("a/3", "z"));
    EXPECT_EQ(Listing(bucket.Entries("a/")), "[a/1=x a/2=y a/3=z]");
  }
  EXPECT_THAT(PrometheusText(client_->metrics()), HasSubstr("table=\"" + name_ + "\"}"));
}

TEST_F(KeyValueTest, PagesGoThroughAPrefixInBothDirections) {
  for (const BucketHandle& bucket : {bucket_, Ordered()}) {
    BucketHandle::Pairs pairs = {{"o", ""}, {"p0", ""}};
    std::vector<std::string> keys;
    for (int i = 100; i < 160; ++i)
      pairs.emplace_back(keys.emplace_back("p/" + std::to_string(i)), "v");
    for (const auto& each : bucket.BatchWrite(pairs)) EXPECT_SUCCESS(each);
    for (const bool reverse : {false, true}) {
      std::vector<std::string> read;
      BucketPage page{.entries = {}, .next = reverse ? "z" : "a"};
      for (int pages = 0; pages < 3; ++pages) {
        page = bucket.Page("p/", {page.next, 20, reverse}).value();
        for (const auto& [key, entry] : page.entries) read.push_back(key);
      }
      if (reverse) std::ranges::reverse(read);
      EXPECT_EQ(read, keys);
      EXPECT_EQ(page.next, "");
      EXPECT_TRUE(bucket.Page("p/", {reverse ? "a" : "z", 20, reverse}).value().entries.empty());
    }
    EXPECT_SUCCESS(bucket.Touch("p/100", 1h));
    const BucketEntry first = bucket.Page("p/").value().entries.front().second;
    EXPECT_TRUE(first.expires_at.has_value() &&
                first.expires_at == bucket.Get("p/100").value()->expires_at);
    EXPECT_SUCCESS(bucket.Delete("p/100", first.version));
    for (const char* key : {"l/1", "l/2", "l/3", "l/4"})
      EXPECT_SUCCESS(bucket.Put(key, std::string(390'000, 'v')));
    EXPECT_EQ(bucket.Page("l/").value().next, "l/3");
    ExpectError(bucket.Page("", {.limit = 0}).status(), ErrorKind::kValidation, "from 1 to 10,000");
  }
}

TEST_F(KeyValueTest, AFeedBeginsWithTheEntriesAndContinuesFromAPosition) {
  ExpectError(bucket_.Changes().status(), ErrorKind::kValidation, "option `history`");
  EXPECT_SUCCESS(bucket_.NewTransaction().Put("p/a", "1").Put("q", "1").Commit());
  EXPECT_SUCCESS(client_->OpenBucket(name_, {.history = true}).status());
  std::string position;
  const auto follow = [&](size_t count) {
    BucketFeed feed = bucket_.Changes("p/", {.after = position}).value();
    std::vector<std::string> changes;
    while (changes.size() < count) {
      const ChangeBatch batch = feed.Next(1s).value();
      for (const BucketChange& each : batch.changes) {
        changes.push_back(each.key + " " + each.old_value.value_or("-") + " " +
                          each.value.value_or(each.expired ? "expired" : "-"));
      }
      position = batch.position;
    }
    return changes;
  };
  EXPECT_THAT(follow(1), ElementsAre("p/a - 1"));
  EXPECT_SUCCESS(bucket_.Delete("p/a"));
  EXPECT_SUCCESS(bucket_.Put("q", "2"));
  EXPECT_SUCCESS(bucket_.Put("p/a", "2", {.ttl = 1ms}));
  EXPECT_THAT(follow(3), ElementsAre("p/a 1 -", "p/a - 2", "p/a 2 expired"));
  ExpectError(bucket_.Changes("q", {position}).status(), ErrorKind::kValidation,
              "another bucket or prefix");
  ExpectError(bucket_.Changes("p/", {position + "A"}).status(), ErrorKind::kValidation, "damaged");
  EXPECT_SUCCESS(client_->DeleteTable(name_));
  ExpectError(client_->OpenBucket(name_, {.history = true})->Changes("p/", {position}).status(),
              ErrorKind::kTrimmed, "earlier bucket");
}

TEST_F(KeyValueTest, ContendedUpdatesAllApplyAndKeepTheLifetime) {
  EXPECT_SUCCESS(bucket_.Put("a", "", {.ttl = 1h}));
  const auto expires_at = bucket_.Get("a").value()->expires_at;
  const auto append = [](const std::optional<std::string>& old) {
    return old.value_or("new") + "x";
  };
  {
    std::vector<std::jthread> threads(16);
    for (std::jthread& thread : threads) {
      thread = std::jthread([&] {
        for (int i = 0; i < 10; ++i) EXPECT_SUCCESS(bucket_.Update("a", append, 1s).status());
      });
    }
  }
  EXPECT_EQ(Text(bucket_.Get("a")), std::string(160, 'x'));
  EXPECT_EQ(bucket_.Get("a").value()->expires_at, expires_at);
  EXPECT_EQ(bucket_.Update("a", [](const auto&) { return absl::AbortedError("no"); }).status(),
            absl::AbortedError("no"));
  EXPECT_FALSE(
      bucket_.Update("a", [](const auto&) { return std::optional<std::string>(); }).value());
  EXPECT_EQ(bucket_.Update("a", append).value(), "newx");
}

TEST_F(KeyValueTest, ATransactionSpansBucketsIncrementsAndNamesItsFailure) {
  const BucketHandle stats = Ordered();
  EXPECT_SUCCESS(stats.Put("sold", "10"));
  const auto sell = [&](const char* order) {
    return bucket_.NewTransaction()
        .IfAbsent(order)
        .Put(order, "")
        .In(stats)
        .IfPresent("sold")
        .Increment("sold")
        .Increment("sold", 2, 1h);
  };
  EXPECT_SUCCESS(sell("o/1").Commit());
  EXPECT_SUCCESS(sell("o/2").Commit());
  const TransactionFailure repeated = FailureOf(sell("o/1").Commit()).value();
  EXPECT_EQ(repeated.table + " " + repeated.key, name_ + " o/1");
  const BucketCounter sold = stats.IncrementCounter("sold", 0).value();
  EXPECT_TRUE(sold.value == 16 && sold.expires_at.has_value());
  LockHandle lock = client_->Lock(name_).value();
  const TransactionAction fence = lock.Check();
  EXPECT_SUCCESS(lock.Release());
  const TransactionFailure deposed = FailureOf(sell("o/1").Add(fence).Commit()).value();
  EXPECT_TRUE(deposed.is_lock_lost && deposed.key == name_);
  EXPECT_SUCCESS(stats.Delete("sold"));
  EXPECT_EQ(FailureOf(sell("o/3").Commit()).value().key, "sold");
  ExpectError(stats.NewTransaction().Put("n", "1").Increment("n").Commit(), ErrorKind::kValidation,
              "put the sum");
}

struct Product {
  std::string name;
  int stock = 0;
};
RINGLEADER_ITEM(Product, name, stock);

TEST_F(KeyValueTest, ATypedBucketStoresJson) {
  const TypedBucket<Product> products(bucket_);
  EXPECT_SUCCESS(products.Put("p/1", {"lamp", 3}));
  const auto sell = [](std::optional<Product> product) {
    --product->stock;
    return product;
  };
  EXPECT_EQ(products.Update("p/1", sell).value()->stock, 2);
  EXPECT_EQ(Text(bucket_.Get("p/1")), R"({"name":"lamp","stock":2})");
  EXPECT_EQ(products.Entries("p/").value().at("p/1").name, products.Get("p/1").value()->value.name);
  EXPECT_SUCCESS(bucket_.Put("p/2", "no JSON"));
  ExpectError(products.Entries("p/").status(), ErrorKind::kValidation, "the key p/2");
}

TEST_F(KeyValueTest, AWatchOfAPrefixReportsChangedValuesAndNoRenewals) {
  const BucketHandle& bucket = bucket_;
  std::atomic<int> deliveries = 0;
  const WatchHandle watch = bucket.WatchPrefix("s/", [&](const auto& entries) {
    ++deliveries;
    latest_.Set(Listing(entries) + absl::StrJoin(entries.value().changed, ","));
  });
  latest_.Await("[]");
  EXPECT_SUCCESS(bucket.NewTransaction().Put("s/a", "1", 1h).Put("s/b", "2").Commit());
  latest_.Await("[s/a=1 s/b=2]s/a,s/b");
  for (int i = 0; i < 20; ++i) {
    EXPECT_SUCCESS(bucket.Touch("s/a", 2h));
    EXPECT_SUCCESS(bucket.Put(i % 2 == 0 ? "s/b" : "other", "2"));
  }
  EXPECT_SUCCESS(bucket.Touch("s/a", 100ms));
  latest_.Await("[s/b=2]s/a");
  EXPECT_EQ(deliveries, 3);
}

TEST_F(KeyValueTest, APrefixOfSeveralPagesIsReadAndWatched) {
  const BucketHandle bucket = Ordered();
  for (const char* key : {"a", "b", "c", "d"})
    EXPECT_SUCCESS(bucket.Put(key, std::string(390'000, 'v')));
  const BucketEntries entries = bucket.Entries().value();
  EXPECT_TRUE(entries.values.size() == 4 && entries.is_snapshot);
  const WatchHandle watch = bucket.WatchPrefix("", [&](const auto& read) {
    if (read.ok()) latest_.Set("[" + absl::StrJoin(read->changed, "") + "]");
  });
  latest_.Await("[abcd]");
  EXPECT_SUCCESS(bucket.NewTransaction().Delete("a").Put("z", "").Commit());
  latest_.Await("[az]");
  EXPECT_SUCCESS(bucket.NewTransaction().Delete("b").Delete("c").Delete("d").Commit());
  latest_.Await("[bcd]");
  EXPECT_SUCCESS(bucket.Put("z", "small"));
  latest_.Await("[z]");
}

TEST_F(KeyValueTest, IncrementsAreExactAndKeepTheirLifetime) {
  for (const BucketHandle& bucket : {bucket_, Ordered()}) {
    EXPECT_SUCCESS(bucket.Put("n", "100"));
    std::vector<Future<absl::StatusOr<int64_t>>> sent;
    for (int i = 0; i < 50; ++i) sent.push_back(bucket.IncrementAsync("n"));
    std::set<int64_t> sums;
    for (const auto& sum : WhenAll(std::move(sent)).Wait()) sums.insert(sum.value());
    EXPECT_EQ(sums.size(), 50U);
    EXPECT_EQ(Text(bucket.Get("n")), "150");
    EXPECT_EQ(bucket.Increment("n", -200, 1ms).value(), -50);
    while (bucket.Get("n").value().has_value()) continue;
    EXPECT_EQ(bucket.Increment("n", INT64_MAX).value(), INT64_MAX);
    ExpectError(bucket.Increment("n").status(), ErrorKind::kValidation, "would overflow");
    EXPECT_EQ(Text(bucket.Get("n")), "9223372036854775807");
    EXPECT_EQ(bucket.Increment("new", INT64_MIN, 1h).value(), INT64_MIN);
    EXPECT_EQ(bucket.Increment("new", 1, 1ms).value(), INT64_MIN + 1);
    std::this_thread::sleep_for(5ms);
    EXPECT_TRUE(bucket.Get("new").value().has_value());
    EXPECT_SUCCESS(bucket.Put("text", "12 apples"));
    ExpectError(bucket.Increment("text").status(), ErrorKind::kValidation, "not a decimal integer");
  }
}

TEST_F(KeyValueTest, ATransactionAppliesAllOrNothingAndFindsNoExpiredKey) {
  constexpr ErrorKind kFailed = ErrorKind::kConditionFailed;
  for (const BucketHandle& bucket : {bucket_, Ordered()}) {
    EXPECT_SUCCESS(bucket.NewTransaction().IfAbsent("a").Put("a", "1").Put("b", "1").Commit());
    const ReadVersion version = bucket.Get("a").value()->version;
    BucketTransaction change = bucket.NewTransaction();
    change.IfVersion("a", version).Put("a", "2", 1h).IfPresent("b").Delete("c");
    EXPECT_SUCCESS(change.Commit());
    ExpectError(change.Delete("b").Commit(), kFailed, "the key a has changed");
    EXPECT_EQ(Listing(bucket.Entries()), "[a=2 b=1]");

    EXPECT_SUCCESS(bucket.Touch("a", 0ms));
    EXPECT_SUCCESS(bucket.Touch("b", 1ms));
    while (bucket.Get("b").value().has_value()) continue;
    ExpectError(bucket.NewTransaction().IfPresent("b").Delete("a").Commit(), kFailed,
                "b is missing");
    ExpectError(bucket.Touch("b", 1h), kFailed, "b is missing");
    EXPECT_SUCCESS(bucket.NewTransaction().IfAbsent("b").Put("c", "3").Commit());
    EXPECT_EQ(Listing(bucket.Entries()), "[a=2 c=3]");
  }
  ExpectError(bucket_.NewTransaction().Commit(), ErrorKind::kValidation, "it needs 1 to 100");
  ExpectError(bucket_.NewTransaction().IfAbsent("a").IfPresent("a").Commit(),
              ErrorKind::kValidation, "two conditions");
}

// The old version gets the new item's log index, as if that index had recurred.
TEST_F(KeyValueTest, AVersionDoesNotMatchInALaterTable) {
  const auto uncached = Connect();
  EXPECT_SUCCESS(bucket_.Put("a", "old"));
  const uint64_t old = bucket_.Get("a").value()->version.number();
  EXPECT_SUCCESS(client_->DeleteTable(name_));
  EXPECT_SUCCESS(client_->OpenBucket(name_).value().Put("a", "new"));
  const Item key = *Attributes{{"key", "a"}}.item();
  const ReadResult read = uncached->Get(name_, key).value();
  const auto stale = ReadVersion::FromNumber(
      old >> ReadVersion::kItemBits << ReadVersion::kItemBits | read.item_version);
  ExpectError(bucket_.Put("a", "", {.if_version = stale}), ErrorKind::kConditionFailed, "changed");
  ExpectError(client_->Remove(name_, key, {.if_version = stale}).status(),
              ErrorKind::kConditionFailed, "changed");

  const uint64_t hits = client_->cache_statistics().hits;
  while (client_->cache_statistics().hits == hits)
    ASSERT_TRUE(bucket_.Get("a").value()->version == read.version());
  EXPECT_TRUE(client_->TransactGet({{name_, key}}).value()[0].version() == read.version());
  const WatchHandle watch = bucket_.Watch("a", [&](const auto& found) {
    latest_.Set(std::to_string(found.value()->version.number()));
  });
  latest_.Await(std::to_string(read.version().number()));
  // Release 0.10 printed the bare index.
  EXPECT_SUCCESS(bucket_.Put("a", "", {.if_version = ReadVersion::FromNumber(read.item_version)}));
}

TEST_F(KeyValueTest, ErrorsNameTheirCause) {
  constexpr ErrorKind kInvalid = ErrorKind::kValidation;
  ExpectError(bucket_.Put("", "x"), kInvalid, "the key is empty");
  ExpectError(bucket_.Get("").status(), kInvalid, "the key is empty");
  ExpectError(bucket_.Delete("\xff"), kInvalid, "the key is not valid UTF-8");
  ExpectError(bucket_.Put(std::string(2049, 'k'), ""), kInvalid, "the key has 2049 bytes");
  ExpectError(bucket_.Put("a", std::string(400'001, 'x')), kInvalid, "the value exceeds 400000");
  ExpectError(bucket_.Put("a", "", {.ttl = -1s}), kInvalid, "ttl");
  ExpectError(client_->OpenBucket(Members().name()).status(), kInvalid, "-members as a bucket");
  ExpectError(client_->OpenLocks(name_).status(), kInvalid, "as a table of locks");
  ExpectError(client_->Lock("").status(), kInvalid, "the name is empty");
  ExpectError(client_->Lock("a", {.term = 1s}).status(), kInvalid, "the term");
  const WatchHandle watch = bucket_.Watch("", latest_.Callback());
  latest_.Await("the key is empty");
}

TEST_F(KeyValueTest, ADeletedBucketIsReportedUntilItExistsAgain) {
  const WatchHandle watch = bucket_.Watch("a", latest_.Callback());
  latest_.Await("missing");
  EXPECT_SUCCESS(client_->DeleteTable(name_));
  ExpectError(bucket_.Put("a", ""), ErrorKind::kTableNotFound, name_ + ": it has been deleted");
  ExpectError(bucket_.Get("a").status(), ErrorKind::kTableNotFound, "deleted");
  ExpectError(client_->OpenExistingBucket(name_).status(), ErrorKind::kTableNotFound, name_);
  latest_.Await("deleted");
  EXPECT_SUCCESS(client_->OpenBucket(name_).value().Put("a", "back"));
  latest_.Await("back");
}

// The user has only dynamodb:GetItem, so its watch polls.
TEST_F(KeyValueTest, ADeniedPermissionIsNamed) {
  EXPECT_SUCCESS(client_->OpenLocks().status());
  const std::pair<std::string, std::string> key = absl::StrSplit(Operate("reader"), ' ');
  // An attempt at a node that compose does not publish would make the outcome unknown.
  const auto reader =
      Connect({.route = RoutePolicy::kCoordinators, .timeout = 60s, .credentials = [key] {
                 return Credentials{key.first, key.second};
               }});
  const BucketHandle bucket = reader->OpenBucket(name_).value();
  ExpectError(bucket.Put("a", ""), ErrorKind::kPermissionDenied, "dynamodb:PutItem");
  ExpectError(reader->Lock(name_).status(), ErrorKind::kPermissionDenied, "dynamodb:UpdateItem");
  ExpectError(reader->OpenBucket("other").status(), ErrorKind::kPermissionDenied,
              "dynamodb:CreateTable");
  const WatchHandle watch = bucket.Watch("a", latest_.Callback());
  latest_.Await("missing");
  EXPECT_SUCCESS(bucket_.Put("a", "polled"));
  latest_.Await("polled");

  // A bucket without its expiry opens, and still shows no expired value.
  EXPECT_SUCCESS(client_->UpdateTable(name_, {.expiry_attribute = ""}).status());
  const auto later =
      Connect({.route = RoutePolicy::kCoordinators, .timeout = 60s, .credentials = [key] {
                 return Credentials{key.first, key.second};
               }});
  EXPECT_EQ(Text(later->OpenBucket(name_).value().Get("a")), "polled");
  EXPECT_SUCCESS(bucket_.Put("a", "brief", {.ttl = 1ms}));
  latest_.Await("missing");
}

TEST_F(KeyValueTest, ACallbackMayWriteItsKeyAndCancelItsWatch) {
  std::promise<WatchHandle> own;
  const WatchHandle second = bucket_.Watch("a", latest_.Callback());
  own.set_value(bucket_.Watch("a", [&](const auto&) {
    own.get_future().get().Cancel();  // A second call would throw.
    EXPECT_SUCCESS(bucket_.Put("a", "inside"));
  }));
  latest_.Await("inside");
  EXPECT_SUCCESS(bucket_.Put("a", "outside"));
  latest_.Await("outside");
}

TEST_F(KeyValueTest, AWatchedQueryListsTheLiveMembers) {
  const TableHandle members = Members();
  const WatchHandle watch =
      members.WatchQuery<Member>("team = :t", {{":t", "t"}}, [&](const auto& live) {
        std::string ids;
        for (const Member& each : live.value_or(std::vector<Member>())) ids += each.id;
        latest_.Set("[" + ids + "]" + std::string(live.status().message()));
      });
  const auto now = std::chrono::system_clock::now();
  for (const char* id : {"a", "b"})
    EXPECT_SUCCESS(members.Put(Member{"t", id, now + 24h}).status());
  latest_.Await("[ab]");
  EXPECT_SUCCESS(members.Put(Member{"t", "a", now + 300ms}).status());
  latest_.Await("[b]");
  for (const char* id : {"c", "d", "e", "f"})
    EXPECT_SUCCESS(
        members.Put(Member{"t", id, now + 24h, Role::kReader, std::vector<std::byte>(390'000)})
            .status());
  latest_.Await("[bcdef]");
  Latest limited;
  const WatchHandle page = members.WatchQuery(
      "team = :t", {{":t", "t"}}, [&](const auto& read) { limited.Set(read.status().ToString()); },
      {.limit = 100});
  limited.Await("more than one page");
}

TEST_F(KeyValueTest, LiteralsWorkInTransactionsAndErrorsNameBinary) {
  const TableHandle members = Members();
  const Member ada{"t", "ada", std::chrono::system_clock::now() + 24h};
  EXPECT_SUCCESS(
      client_->NewTransaction()
          .Put(members.name(), ada)
          .Update(name_, {{"key", "a"}}, "SET #v = :v", {{":v", "text"}}, "", {{"#v", "value"}})
          .Remove(name_, {{"key", "b"}})
          .Check(name_, {{"key", "c"}}, "attribute_not_exists(n)")
          .Commit()
          .status());
  EXPECT_TRUE(members.Get<Member>({{"team", "t"}, {"id", "ada"}}).value() == ada);
  EXPECT_EQ(Text(bucket_.Get("a")), "text");
  constexpr ErrorKind kInvalid = ErrorKind::kValidation;
  ExpectError(client_->NewTransaction().Put(name_, {{"n", NAN}}).Commit().status(), kInvalid,
              "attribute n");
  const TableHandle table = client_->Table(name_);
  ExpectError(table.Put({{"key", "a"}, {"v", std::vector<uint8_t>(110'000, 255)}}).status(),
              kInvalid, "Binary");
  ExpectError(table.PutAsync({{"key", "a"}, {"v", "\xff"}}).Wait().status(), kInvalid, "Binary");
  ExpectError(table.Put({{"key", "a"}}, "attribute_exists(key)").status(), kInvalid, "`names`");
}

TEST(CodecTest, EnumsTimesAndBytesHaveFixedEncodings) {
  using Time = std::chrono::sys_time<std::chrono::milliseconds>;
  const Item item = *Attributes{
      {"t", Time(-500ms)},
      {"e", Role::kWriter},
      {"b", std::vector{std::byte{65}}},
      {"l", std::vector<uint8_t>{65}},
      {"n", 256},
      {"far", 1e17}}.item();
  EXPECT_EQ(Get<double>(item, "t").value(), -0.5);
  EXPECT_TRUE(Get<Time>(item, "t").value() == Time(-500ms));
  EXPECT_EQ(Get<int>(item, "e").value(), 200);
  EXPECT_EQ(Get<Binary>(item, "b").value().bytes, "A");
  EXPECT_TRUE(item.Find("l")->is_list());
  ExpectError(Get<Role>(item, "n").status(), ErrorKind::kValidation, "does not fit");
  ExpectError(Get<Time>(item, "far").status(), ErrorKind::kValidation, "does not fit");
}

TEST_F(KeyValueTest, ALockPassesToAWaiterAndFencesItsFormerHolder) {
  const LockTable locks = client_->OpenLocks().value();
  const WatchHandle watch = locks.Watch(name_, latest_.Callback());
  LockHandle first = locks.Lock(name_, {.term = 1h, .value = "first"}).value();
  latest_.Await("first");
  ExpectError(locks.Lock(name_, {.wait_max = 0s}).status(), ErrorKind::kDeadline,
              "another client holds it");
  std::stop_source stop;
  auto stopped = locks.LockAsync(name_, {.stop = stop.get_token()});
  stop.request_stop();
  ExpectError(stopped.Wait().status(), ErrorKind::kDeadline, "stopped");

  auto waiting = locks.LockAsync(name_, {.term = 1h, .value = "second"});
  const TransactionBuilder write =
      client_->NewTransaction().Add(first.Check()).Put(name_, {{"key", "a"}});
  EXPECT_SUCCESS(write.Commit().status());
  EXPECT_FALSE(waiting.is_ready());
  EXPECT_SUCCESS(first.Release());
  {
    const LockHandle second = waiting.Wait().value();
    EXPECT_TRUE(second.IsHeld() && !first.IsHeld());
    EXPECT_GT(second.token(), first.token());
    EXPECT_EQ(KindOf(write.Commit().status()), ErrorKind::kTransactionCanceled);
    ExpectError(first.Release(), ErrorKind::kConditionFailed, "released before");
    latest_.Await("second");
  }
  latest_.Await("missing");
}

TEST_F(KeyValueTest, AnOperatorSeesTheQueueAndBreaksALock) {
  const auto named = Connect({.timeout = 60s, .cache = {.name = "ada@host"}});
  const LockTable locks = named->OpenLocks(name_ + "-locks").value();
  LockHandle hung = locks.Lock("a", {.term = 1h, .value = "v"}).value();
  auto waiting = locks.LockAsync("a", {.term = 1h, .on_waiting = [&](const absl::Status& reason) {
                                         latest_.Set(reason.ToString());
                                       }});
  latest_.Await("another client holds it, with token " + std::to_string(hung.token()) + ": ada@");
  AwaitWaiters(locks, "a", 1);
  EXPECT_SUCCESS(locks.Lock("free").status());
  const std::vector<LockState> listed = locks.List().value();
  ASSERT_EQ(listed.size(), 1U);
  EXPECT_EQ(listed[0].name + listed[0].value + listed[0].holder.value().name +
                listed[0].waiters.at(0).name,
            "avada@hostada@host");

  ExpectError(locks.Break("a", {.token = hung.token() + 1}), ErrorKind::kConditionFailed, "token");
  ExpectError(locks.Break("free"), ErrorKind::kConditionFailed, "nobody holds it");
  EXPECT_SUCCESS(locks.Break("a", {.token = hung.token()}));
  ExpectError(bucket_.NewTransaction().Add(hung.Check()).Put("a", "").Commit(),
              ErrorKind::kConditionFailed, "the lock a is not held any more");
  const LockState broken = locks.Inspect("a").value();
  EXPECT_TRUE(broken.is_broken && !broken.holder && broken.token > hung.token());
  EXPECT_FALSE(waiting.is_ready());
  EXPECT_SUCCESS(locks.Break("a", {.now = true}));
  EXPECT_GT(waiting.Wait().value().token(), broken.token);
}

// Tokens follow the time in microseconds, which reaches this one in the year 2223.
constexpr uint64_t kFutureToken = 8'000'000'000'000'000;

TEST_F(KeyValueTest, UnusedLocksAreDeletedAndTheirTokensStillRise) {
  const LockTable locks = client_->OpenLocks(name_ + "-locks").value();
  const TableHandle table = client_->Table(name_ + "-locks");
  const uint64_t first = locks.Lock("a", {.remove_on_release = true}).value().token();
  EXPECT_TRUE(table.Scan().Collect().value().empty());
  const uint64_t second = locks.Lock("a").value().token();
  EXPECT_GT(second, first);
  const LockHandle held = locks.Lock("held", {.term = 1h}).value();
  // The token of a restored item can be ahead of the log, so deleting it would lower the next one.
  EXPECT_SUCCESS(table
                     .Put({{"name", "restored"},
                           {"fence", kFutureToken},
                           {"term_ms", 1},
                           {"renewed_ms", 1},
                           {"value", Binary{}}})
                     .status());
  EXPECT_SUCCESS(locks.Lock("restored", {.remove_on_release = true}).status());
  EXPECT_EQ(locks.Prune(1h).value(), 0U);
  EXPECT_EQ(locks.Prune(0s).value(), 1U);
  EXPECT_EQ(table.Scan().Collect().value().size(), 2U);
  EXPECT_GT(locks.Lock("a").value().token(), second);
}

// A wait can be stopped at any step, and no step may leave the lock taken.
TEST_F(KeyValueTest, AStoppedWaitFreesTheLockBeforeItsClientEnds) {
  const LockTable locks = client_->OpenLocks().value();
  for (auto pause = 100us; pause < 100ms; pause = pause * 3 / 2) {
    {
      const auto brief = Connect();
      const LockTable own = brief->OpenLocks().value();
      EXPECT_SUCCESS(own.Inspect(name_).status());
      std::stop_source stop;
      auto waiting = own.LockAsync(name_, {.term = 1h, .stop = stop.get_token()});
      std::this_thread::sleep_for(pause);
      stop.request_stop();
      waiting.Wait().IgnoreError();
    }
    ASSERT_FALSE(locks.Inspect(name_).value().holder.has_value()) << pause.count();
  }
}

// The lock's item as release 0.10 reads and replaces it.
struct ReleasedLock {
  std::string name;
  std::optional<uint64_t> holder;
  uint64_t fence = 0;
  uint32_t term_ms = 0;
  int64_t renewed_ms = 0;
  Binary value;
};
RINGLEADER_ITEM(ReleasedLock, name, holder, fence, term_ms, renewed_ms, value);

// Takes the lock by the protocol of that release, and returns the token.
uint64_t TakeAsReleased(const TableHandle& table, const std::string& name) {
  while (true) {
    const auto seen = table.GetVersioned<ReleasedLock>({{"name", name}}).value();
    const ReleasedLock old = seen.item.value_or(ReleasedLock());
    const ReleasedLock taken{name, 7, old.fence + 1, 3'600'000, INT64_MAX, {}};
    if (!old.holder && table.Put(taken, "", {}, {.if_version = seen.version}).ok())
      return taken.fence;
  }
}

TEST_F(KeyValueTest, AReleasedClientAndNewOnesExcludeEachOther) {
  const LockTable locks = client_->OpenLocks().value();
  const TableHandle table = client_->Table("ringleader-locks");
  std::atomic<int> inside = 0;
  std::atomic<uint64_t> last_token = 0;
  const auto work = [&](uint64_t token) {
    EXPECT_EQ(++inside, 1);
    EXPECT_LT(last_token.exchange(token), token);
    std::this_thread::sleep_for(3ms);
    --inside;
  };
  const auto take_turns = [&] {
    for (int turn = 0; turn < 15; ++turn) work(locks.Lock(name_, {.term = 1h}).value().token());
  };
  const std::jthread first(take_turns), second(take_turns), third(take_turns);
  for (int turn = 0; turn < 15; ++turn) {
    work(TakeAsReleased(table, name_));
    EXPECT_SUCCESS(table
                       .Update({{"name", name_}}, "REMOVE holder", {{":holder", 7}},
                               {.condition = "holder = :holder"})
                       .status());
    std::this_thread::sleep_for(10ms);
  }
}

TEST_F(KeyValueTest, ACallerThatDoesNotWaitReplacesADeadHolderOfTheStoredFormat) {
  EXPECT_SUCCESS(client_->OpenLocks().status());
  EXPECT_SUCCESS(client_->Table("ringleader-locks")
                     .Put({{"name", name_},
                           {"holder", 5},
                           {"fence", kFutureToken},
                           {"term_ms", 500},
                           {"renewed_ms", 1},
                           {"value", Binary{}}})
                     .status());
  EXPECT_EQ(client_->Lock(name_, {.term = 1h, .wait_max = 0s}).value().token(), kFutureToken + 1);
}

TEST_F(KeyValueTest, WatchesAndLocksSurviveARollingRestart) {
  const auto uncached = Connect();
  const WatchHandle watch = uncached->OpenBucket(name_).value().Watch("a", latest_.Callback());
  LockHandle lock = client_->Lock(name_, {.term = 1min}).value();
  auto waiting = uncached->OpenLocks().value().LockAsync(name_);
  latest_.Await("missing");
  Operate("restart");
  EXPECT_SUCCESS(bucket_.Put("a", "restarted"));
  latest_.Await("restarted");
  EXPECT_FALSE(waiting.is_ready());
  EXPECT_SUCCESS(lock.Release());
  EXPECT_GT(waiting.Wait().value().token(), lock.token());
}

// This is the last test of its suite, because it stops the cluster.
TEST_F(KeyValueTest, AnOutageIsReportedAndNoDestructorWaitsForItsEnd) {
  auto impatient = Connect({.timeout = 3s});
  Latest loss;
  WatchHandle watch = impatient->OpenBucket(name_).value().Watch("a", latest_.Callback());
  const WatchHandle outliving = bucket_.Watch("a", [](const auto&) {});
  std::optional<LockHandle> lasting = client_->Lock(name_, {.term = 1h}).value();
  const auto brief = client_->Lock("brief", {.term = 4s, .on_lost = [&](const absl::Status& cause) {
                                               loss.Set(cause.ToString());
                                             }});
  auto waiting = client_->OpenLocks().value().LockAsync(name_);
  latest_.Await("missing");
  Operate("stop");
  latest_.Await("error");
  loss.Await("not renewed");
  EXPECT_FALSE(brief.value().IsHeld());
  watch.Cancel();
  lasting.reset();
  client_.reset();
  ExpectError(waiting.Wait().status(), ErrorKind::kUnavailable, "destroyed");
}

using FixtureTest = ClusterTest;

TEST_F(FixtureTest, EachClusterIsPrivate) {
  EXPECT_SUCCESS(client().OpenBucket("mine").value().Put("a", "1"));
  const auto other = LocalCluster::Start().value();
  ClientOptions options = client_options();
  options.coordinators = {other->address()};
  EXPECT_TRUE(Client::Connect(options).value()->ListTables().value().empty());
  ExpectError(LocalCluster::Start({"--no-such-option"}).status(), ErrorKind::kUnavailable,
              "before it was ready");
}

}  // namespace
}  // namespace ringleader
