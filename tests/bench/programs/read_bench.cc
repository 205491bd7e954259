// read-bench measures cached reads against a running cluster, for client-cache. It prints a number.
//
//   read-bench query COORDINATORS CACHE_BYTES   median nanoseconds of a Query of 20 small items
//   read-bench http ADDRESS SECONDS             such queries a second over the DynamoDB API; needs
//                                               the table that `query` creates
//   read-bench trace COORDINATORS ENTRIES       hit ratio for the keys on standard input, one a
//   line
#include <algorithm>
#include <atomic>
#include <functional>
#include <iostream>
#include <latch>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/env/clock.h"
#include "ringleader/client.h"
#include "tests/bench/programs/http_pool.h"

namespace ringleader::bench {
namespace {

constexpr absl::string_view kReadTable = "read-bench";
constexpr size_t kPageItems = 20;

std::unique_ptr<Client> ConnectWith(const std::string& coordinators, uint64_t cache_bytes) {
  auto client = Client::Connect(
      {.coordinators = absl::StrSplit(coordinators, ','), .cache = {.bytes_max = cache_bytes}});
  CHECK_OK(client);
  if (!(*client)->DescribeTable(kReadTable).ok())
    CHECK_OK((*client)->CreateTable(kReadTable, {.partition = {"id"}, .sort = {{"n"}}}));
  return *std::move(client);
}

// All keys of one id have the same length, so their entries have the same size.
Item NumberedKey(const std::string& id, size_t number) {
  Item key;
  key.Set("id", AttributeValue::String(id));
  key.Set("n", AttributeValue::String(absl::StrFormat("%010d", number)));
  return key;
}

double MeasureQuery(const std::string& coordinators, uint64_t cache_bytes) {
  const std::unique_ptr<Client> client = ConnectWith(coordinators, cache_bytes);
  for (size_t number = 0; number < kPageItems; ++number) {
    Item item = NumberedKey("page", number);
    item.Set("text", AttributeValue::String(std::string(50, 'x')));
    CHECK_OK(client->Put(kReadTable, item));
  }
  QueryOptions query{.key_condition = "id = :id"};
  query.values.Set(":id", AttributeValue::String("page"));
  std::vector<Duration> times(4000);
  for (Duration& time : times) {
    const Duration began = SystemClock().Now().raw;
    CHECK_EQ(client->Query(kReadTable, query).value().items.size(), kPageItems);
    time = SystemClock().Now().raw - began;
  }
  std::sort(times.begin(), times.end());
  return static_cast<double>(times[times.size() / 2].count());
}

double MeasureHttp(const std::string& address, uint64_t seconds) {
  constexpr int kConnections = 32;
  const std::string request = DynamoDbRequest(
      "Query",
      R"({"TableName":"read-bench","ConsistentRead":true,)"
      R"("KeyConditionExpression":"id = :id","ExpressionAttributeValues":{":id":{"S":"page"}}})");
  const Duration end = SystemClock().Now().raw + std::chrono::seconds(seconds);
  std::atomic<uint64_t> answered = 0;
  std::latch running(kConnections);
  std::function<void()> send;
  const std::unique_ptr<HttpPool> pool = HttpPool::Create(address, kConnections).value();
  send = [&] {
    pool->Send(request, [&](const absl::StatusOr<absl::string_view>& body) {
      CHECK(absl::StrContains(body.value(), R"("Count":20)"));
      ++answered;
      SystemClock().Now().raw < end ? send() : running.count_down();
    });
  };
  for (int i = 0; i < kConnections; ++i) send();
  running.wait();
  return static_cast<double>(answered) / static_cast<double>(seconds);
}

// Opens the eras, as on a cluster that has been running, and returns the size of an entry.
uint64_t WarmUp(const std::string& coordinators) {
  const std::unique_ptr<Client> client = ConnectWith(coordinators, 64 << 20);
  for (size_t number = 0; number < 4000; ++number)
    CHECK_OK(client->Get(kReadTable, NumberedKey("trace", number)));
  const CacheStatistics cache = client->cache_statistics();
  CHECK_GT(cache.entries, 0U) << "the cluster grants no leases";
  return cache.bytes / cache.entries;
}

double ReplayTrace(const std::string& coordinators, uint64_t entries) {
  const std::unique_ptr<Client> client = ConnectWith(coordinators, entries * WarmUp(coordinators));
  std::map<std::string, size_t> numbers;
  double reads = 0;
  for (std::string key; std::getline(std::cin, key); ++reads) {
    const size_t number = numbers.try_emplace(key, numbers.size()).first->second;
    CHECK_OK(client->Get(kReadTable, NumberedKey("trace", number)));
  }
  CHECK_LE(client->cache_statistics().entries, entries);
  return static_cast<double>(client->cache_statistics().hits) / std::max(reads, 1.0);
}

}  // namespace
}  // namespace ringleader::bench

int main(int argc, char** argv) {
  namespace bench = ringleader::bench;
  const std::map<std::string, double (*)(const std::string&, uint64_t)> modes = {
      {"query", bench::MeasureQuery}, {"http", bench::MeasureHttp}, {"trace", bench::ReplayTrace}};
  uint64_t number = 0;
  if (argc != 4 || !modes.contains(argv[1]) || !absl::SimpleAtoi(argv[3], &number)) {
    std::cerr << "usage: read-bench query|http|trace ADDRESSES NUMBER\n";
    return 2;
  }
  std::cout << modes.at(argv[1])(argv[2], number) << "\n";
  return 0;
}
