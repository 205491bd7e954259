// ringctl's own logic: the JSON it takes, imports with broken lines, and what it calls healthy.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "ctl/cluster/health.h"
#include "ctl/frame/context.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"
#include "ctl/tables/cache.h"
#include "ctl/transfer/export.h"
#include "ctl/transfer/import.h"

namespace ringleader::ctl {
namespace {

TEST(CacheTest, SaysWhoHoldsWhat) {
  // Protects: sums are of the nodes that answered, and what is missing is said.
  NodeCache first{.node = 1, .address = "a:1"};
  first.status.mutable_total()->set_sessions(3);
  first.status.mutable_total()->set_items(5);
  first.status.mutable_total()->set_grants(6);
  first.status.set_next_after(9);
  cache::v1::SessionStatus& session = *first.status.add_sessions();
  session.set_session(9);
  session.set_client(255);
  session.set_peer("ipv4:10.0.0.9:1");
  session.set_age_ms(61500);
  session.set_silent_ms(200);
  session.set_partitions(2);
  session.set_items(5);
  session.set_invalidations(1);
  NodeCache second{.node = 2, .address = "b:1"};
  second.status.mutable_total()->set_items(4);
  NodeCache gone{.node = 3, .address = "c:1", .reached = absl::UnavailableError("refused")};
  const std::vector<NodeCache> nodes = {first, second, gone};
  EXPECT_EQ(CacheText(nodes),
            "NODE  SESSIONS  ITEMS  GRANTS  WAITS  BLOCKED\n"
            "1     3         5      6       0      0\n"
            "2     0         4      0       0      0\n"
            "all   3         9      6       0      0\n"
            "\n"
            "NODE  SESSION  CLIENT            PEER             AGE S  SILENT S  PARTITIONS  ITEMS  "
            "INVALIDATIONS\n"
            "1     9        00000000000000ff  ipv4:10.0.0.9:1  61.5   0.2       2           5      "
            "1\n"
            "node 1 has 2 more sessions; --sessions shows more\n");
  const std::string json = CacheJson(nodes);
  EXPECT_NE(json.find(R"("unreachable": [
 {"node": "3", "address": "c:1"}
])"),
            std::string::npos)
      << json;
  EXPECT_NE(json.find(R"("items": "9")"), std::string::npos);
}

TEST(CompletionTest, KnowsEveryCommandAndItsOptions) {
  // Protects: what is added to the commands can be completed, whatever it is.
  CLI::App app("The command line of a Ringleader cluster.", "ringctl");
  Context context;
  AddClusterCommands(app, context);
  AddCacheCommand(app, context);
  AddCompletionCommand(app, context);
  app.parse("completion bash");
  testing::internal::CaptureStdout();
  ASSERT_TRUE(context.run().ok());
  const std::string script = testing::internal::GetCapturedStdout();
  EXPECT_NE(script.find("'ringctl') words='status health cache completion --help' ;;"),
            std::string::npos)
      << script;
  EXPECT_NE(
      script.find(
          "'ringctl cache') words='clients block unblock --help --sessions --table --key' ;;"),
      std::string::npos)
      << script;
}

TEST(ItemTextTest, TakesBothFormsAndNoMixture) {
  // Protects: a typo in DynamoDB's JSON is an error, never a plain item of maps.
  const auto plain = ParseItem(R"({"id": "ada", "age": 36})");
  const auto typed = ParseItem(R"({"id": {"S": "ada"}, "age": {"N": "36"}})");
  ASSERT_TRUE(plain.ok() && typed.ok());
  EXPECT_EQ(*plain, *typed);
  EXPECT_FALSE(ParseItem(R"({"age": {"N": 36}})").ok());
  EXPECT_FALSE(ParseItem(R"({"age": {"N": "x"}})").ok());
  EXPECT_FALSE(ParseItem(R"({"id": )").ok());
  const auto mixed = ParseItem(R"({"id": "ada", "m": {"S": "x"}})");
  ASSERT_TRUE(mixed.ok());
  EXPECT_TRUE(mixed->Find("m")->is_map());
}

TEST(ItemTextTest, WhatIsPrintedReadsBackTheSame) {
  // Protects: export and import round trips, of items that look like the other form too.
  for (const char* text : {R"({"id": "a", "n": 1.50})", R"({"id": {"M": {"S": {"S": "x"}}}})",
                           R"({"id": {"BS": ["AAE="]}})", R"({})"}) {
    const auto item = ParseItem(text);
    ASSERT_TRUE(item.ok()) << text;
    for (const bool is_dynamodb_json : {false, true}) {
      const auto again = ParseItem(ItemText(*item, is_dynamodb_json));
      ASSERT_TRUE(again.ok()) << text;
      EXPECT_EQ(*again, *item) << text;
    }
  }
}

TEST(ItemTextTest, NamesTheMistakeInKeysAndNames) {
  // Protects: messages say what to write.
  EXPECT_EQ(ParseKeyAttribute("n:N")->type, model::AttributeType::kNumber);
  EXPECT_EQ(ParseKeyAttribute("id")->type, model::AttributeType::kString);
  EXPECT_FALSE(ParseKeyAttribute("id:SS").ok());
  EXPECT_FALSE(ParseKeyAttribute(":S").ok());
  EXPECT_EQ(ParseNames({"#n=a=b"})->front().second, "a=b");
  EXPECT_FALSE(ParseNames({"n=a"}).ok());
}

TEST(ImportTest, WritesGoodLinesAndNamesBrokenOnes) {
  // Protects: a broken line costs only itself, and is found by its number.
  std::string text = "{\"id\": 1}\nnonsense\n\n{\"id\": 2}\n{\"id\": 3}";
  const auto reader = records::OpenRecords([&text] { return std::exchange(text, {}); }, {});
  std::vector<std::string> reported;
  const ImportOptions options{
      .file_name = "items.jsonl",
      .write =
          [](const model::Item& item, bool /*deletes*/, Callback<WriteResult> done) {
            const bool fails = item.Find("id")->number().ToString() == "2";
            if (fails) return done(MakeError(ErrorKind::kThrottled, "later"));
            done(WriteResult());
          },
      .report = [&](absl::string_view message) { reported.emplace_back(message); }};
  ImportCounts counts;
  EXPECT_TRUE(ImportRecords(*reader.value(), options, counts).ok());
  EXPECT_EQ(counts.written, 2u);
  EXPECT_EQ(counts.broken, 1u);
  EXPECT_EQ(counts.failed, 1u);
  ASSERT_EQ(reported.size(), 2u);
  EXPECT_EQ(reported[0].rfind("items.jsonl:2: ", 0), 0u) << reported[0];
  EXPECT_EQ(reported[1], "items.jsonl:4: throttled: later");
}

TEST(ImportTest, AWriteThatAWidenedWindowHasOverloadedIsRepeatedOnce) {
  for (const int refusals : {1, 2}) {
    std::string text = "{\"id\": 1}\n{\"id\": 2}";
    const auto reader = records::OpenRecords([&text] { return std::exchange(text, {}); }, {});
    int attempts = 0;
    const ImportOptions options{
        .file_name = "items.jsonl",
        .outstanding_max = 4096,
        .write =
            [&](const model::Item& item, bool /*deletes*/, Callback<WriteResult> done) {
              if (item.Find("id")->number().ToString() == "2" && ++attempts <= refusals)
                return done(MakeError(ErrorKind::kThrottled, "later"));
              done(WriteResult());
            },
        .report = [](absl::string_view /*message*/) {},
        .slow_after = std::chrono::hours(1)};
    ImportCounts counts;
    EXPECT_TRUE(ImportRecords(*reader.value(), options, counts).ok());
    EXPECT_EQ(attempts, 2);
    EXPECT_EQ(counts.written, refusals == 1 ? 2u : 1u);
    EXPECT_EQ(counts.failed, refusals == 1 ? 0u : 1u);
  }
}

TEST(ImportTest, AThrottledWriteIsRepeatedWhileOthersSucceed) {
  for (const size_t capacity : {3, 2}) {
    std::string text = "{\"id\": 1}\n{\"id\": 2}\n{\"id\": 3}";
    const auto reader = records::OpenRecords([&text] { return std::exchange(text, {}); }, {});
    // Once all remaining items are waiting, the table accepts one and throttles the others.
    std::vector<Callback<WriteResult>> waiting;
    size_t accepted = 0;
    const auto write = [&](const model::Item&, bool /*deletes*/, Callback<WriteResult> done) {
      waiting.push_back(std::move(done));
      if (waiting.size() + accepted < 3) return;
      std::vector<Callback<WriteResult>> round = std::exchange(waiting, {});
      const size_t accepts = accepted < capacity ? 1 : 0;
      accepted += accepts;
      for (size_t i = 0; i < round.size(); ++i) {
        i < accepts ? round[i](WriteResult()) : round[i](MakeError(ErrorKind::kThrottled, "later"));
      }
    };
    const ImportOptions options{.write = write, .report = [](absl::string_view /*message*/) {}};
    ImportCounts counts;
    EXPECT_TRUE(ImportRecords(*reader.value(), options, counts).ok());
    EXPECT_EQ(counts.written, capacity);
    EXPECT_EQ(counts.failed_transiently, 3 - capacity);
    EXPECT_TRUE(capacity == 3 || counts.transient_kind == ErrorKind::kThrottled);
  }
}

// Imports the lines into a table with the key "id". `answer` decides when and how a write ends.
ImportCounts ImportKeyed(std::string text,
                         std::function<void(const model::Item&, Callback<WriteResult>)> answer,
                         std::function<void(const ImportCounts&)> before_record) {
  const auto reader = records::OpenRecords([&text] { return std::exchange(text, {}); }, {});
  ImportOptions options{.write = [&](const model::Item& item, bool /*deletes*/,
                                     Callback<WriteResult> done) { answer(item, std::move(done)); },
                        .report = [](absl::string_view /*message*/) {},
                        .progress = std::move(before_record)};
  options.schema.key.partition = {"id", model::AttributeType::kNumber};
  ImportCounts counts;
  EXPECT_TRUE(ImportRecords(*reader.value(), options, counts).ok());
  return counts;
}

TEST(ImportTest, TheLastRecordOfAKeyIsWrittenLastAlsoAfterARepetition) {
  // The first write is answered only after three more records of its key, and must be repeated.
  for (const ErrorKind failure : {ErrorKind::kThrottled, ErrorKind::kUnknownOutcome}) {
    std::vector<std::string> sent;
    Callback<WriteResult> first;
    int records = 0;
    const ImportCounts counts = ImportKeyed(
        R"({"id":1,"v":"a"} {"id":1.0,"v":"b"} {"id":2,"v":"x"} {"id":1,"v":"c"} {"id":3,"v":"y"})",
        [&](const model::Item& item, Callback<WriteResult> done) {
          sent.push_back(item.Find("v")->string());
          sent.size() == 1 ? void(first = std::move(done)) : done(WriteResult());
        },
        [&](const ImportCounts&) {
          if (++records == 5) first(MakeError(failure, "later"));
        });
    EXPECT_EQ(sent, (std::vector<std::string>{"a", "x", "a", "c", "y"}));
    EXPECT_EQ(counts.written, 5u);
  }
}

// A table whose partitions have two pages with two items each; those in `away` don't answer.
class FakeTable {
 public:
  PartitionPage Scan(const ScanPosition& from, std::chrono::milliseconds timeout) {
    const auto [last_token, id] = *by_last_token.lower_bound(from.token);
    timeouts.push_back(timeout);
    PartitionPage page{id, last_token};
    const bool is_second = !from.after.empty();
    if (away.contains(id) && (is_second || !away[id])) {
      page.status = MakeError(ErrorKind::kUnavailable, "its leader is unknown");
      return page;
    }
    for (const int item : {0, 1})
      page.items.push_back(
          *ParseItem(absl::StrCat(R"({"id": ")", id, "-", 2 * is_second + item, R"("})")));
    if (!is_second) page.next = {from.token, "key"};
    return page;
  }

  ExportResult Export(const std::function<void()>& each_page = [] {}) {
    return ExportTable(
        {}, std::bind_front(&FakeTable::Scan, this), [&](const std::vector<model::Item>& page) {
          for (const model::Item& item : page)
            EXPECT_TRUE(items.insert(ItemText(item, false)).second) << "written twice";
          each_page();
          return absl::OkStatus();
        });
  }

  // Three of the four partitions lie within the first quarter of the ring.
  std::map<model::Token, uint64_t> by_last_token = {{9, 1}, {99, 2}, {999, 3}, {UINT64_MAX, 4}};
  std::map<uint64_t, bool> away;  // and whether its first page can be read all the same
  std::vector<std::chrono::milliseconds> timeouts;
  std::set<std::string> items;
};

TEST(ExportTest, WritesWhatCanBeReadAndNamesTheRest) {
  // Protects a backup taken in bad times: one partition that is away costs its own items only, and
  // nobody takes what is there for the whole.
  FakeTable table;
  table.away = {{2, false}, {3, true}};
  const ExportResult result = table.Export();
  EXPECT_TRUE(result.status.ok());
  EXPECT_EQ(table.items.size(), 4u + 2 + 4);
  EXPECT_EQ(MissingText(result, 4),
            "2 of 4 partitions could not be read: 2, 3 (partly exported). Last error: its "
            "leader is unknown");
}

TEST(ExportTest, WhatWasAwayIsAskedAgainAtTheEndAndGoesOnWhereItWas) {
  // Protects the export from a leader's change in the middle of it: nothing missing, nothing twice.
  FakeTable table;
  table.away = {{1, false}, {2, true}};
  const ExportResult result = table.Export([&] {
    if (table.items.size() == 2 + 4 + 4) table.away.clear();  // the last partition is read
  });
  EXPECT_TRUE(result.status.ok());
  EXPECT_TRUE(result.missing.empty());
  EXPECT_EQ(table.items.size(), 16u);
  EXPECT_EQ(table.timeouts.front(), ExportOptions().brief_timeout);
  EXPECT_EQ(table.timeouts.back(), ExportOptions().timeout);
}

TEST(ExportTest, APartitionThatHasSplitMeanwhileLosesOnlyItsUnavailableChild) {
  FakeTable table;
  table.away = {{3, false}, {5, false}};
  const ExportResult result = table.Export([&] {
    if (table.items.size() < 12) return;
    table.by_last_token[499] = 5;
    table.by_last_token[999] = 6;
  });
  ASSERT_EQ(result.missing.size(), 1u);
  EXPECT_EQ(result.missing[0].id, 5u);
  EXPECT_EQ(table.items.size(), 16u);
}

TEST(ExportTest, AnErrorThatNoPartitionWouldSpareEndsItAtOnce) {
  // Protects: a wrong table's name is said once, and at once.
  int asked = 0;
  const ExportResult result = ExportTable(
      {},
      [&](const ScanPosition&, std::chrono::milliseconds) {
        ++asked;
        return PartitionPage{1, 9, MakeError(ErrorKind::kTableNotFound, "no such table")};
      },
      [](const std::vector<model::Item>&) { return absl::OkStatus(); });
  EXPECT_EQ(KindOf(result.status), ErrorKind::kTableNotFound);
  EXPECT_EQ(asked, 1);
}

TEST(HealthTest, IsHealthyOnlyWithEveryQuorumAndNoAlarm) {
  // Protects: `ringctl health` tells the truth to whoever runs it at night.
  coordinator::v1::StatusResponse status;
  EXPECT_FALSE(HealthOf(status).is_healthy());  // it says nothing of any partition
  auto* partition = status.add_partitions();
  partition->set_partition(7);
  partition->set_has_quorum(true);
  partition->set_replicas_alive(2);
  partition->set_replicas_wanted(3);
  EXPECT_TRUE(HealthOf(status).is_healthy());
  status.add_alarms("node 2: disk full");
  EXPECT_FALSE(HealthOf(status).is_healthy());
  status.clear_alarms();
  partition->set_has_quorum(false);
  ASSERT_EQ(HealthOf(status).problems.size(), 1u);
  EXPECT_NE(HealthOf(status).problems[0].find("partition 7"), std::string::npos);
}

TEST(HealthTest, WhatMattersMostIsNotBehindALongList) {
  // Protects: alarms come first, and a cluster that lost all quorums fits on a screen; programs get
  // everything.
  coordinator::v1::StatusResponse status;
  for (uint64_t partition = 0; partition < 64; ++partition) {
    status.add_partitions()->set_partition(partition);
  }
  status.add_alarms("node 2: disk full");
  const Health health = HealthOf(status);
  EXPECT_EQ(health.problems.size(), 65u);
  EXPECT_EQ(health.problems[0], "alarm: node 2: disk full");
  EXPECT_LT(std::count(health.text.begin(), health.text.end(), '\n'), 15);
  EXPECT_NE(health.text.find("54 more partitions"), std::string::npos) << health.text;
}

TEST(HealthTest, ADrainThatCantEndIsToldAsSuch) {
  // Protects: nobody waits for replicas that have nowhere to go.
  coordinator::v1::StatusResponse status;
  status.add_partitions()->set_replicas_wanted(3);
  for (uint64_t id = 1; id <= 3; ++id) {
    auto* node = status.add_nodes();
    node->set_id(id);
    node->set_alive(true);
    node->set_state(id == 2 ? coordinator::v1::NODE_STATE_DRAINING
                            : coordinator::v1::NODE_STATE_UP);
  }
  EXPECT_NE(DrainTrouble(status, 2).find("without this one 2 are available"), std::string::npos);
  auto* fourth = status.add_nodes();
  fourth->set_id(4);
  fourth->set_state(coordinator::v1::NODE_STATE_UP);
  EXPECT_NE(DrainTrouble(status, 2), "");  // it is silent
  fourth->set_alive(true);
  EXPECT_EQ(DrainTrouble(status, 2), "");
}

TEST(OutputTest, AlignsColumnsAndQuotesJson) {
  // Protects: both outputs, byte for byte.
  Table table({"name", "n"});
  table.Add({"a\"b", "1"});
  table.Add({"longer", "2"});
  EXPECT_EQ(table.Text(), "NAME    N\na\"b     1\nlonger  2\n");
  EXPECT_EQ(
      table.Json(),
      "[\n {\"name\": \"a\\\"b\", \"n\": \"1\"},\n {\"name\": \"longer\", \"n\": \"2\"}\n]\n");
}

}  // namespace
}  // namespace ringleader::ctl
