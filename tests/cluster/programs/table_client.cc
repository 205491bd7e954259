// Protects TableHandle, its ranges and futures, and waiting stream reads, on the cluster that
// RING_COORDINATORS names.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>
#include <cstdlib>
#include <iostream>
#include <ranges>
#include <set>

#include "ringleader/table.h"

namespace ringleader {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;

struct Message {
  std::string room;
  int at = 0;
  std::string text;
};
RINGLEADER_ITEM(Message, room, at, text);
static_assert(std::ranges::input_range<ItemRange<Message>>);

class TableTest : public testing::Test {
 protected:
  void SetUp() override {
    const KeySchema key{.partition = {"room"}, .sort = {{"at", AttributeType::kNumber}}};
    ASSERT_EQ(client_->CreateTableWithOptions(table_.name(), key, {.stream = StreamView::kNewImage})
                  .status(),
              absl::OkStatus());
  }
  static std::unique_ptr<Client> Connect() {
    return Client::Connect({.coordinators = {std::getenv("RING_COORDINATORS")},
                            .timeout = std::chrono::seconds(60),
                            .cache = {.bytes_max = 1 << 20}})
        .value();
  }
  static Attributes Key(int at) { return {{"room", "lobby"}, {"at", at}}; }
  void Fill(int count) {
    for (int at = 0; at < count; ++at) ASSERT_TRUE(table_.Put(Message{"lobby", at, "hi"}).ok());
  }
  ItemRange<Message> Lobby(const QueryOptions& options = {}) {
    return table_.Query<Message>("room = :r", {{":r", "lobby"}}, options);
  }
  // Returns -1 for each error.
  static std::vector<int> Times(ItemRange<Message> range) {
    std::vector<int> times;
    for (const auto& message : range) times.push_back(message.ok() ? message->at : -1);
    return times;
  }

  std::unique_ptr<Client> client_ = Connect();
  TableHandle table_ =
      client_->Table(testing::UnitTest::GetInstance()->current_test_info()->name());
};

TEST_F(TableTest, WritesTakeLiteralsAndConditions) {
  ASSERT_TRUE(table_.Put({{"room", "lobby"}, {"at", 1}, {"price", 19.99}}).ok());
  EXPECT_EQ(KindOf(table_.Put(Key(1), "attribute_not_exists(room)").status()),
            ErrorKind::kConditionFailed);
  ASSERT_TRUE(
      table_.Update(Key(1), "ADD price :p", {{":p", 0.01}}, {.condition = "price > :p"}).ok());
  EXPECT_EQ(Get<int>(table_.Get(Key(1)).value().value(), "price").value(), 20);
  EXPECT_EQ(KindOf(table_.Get<Message>(Key(1)).status()), ErrorKind::kValidation);
  EXPECT_EQ(KindOf(table_.Remove(Key(1), "price = :p", {{":p", 1}}).status()),
            ErrorKind::kConditionFailed);
  ASSERT_TRUE(table_.Remove(Key(1)).ok());
  EXPECT_FALSE(table_.Get(Key(1)).value().has_value());
}

TEST_F(TableTest, AnInvalidLiteralFailsEveryCall) {
  const Attributes bad = {{"room", "lobby"}, {"at", 1}, {"price", std::nan("")}};
  for (const absl::Status& status :
       {table_.Put(bad).status(), table_.Get(bad).status(), table_.Remove(bad).status(),
        table_.Update(Key(1), "REMOVE a", bad).status(), table_.PutAsync(bad).Wait().status(),
        table_.GetAsync(bad).Wait().status(), table_.Scan("", bad).Collect().status(),
        table_.Query("", bad).NextPageAsync().Wait().status()})
    EXPECT_THAT(std::string(status.message()), testing::StartsWith("attribute price: "));
  EXPECT_TRUE(table_.Scan().Collect().value().empty());
}

TEST_F(TableTest, ARangeCrossesPagesAndReportsErrors) {
  Fill(5);
  EXPECT_THAT(Times(Lobby({.backward = true, .limit = 2})), ElementsAre(4, 3, 2, 1, 0));
  // The filter leaves the first pages empty.
  EXPECT_THAT(
      Times(table_.Scan<Message>("#a > :a", {{":a", 3}}, {.names = {{"#a", "at"}}, .limit = 1})),
      ElementsAre(4));
  ASSERT_TRUE(table_.Put(Key(2)).ok());
  EXPECT_THAT(Times(Lobby()), ElementsAre(0, 1, -1, 3, 4));
  EXPECT_THAT(Times(client_->Table("missing").Scan<Message>()), ElementsAre(-1));
  EXPECT_THAT(Times(Lobby({.count_only = true})), ElementsAre(-1));
}

TEST_F(TableTest, ARangeReadsNoPageEarly) {
  Fill(4);
  ItemRange<Message> range = Lobby({.limit = 2});
  EXPECT_EQ(range.Collect(2).value().size(), 2U);
  ASSERT_TRUE(table_.Remove(Key(2)).ok());
  EXPECT_THAT(Times(std::move(range)), ElementsAre(3));
}

Future<std::string> EditAndList(TableHandle table) {
  auto batch = table.BatchWriteAsync({Message{"lobby", 7, "a"}, Message{"lobby", 8, "b"}},
                                     {{{"room", "lobby"}, {"at", 0}}});
  const auto written = co_await batch;
  EXPECT_EQ(written.size(), 3U);
  auto update = table.UpdateAsync({{"room", "lobby"}, {"at", 8}}, "SET #t = :t", {{":t", "c"}},
                                  {.names = {{"#t", "text"}}});
  co_await update;
  std::string texts;
  for (auto range = table.Scan<Message>("", {}, {.limit = 1}); range.has_more_pages();) {
    auto next = range.NextPageAsync();
    const auto page = co_await next;
    for (const Message& message : page.value()) texts += message.text;
  }
  co_return texts;
}

TEST_F(TableTest, ACoroutineAwaitsWritesBatchesAndPages) {
  Fill(1);
  EXPECT_EQ(EditAndList(table_).Wait(), "ac");
  const auto found = table_.BatchGetAsync<Message>({Key(0), Key(7)}).Wait();
  EXPECT_FALSE(found.at(0).value().has_value());
  EXPECT_EQ(found.at(1).value().value().text, "a");
}

TEST_F(TableTest, AHitIsReadyAtOnceAndNeverStale) {
  Fill(1);
  // Inside a callback, the client's thread cannot complete a request, so only a hit can be ready.
  const auto are_hits = [this](auto done) {
    client_->ScanAsync(table_.name(), {}, [this, done](const auto&) {
      done(table_.GetAsync(Key(0)).is_ready() && Lobby().NextPageAsync().is_ready());
    });
  };
  for (int tries = 0; !Future<bool>::Start(are_hits).Wait(); ++tries) ASSERT_LT(tries, 20000);
  ASSERT_TRUE(Connect()->Table(table_.name()).Put(Message{"lobby", 0, "new"}).ok());
  EXPECT_EQ(table_.GetAsync<Message>(Key(0)).Wait().value().value().text, "new");
  EXPECT_EQ(Lobby().NextPageAsync().Wait().value().at(0).text, "new");
}

TEST_F(TableTest, AStreamReadWaitsForARecordOrTheEnd) {
  const auto reader = client_->OpenStream(table_.name()).value();
  auto waiting = ReadAsync(*reader, milliseconds::max());
  const auto began = std::chrono::steady_clock::now();
  EXPECT_TRUE(client_->OpenStream(table_.name())
                  .value()
                  ->ReadWithin(milliseconds(300))
                  .value()
                  .records.empty());
  EXPECT_GE(std::chrono::steady_clock::now() - began, milliseconds(250));
  EXPECT_FALSE(waiting.is_ready());
  EXPECT_EQ(KindOf(reader->Read().status()), ErrorKind::kValidation);
  Fill(1);
  EXPECT_EQ(waiting.Wait().value().records.size(), 1U);
  ASSERT_TRUE(client_->UpdateTable(table_.name(), {.stream = StreamView::kNone}).ok());
  EXPECT_TRUE(reader->ReadWithin(milliseconds::max()).value().ended);
  EXPECT_TRUE(reader->Read().value().ended);
}

// operations/diagnosis_test.py looks for the printed id in `ringctl slow`.
TEST_F(TableTest, ResultsAndErrorsHaveRequestIds) {
  const Item key = Key(0).item().value();
  const uint64_t put = client_->Put(table_.name(), key).value().request_id;
  const auto failed = client_->Put(table_.name(), key, {.condition = "attribute_not_exists(room)"});
  const std::set<uint64_t> ids = {
      0,
      put,
      RequestIdOf(failed.status()),
      client_->Scan(table_.name(), {}).value().request_id,
      client_->TransactWrite({{.table = table_.name(), .item = key}}).value().request_id,
      client_->TransactGet({{table_.name(), key}}).value().at(0).request_id,
      Connect()->Put(table_.name(), key).value().request_id};
  EXPECT_EQ(ids.size(), 7U);
  EXPECT_EQ(client_->Get(table_.name(), key).value().request_id, 0U);
  std::cout << "put with id " << put << "\n";
}

TEST_F(TableTest, DestroyingAReaderEndsItsRead) {
  auto waiting = ReadAsync(*client_->OpenStream(table_.name()).value(), milliseconds::max());
  client_.reset();
  ASSERT_TRUE(waiting.is_ready());
  EXPECT_EQ(KindOf(waiting.Wait().status()), ErrorKind::kUnavailable);
}

}  // namespace
}  // namespace ringleader
