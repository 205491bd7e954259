// Transactions and streams as native requests, against nodes and coordinators in virtual time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "client/routing/incarnation.h"
#include "common/base/logging.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"
#include "node/partition/transaction/steps.h"
#include "node/storage/transaction_records.h"
#include "tests/simulation/cluster/native_requests.h"
#include "tests/unit/cluster/things_table.h"

namespace ringleader::simulation {
namespace {

class TransactionsTest : public testing::Test {
 protected:
  using Request = data::v1::Request;
  using Response = data::v1::Response;
  using Step = node::v1::TransactionStep;

  TransactionsTest() {
    SetLogLevel(LogLevel::kOff);
    CreateWithThings(simulation_, world_);
    client_.emplace(world_);
    table_ = client_->CreateTable("bank", coordinator::v1::STREAM_VIEW_NEW_IMAGE).value();
  }
  static ClusterOptions Options() {
    ClusterOptions options = ThingsOptions(/*clients=*/1, /*partitions=*/4);
    options.coordinators = 1;
    options.node.partition.stream_retention = std::chrono::minutes(1);
    return options;
  }
  Response Execute(Request request) { return client_->Execute(std::move(request)); }
  int64_t Balance(const std::string& id) {
    return NumberIn(Execute(GetById("bank", id)).item(), "balance");
  }
  static Request Add(const std::string& id, int64_t amount, const char* condition = "") {
    return AddById("bank", id, "balance", amount, condition);
  }
  model::Token TokenOf(const std::string& id) const {
    return model::TokenOfKey(table_.id(), AttributeValue::String(id));
  }
  // Returns the id of an item in the partition with the given place on the ring.
  std::string IdIn(size_t place, int skip = 0) const {
    for (int i = 0;; ++i) {
      std::string id = absl::StrCat("item-", i);
      if (client_->map().FindByToken(TokenOf(id)) == client_->map().partitions()[place] &&
          skip-- == 0)
        return id;
    }
  }
  std::vector<data::v1::ChangeRecord> StreamRecords() {
    std::vector<data::v1::ChangeRecord> records;
    for (const Request& read : client_->ShardReads(table_)) {
      const Response page = Execute(read);
      records.insert(records.end(), page.changes().records().begin(),
                     page.changes().records().end());
    }
    return records;
  }
  // Returns a step of an attempt that its home does not know, which adds 1 to the item.
  Step StepFor(const std::string& id, Step::Kind kind, uint64_t lock_index = 0) const {
    Step step;
    step.set_kind(kind);
    step.set_attempt(AttemptId(0, 1, 0, 1));
    const AttributeValue value = AttributeValue::String(id);
    node::v1::LockedKey& key = *step.add_keys();
    key.set_key(model::EncodeItemKey(table_.id(), {.partition = &value}));
    key.set_lock_index(lock_index);
    if (kind == Step::KIND_PREPARE) *step.add_actions() = Add(id, 1);
    return step;
  }
  Response SendToLeader(const Step& step) {
    Request request = RequestOfStep(step, std::chrono::seconds(5));
    const uint64_t partition = client_->map().FindByToken(request.internal().token())->id();
    request.mutable_route()->set_partition(partition);
    Response response;
    CHECK(response.ParseFromString(world_.administration()
                                       .CallNode(world_.machine(world_.LeaderOf(partition)).address,
                                                 "/ringleader.data.v1.Data/Execute",
                                                 request.SerializeAsString())
                                       .value()));
    return response;
  }
  static Request Named(Request request, uint64_t call, uint32_t attempt) {
    request.mutable_call()->set_id_high(call);
    request.mutable_call()->set_attempt(attempt);
    return request;
  }
  static Request IfUnchanged(Request write, const Response& read) {
    write.mutable_unchanged()->set_item_version(
        uint64_t{read.incarnation()} << client::kItemVersionBits | read.item_version());
    write.mutable_unchanged()->set_read_index(read.read_index());
    return write;
  }
  void RestartLeaderOf(const std::string& id) {
    const HostId host = world_.LeaderOf(client_->map().FindByToken(TokenOf(id))->id());
    world_.Kill(host);
    world_.Start(host);
    simulation_.RunFor(std::chrono::seconds(10));
  }
  // Makes the item the first of its partition.
  void SplitAt(const std::string& id) {
    coordinator::v1::SplitPartitionRequest split;
    split.set_partition(client_->map().FindByToken(TokenOf(id))->id());
    split.set_token(TokenOf(id));
    CHECK_OK(world_.administration().Administer<coordinator::v1::AdminResponse>("SplitPartition",
                                                                                split));
    simulation_.RunFor(std::chrono::seconds(10));
    CHECK(!world_.Partitions().contains(split.partition()));
  }

  Simulation simulation_{35};
  ClusterWorld world_{simulation_, Options()};
  std::optional<NativeClient> client_;
  coordinator::v1::Table table_;
};

TEST_F(TransactionsTest, AFailedConditionCancelsAllActionsAndReleasesTheirLocks) {
  const Response canceled = Execute(
      WriteTransaction({Add(IdIn(0), 5), Add(IdIn(1), 5, "balance > :n"), Add(IdIn(2), 5)}));
  ASSERT_EQ(canceled.error(), data::v1::ERROR_TRANSACTION_CANCELED);
  EXPECT_THAT(canceled.message(), testing::EndsWith("[None, ConditionalCheckFailed, None]"));
  EXPECT_EQ(Execute(WriteTransaction({Add(IdIn(0), 1), Add(IdIn(2), 2)})).error(),
            data::v1::ERROR_NONE);
  EXPECT_EQ(Balance(IdIn(0)), 1);
  EXPECT_EQ(Balance(IdIn(2)), 2);
  const std::vector<data::v1::ChangeRecord> records = StreamRecords();
  ASSERT_EQ(records.size(), 2u);
  EXPECT_EQ(records[0].time_us(), records[1].time_us());
}

TEST_F(TransactionsTest, ATransactionInOnePartitionTakesOneEntry) {
  const uint64_t before = Execute(Add(IdIn(1), 1)).item_version();
  ASSERT_EQ(Execute(WriteTransaction({Add(IdIn(1), 1), Add(IdIn(1, 1), 1)})).error(),
            data::v1::ERROR_NONE);
  // The entry in between may be one that trims delivered index changes.
  const uint64_t version = Execute(GetById("bank", IdIn(1))).item_version();
  EXPECT_LE(version, before + 2);
  EXPECT_EQ(Execute(GetById("bank", IdIn(1, 1))).item_version(), version);
}

TEST_F(TransactionsTest, ARequestTokenHoldsForTenMinutes) {
  const Request request = WriteTransaction({Add(IdIn(0), 1), Add(IdIn(3), 1)}, "token");
  EXPECT_FALSE(Execute(request).replayed());
  simulation_.RunFor(std::chrono::minutes(9));
  EXPECT_TRUE(Execute(request).replayed());
  EXPECT_EQ(Execute(WriteTransaction({Add(IdIn(1), 1)}, "token")).error(),
            data::v1::ERROR_TOKEN_MISMATCH);
  EXPECT_EQ(Balance(IdIn(0)), 1);
  simulation_.RunFor(std::chrono::minutes(2));
  EXPECT_FALSE(Execute(request).replayed());
  EXPECT_EQ(Balance(IdIn(3)), 2);
}

TEST_F(TransactionsTest, ALateCopyOfAPrepareStepIsNotCommittedAgain) {
  const std::string id = IdIn(2);
  const uint64_t index = SendToLeader(StepFor(id, Step::KIND_PREPARE)).item_version();
  EXPECT_EQ(SendToLeader(StepFor(id, Step::KIND_PREPARE)).item_version(), index);
  ASSERT_EQ(SendToLeader(StepFor(id, Step::KIND_COMMIT, index)).error(), data::v1::ERROR_NONE);
  EXPECT_GT(SendToLeader(StepFor(id, Step::KIND_PREPARE)).item_version(), index);
  ASSERT_EQ(SendToLeader(StepFor(id, Step::KIND_COMMIT, index)).error(), data::v1::ERROR_NONE);
  EXPECT_EQ(Balance(id), 1);
}

TEST_F(TransactionsTest, AnAbandonedLockIsReleasedForAWriteOrATransaction) {
  const std::string id = IdIn(2);
  ASSERT_EQ(SendToLeader(StepFor(id, Step::KIND_PREPARE)).error(), data::v1::ERROR_NONE);
  EXPECT_EQ(Execute(WriteTransaction({Add(id, 10)})).message(), "");
  ASSERT_EQ(SendToLeader(StepFor(id, Step::KIND_PREPARE)).error(), data::v1::ERROR_NONE);
  EXPECT_EQ(Execute(Add(id, 100)).error(), data::v1::ERROR_NONE);
  EXPECT_EQ(Balance(id), 110);
}

TEST_F(TransactionsTest, TransactionsOnHotItemsWaitForEachOtherInAnyOrder) {
  constexpr int kTransactions = 6;
  int committed = 0;
  for (int i = 0; i < kTransactions; ++i) {
    client_->Send(WriteTransaction({Add(IdIn(i % 3), 1), Add(IdIn((i + 1) % 3), 1),
                                    Add(IdIn((i + 2) % 3), 1), Add(IdIn(3, i), 1)}),
                  [&committed](const Response& response) {
                    committed += response.error() == data::v1::ERROR_NONE ? 1 : 0;
                  });
  }
  simulation_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(committed, kTransactions);
  for (size_t place = 0; place < 3; ++place) EXPECT_EQ(Balance(IdIn(place)), kTransactions);
}

// The checks overlap without a gap, so the item is always locked unless they let the writer in.
TEST_F(TransactionsTest, ChecksShareTheirItemAndLetAWriterIn) {
  constexpr int kCallers = 128;
  const std::string fence = IdIn(0);
  ASSERT_EQ(Execute(Add(fence, 1)).error(), data::v1::ERROR_NONE);
  std::map<data::v1::Error, int> outcomes;
  bool is_stopped = false;
  std::function<void(int)> call = [&](int caller) {
    if (is_stopped) return;
    client_->Send(WriteTransaction({CheckById("bank", fence, "balance > :n", 0),
                                    Add(absl::StrCat("fenced-", caller), 1)},
                                   absl::StrCat(simulation_.random().Below(UINT64_MAX))),
                  [&, caller](const Response& response) {
                    ++outcomes[response.error()];
                    call(caller);
                  });
  };
  for (int caller = 0; caller < kCallers; ++caller) {
    call(caller);
    simulation_.RunFor(std::chrono::microseconds(200));
  }
  for (int renewal = 0; renewal < 3; ++renewal) EXPECT_EQ(Execute(Add(fence, 1)).message(), "");
  is_stopped = true;
  simulation_.RunFor(std::chrono::seconds(5));
  EXPECT_THAT(outcomes,
              testing::ElementsAre(testing::Pair(data::v1::ERROR_NONE, testing::Gt(kCallers))));
  EXPECT_EQ(Balance(fence), 4);
}

TEST_F(TransactionsTest, AWriteWaitsForEveryCheckOfItsItem) {
  const std::string id = IdIn(2);
  std::array<Step, 2> checks;
  for (size_t i = 0; i < checks.size(); ++i) {
    checks[i] = StepFor(id, Step::KIND_PREPARE);
    checks[i].set_attempt(AttemptId(0, 1, 0, i + 1));
    checks[i].set_transaction(checks[i].attempt());
    checks[i].set_is_tentative(true);
    *checks[i].mutable_actions(0) = CheckById("bank", id, "NOT balance = :n", 1);
    ASSERT_EQ(SendToLeader(checks[i]).message(), "");
  }
  bool is_written = false;
  client_->Send(Add(id, 1), [&](const Response& /*response*/) { is_written = true; });
  for (Step& check : checks) {
    simulation_.RunFor(std::chrono::milliseconds(100));
    EXPECT_FALSE(is_written);
    check.set_kind(Step::KIND_ABORT);
    check.clear_actions();
    ASSERT_EQ(SendToLeader(check).message(), "");
  }
  simulation_.RunFor(std::chrono::milliseconds(100));
  EXPECT_TRUE(is_written);
}

TEST_F(TransactionsTest, AnAbsentItemThatCameAndWentCountsAsChanged) {
  const std::string id = IdIn(0);
  const auto add_if_unchanged = [&](const Response& read) {
    Request action = Add(id, 1);
    action.mutable_unchanged()->set_item_version(read.results(0).item_version());
    action.mutable_unchanged()->set_read_index(read.results(0).read_index());
    return Execute(WriteTransaction({action})).results(0).error();
  };
  const Response first = Execute(ReadTransactionOf("bank", {id}));
  Execute(Add(id, 1));
  Execute(DeleteById("bank", id));
  EXPECT_EQ(add_if_unchanged(first), data::v1::ERROR_ITEM_CHANGED);
  EXPECT_EQ(add_if_unchanged(Execute(ReadTransactionOf("bank", {id}))), data::v1::ERROR_NONE);
}

TEST_F(TransactionsTest, APlainWriteAppliesOnlyToTheVersionThatItNames) {
  const std::string id = IdIn(1);
  const Response absent = Execute(ReadTransactionOf("bank", {id})).results(0);
  ASSERT_EQ(Execute(IfUnchanged(Add(id, 1), absent)).message(), "");
  Response read = Execute(GetById("bank", id));
  const Request put = PutJson("bank", absl::StrCat(R"({"id":")", id, R"(","balance":7})"));
  ASSERT_EQ(Execute(IfUnchanged(put, read)).message(), "");
  for (const Request& write : {put, Add(id, 1, "balance < :n"), DeleteById("bank", id)}) {
    EXPECT_EQ(Execute(IfUnchanged(write, read)).error(), data::v1::ERROR_ITEM_CHANGED);
    EXPECT_EQ(Execute(IfUnchanged(write, absent)).error(), data::v1::ERROR_ITEM_CHANGED);
  }
  read = Execute(GetById("bank", id));
  EXPECT_EQ(Execute(IfUnchanged(GetById("bank", id), read)).error(), data::v1::ERROR_VALIDATION);
  Response of_other_table = read;
  of_other_table.set_incarnation(read.incarnation() + 1);
  EXPECT_EQ(Execute(IfUnchanged(put, of_other_table)).error(), data::v1::ERROR_ITEM_CHANGED);
  // The version outlasts a split, and the receipt answers a retry that would now find a change.
  SplitAt(id);
  ASSERT_EQ(Execute(Named(IfUnchanged(Add(id, 1), read), 1, 2)).message(), "");
  RestartLeaderOf(id);
  EXPECT_EQ(Execute(Named(IfUnchanged(Add(id, 1), read), 1, 3)).message(), "");
  EXPECT_EQ(Balance(id), 8);
  read = Execute(GetById("bank", id));
  std::multiset<data::v1::Error> outcomes;
  for (int racer = 0; racer < 2; ++racer) {
    client_->Send(IfUnchanged(DeleteById("bank", id), read),
                  [&outcomes](const Response& response) { outcomes.insert(response.error()); });
  }
  simulation_.RunFor(std::chrono::seconds(2));
  EXPECT_THAT(outcomes, testing::ElementsAre(data::v1::ERROR_NONE, data::v1::ERROR_ITEM_CHANGED));
  EXPECT_EQ(Execute(IfUnchanged(Add(id, 1), absent)).error(), data::v1::ERROR_ITEM_CHANGED);
}

// The attempts differ in their amounts, as those of a bucket do in their times of day.
TEST_F(TransactionsTest, ACallWithoutATokenCommitsOnceThroughANewLeaderAndASplit) {
  std::string home = IdIn(1);
  std::string near = IdIn(1, 1);
  if (TokenOf(near) < TokenOf(home)) std::swap(home, near);
  const std::string far = IdIn(3);
  const auto attempt = [&](const std::string& written, uint32_t number) {
    return Named(WriteTransaction({CheckById("bank", home, "NOT balance = :n", -1),
                                   Add(written, written == near ? number : 1)}),
                 TokenOf(written), number);
  };
  const uint64_t before = Execute(Add(home, 1)).item_version();
  const Response whole = Execute(attempt(near, 3));
  EXPECT_EQ(whole.item_version(), Execute(GetById("bank", near)).item_version());
  EXPECT_LE(whole.item_version(), before + 2);
  int successes = 0;
  for (const uint32_t number : {3, 2, 4}) {
    client_->Send(attempt(far, number), [&successes](const Response& response) {
      successes += response.error() == data::v1::ERROR_NONE ? 1 : 0;
    });
  }
  simulation_.RunFor(std::chrono::seconds(3));
  EXPECT_EQ(successes, 3);
  for (const uint32_t number : {2, 5, 6}) {
    if (number == 5) RestartLeaderOf(home);
    if (number == 6) SplitAt(near);
    for (const std::string& written : {near, far})
      EXPECT_EQ(Execute(attempt(written, number)).message(), "");
    EXPECT_EQ(std::pair(Balance(near), Balance(far)), std::pair(int64_t{3}, int64_t{1})) << number;
  }
}

// The write's condition in the WaiterTable points into the leader of its term.
TEST_F(TransactionsTest, TheEndOfATermAnswersTheWritesThatWaitInIt) {
  const std::string id = IdIn(2);
  const uint64_t partition = client_->map().FindByToken(TokenOf(id))->id();
  const HostId leader = world_.LeaderOf(partition);
  ASSERT_EQ(SendToLeader(StepFor(id, Step::KIND_PREPARE)).error(), data::v1::ERROR_NONE);
  std::vector<HostId> followers = world_.Hosts(MachineKind::kNode);
  std::erase(followers, leader);
  for (const HostId host : followers) world_.Pause(host);
  Request write = Add(id, 100);
  write.mutable_route()->set_partition(partition);
  EXPECT_EQ(world_.Ask(leader, write).value().message(), "leadership of the partition ended");
  for (const HostId host : followers) world_.Resume(host);
  simulation_.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(Execute(Add(id, 10)).message(), "");
  EXPECT_EQ(Balance(id), 10);
}

TEST_F(TransactionsTest, LimitsAndMistakesAreRefused) {
  EXPECT_THAT(Execute(WriteTransaction({Add("a", 1), DeleteById("bank", "a")})).message(),
              testing::HasSubstr("multiple operations on one item"));
  EXPECT_EQ(Execute(WriteTransaction({Add("a", 1), DeleteById("missing", "a")})).error(),
            data::v1::ERROR_TABLE_NOT_FOUND);
  EXPECT_EQ(Execute(WriteTransaction({GetById("bank", "a")})).error(), data::v1::ERROR_VALIDATION);
  std::vector<Request> actions;
  for (int i = 0; i < 101; ++i) actions.push_back(Add(absl::StrCat(i), 1));
  EXPECT_THAT(Execute(WriteTransaction(actions)).message(), testing::HasSubstr("at most 100"));
  actions.clear();
  for (int i = 0; i < 11; ++i) {
    actions.push_back(PutJson("things", absl::StrCat(R"({"id":")", i, R"(","data":")",
                                                     std::string(400'000, 'x'), "\"}")));
  }
  EXPECT_THAT(Execute(WriteTransaction(actions)).message(), testing::HasSubstr("larger than 4 MB"));
  EXPECT_FALSE(Execute(GetById("things", "0")).found());
  actions.pop_back();
  EXPECT_EQ(Execute(WriteTransaction(actions)).error(), data::v1::ERROR_NONE);
  EXPECT_TRUE(Execute(GetById("things", "9")).found());
}

TEST_F(TransactionsTest, AReadAtTheEndOfAShardWaitsForTheLocksOfItsTable) {
  const std::string id = IdIn(2);
  const uint64_t index = SendToLeader(StepFor(id, Step::KIND_PREPARE)).item_version();
  std::optional<Response> page;
  client_->Send(client_->ShardReads(table_).at(2), [&page](Response answer) { page = answer; });
  simulation_.RunFor(std::chrono::milliseconds(200));
  ASSERT_EQ(SendToLeader(StepFor(id, Step::KIND_COMMIT, index)).error(), data::v1::ERROR_NONE);
  simulation_.RunFor(std::chrono::milliseconds(200));
  EXPECT_EQ(page.value().changes().records_size(), 1);
}

TEST_F(TransactionsTest, NoSplitAcknowledgesATransactionBeforeItsItemsAreWritten) {
  const std::vector<std::string> ids = {IdIn(0), IdIn(1), IdIn(2), IdIn(3), IdIn(3, 1)};
  std::vector<Request> actions;
  for (const std::string& id : ids) actions.push_back(Add(id, 1));
  int64_t committed = 0;
  for (uint64_t partition = 1; partition <= 8; ++partition) {
    coordinator::v1::SplitPartitionRequest split;
    split.set_partition(partition);
    ASSERT_EQ(world_.administration()
                  .Administer<coordinator::v1::AdminResponse>("SplitPartition", split)
                  .status(),
              absl::OkStatus());
    for (const Duration end = simulation_.now() + std::chrono::seconds(3);
         simulation_.now() < end;) {
      ASSERT_EQ(Execute(WriteTransaction(actions)).message(), "");
      ++committed;
      const QueryPage page = world_.administration().Scan("bank", {.index = "by-balance"}).value();
      for (const Item& entry : page.items) {
        ASSERT_EQ(*entry.Find("balance"), AttributeValue::Number(model::Decimal(committed)));
      }
    }
    ASSERT_FALSE(world_.Partitions().contains(partition));
  }
}

TEST_F(TransactionsTest, AStreamOmitsWritesThatChangeNothing) {
  for (const char* json : {R"({"id":"a","m":{"x":1,"y":2}})", R"({"m":{"y":2,"x":1},"id":"a"})"})
    Execute(PutJson("bank", json));
  Execute(DeleteById("bank", "missing"));
  Execute(DeleteById("bank", "a"));
  const std::vector<data::v1::ChangeRecord> records = StreamRecords();
  ASSERT_EQ(records.size(), 2u);
  EXPECT_EQ(records[0].kind(), data::v1::ChangeRecord::KIND_INSERT);
  EXPECT_EQ(records[1].kind(), data::v1::ChangeRecord::KIND_REMOVE);
  EXPECT_EQ(records[1].old_item(), "");
}

TEST_F(TransactionsTest, RecordsAreTrimmedAfterTheirRetentionAndOutliveTheirTable) {
  Execute(Add(IdIn(0), 1));
  Request read = client_->ShardReads(table_).front();
  const uint64_t first = Execute(read).changes().records(0).sequence();
  simulation_.RunFor(std::chrono::seconds(50));
  Execute(Add(IdIn(0), 1));
  ASSERT_TRUE(world_.administration().DeleteTable("bank").ok());
  simulation_.RunFor(std::chrono::seconds(20));
  const Response rest = Execute(read);
  ASSERT_EQ(rest.changes().records_size(), 1);
  EXPECT_EQ(NumberIn(rest.changes().records(0).new_item(), "balance"), 2);
  EXPECT_TRUE(rest.changes().closed());
  read.mutable_read_changes()->set_start(data::v1::ReadChanges::START_AT);
  read.mutable_read_changes()->set_sequence(first);
  EXPECT_EQ(Execute(read).error(), data::v1::ERROR_TRIMMED);
  // The trim mark outlives the last record by three retentions.
  simulation_.RunFor(std::chrono::minutes(3));
  EXPECT_EQ(Execute(read).error(), data::v1::ERROR_TRIMMED);
  simulation_.RunFor(std::chrono::minutes(3));
  EXPECT_NE(Execute(read).error(), data::v1::ERROR_TRIMMED);
}

}  // namespace
}  // namespace ringleader::simulation
