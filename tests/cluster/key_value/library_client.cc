// Protects buckets, watches, locks and the test fixture, through the installed interface alone.
// library_run.py runs it against a secured cluster, and operates that cluster on request.
#include <gmock/gmock.h>
#include <ringleader/bucket.h>
#include <ringleader/gtest.h>
#include <ringleader/lock.h>

#include <cmath>
#include <condition_variable>
#include <cstdlib>
#include <future>
#include <iostream>
#include <mutex>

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
  ExpectError(reader->Lock(name_).status(), ErrorKind::kPermissionDenied, "dynamodb:PutItem");
  ExpectError(reader->OpenBucket("other").status(), ErrorKind::kPermissionDenied,
              "dynamodb:CreateTable");
  const WatchHandle watch = bucket.Watch("a", latest_.Callback());
  latest_.Await("missing");
  EXPECT_SUCCESS(bucket_.Put("a", "polled"));
  latest_.Await("polled");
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
  latest_.Await("more than one page");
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

TEST_F(KeyValueTest, ACallerThatDoesNotWaitReplacesADeadHolderOfTheStoredFormat) {
  EXPECT_SUCCESS(client_->OpenLocks().status());
  EXPECT_SUCCESS(client_->Table("ringleader-locks")
                     .Put({{"name", name_},
                           {"holder", 5},
                           {"fence", 41},
                           {"term_ms", 500},
                           {"renewed_ms", 1},
                           {"value", Binary{}}})
                     .status());
  EXPECT_EQ(client_->Lock(name_, {.term = 1h, .wait_max = 0s}).value().token(), 42U);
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
