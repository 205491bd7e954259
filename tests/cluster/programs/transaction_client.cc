// Checks the client library's transactions and stream reader against a running cluster. It exits
// with 0 if all checks hold.
//
//   transaction-client COORDINATORS NEW_TABLE
#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "ringleader/client.h"

namespace ringleader {
namespace {

using Kind = TransactionAction::Kind;

constexpr int kItems = 8;
constexpr int kRounds = 5;

Item KeyOf(int number) {
  Item key;
  key.Set("id", AttributeValue::String(absl::StrCat("item-", number)));
  return key;
}

bool HasCount(const Item& item, int count) {
  const AttributeValue* value = item.Find("n");
  return value != nullptr && value->number() == model::Decimal(count);
}

std::vector<TransactionAction> Increments(const std::string& table) {
  Item one;
  one.Set(":one", AttributeValue::Number(model::Decimal(1)));
  std::vector<TransactionAction> actions(
      kItems, {.kind = Kind::kUpdate, .table = table, .update = "ADD n :one", .values = one});
  for (int i = 0; i < kItems; ++i) actions[static_cast<size_t>(i)].item = KeyOf(i);
  return actions;
}

// Reads every item until the cache serves them all.
void ReadUntilCached(Client& client, const std::string& table, int count) {
  while (true) {
    const uint64_t hits = client.cache_statistics().hits;
    for (int i = 0; i < kItems; ++i) {
      const auto read = client.Get(table, KeyOf(i));
      CHECK(read.ok() && HasCount(read->item, count)) << "item " << i << ": " << read.status();
    }
    if (client.cache_statistics().hits == hits + kItems) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
}

void CheckOwnCacheIsInvalidated(Client& client, const std::string& table) {
  for (int round = 1; round <= kRounds; ++round) {
    const TransactionOptions options{.request_token = absl::StrCat(round, table.substr(0, 30))};
    CHECK(!client.TransactWrite(Increments(table), options).value().replayed);
    ReadUntilCached(client, table, round);
    CHECK(client.TransactWrite(Increments(table), options).value().replayed);
  }
}

void CheckCancellation(Client& client, const std::string& table) {
  const absl::Status status =
      client
          .TransactWrite({{.kind = Kind::kRemove, .table = table, .item = KeyOf(0)},
                          {.kind = Kind::kCheck,
                           .table = table,
                           .item = KeyOf(1),
                           .condition = "attribute_not_exists(id)",
                           .return_item_on_condition_failure = true}})
          .status();
  const std::vector<absl::Status> reasons = CancellationReasons(status);
  CHECK(KindOf(status) == ErrorKind::kTransactionCanceled && reasons.size() == 2) << status;
  CHECK_OK(reasons[0]);
  CHECK(HasCount(FailedItem(reasons[1]).value_or(Item()), kRounds));
  const auto read = client.TransactGet({{table, KeyOf(0)}, {table, KeyOf(kItems)}}).value();
  CHECK(read.size() == 2 && HasCount(read[0].item, kRounds) && !read[1].found);
}

// Opens a new reader for every page.
void CheckStreamResumes(Client& client, const std::string& table) {
  CHECK_OK(client.UpdateTable(table, {.stream = StreamView::kNone}));
  Item counts;
  int records = 0;
  StreamOptions options;
  for (bool has_ended = false; !has_ended;) {
    const auto reader = client.OpenStream(table, options).value();
    const StreamPage page = reader->Read().value();
    for (const StreamRecord& record : page.records) {
      const std::string& id = record.key.Find("id")->string();
      const AttributeValue* previous = counts.Find(id);
      CHECK(record.old_item == (previous == nullptr ? Item() : previous->map())) << id;
      counts.Set(id, AttributeValue::FromMap(record.new_item));
      ++records;
    }
    options.position = reader->position();
    has_ended = page.ended;
  }
  CHECK_EQ(records, kItems * kRounds);
  CHECK(client.OpenStream(table, options).value()->Read().value().records.empty());
}

}  // namespace
}  // namespace ringleader

int main(int argc, char** argv) {
  CHECK_EQ(argc, 3) << "usage: transaction-client COORDINATORS NEW_TABLE";
  const auto client = ringleader::Client::Connect(
      {.coordinators = absl::StrSplit(argv[1], ','), .cache = {.bytes_max = 1 << 20}});
  CHECK_OK(client);
  CHECK_OK((*client)->CreateTableWithOptions(argv[2], {.partition = {"id"}},
                                             {.stream = ringleader::StreamView::kNewAndOldImages}));
  ringleader::CheckOwnCacheIsInvalidated(**client, argv[2]);
  ringleader::CheckCancellation(**client, argv[2]);
  ringleader::CheckStreamResumes(**client, argv[2]);
  return 0;
}
