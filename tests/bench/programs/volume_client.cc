// The DynamoDB client of tests/bench/volume. Writes are numbered. Write n goes to item n modulo the
// number of items, with a value that only n has, so the last writes determine the whole table.
//
// It prints when each request was due and how much later it ended, in seconds of the monotonic
// clock. It repeats no request, and exits with 1 if any failed or had a wrong answer.
#include <semaphore.h>

#include <atomic>
#include <csignal>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/base/check.h"
#include "common/env/clock.h"
#include "common/env/random.h"
#include "common/options/options.h"
#include "tests/bench/programs/http_pool.h"

namespace ringleader::bench {
namespace {

constexpr int64_t kBatchItems = 25;
constexpr size_t kValueBytes = 960;  // with the names and the keys, an item has about 1,000
constexpr ptrdiff_t kOpenRequestsMax = 200'000;

struct VolumeSettings {
  std::string work = "load";
  std::string endpoint;
  std::string table;
  int64_t items = 1;
  int64_t first = 0;
  int64_t count = 0;
  double rate = 0;
};

volatile std::sig_atomic_t is_stopped = 0;

double MonotonicSeconds() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

std::string ValueOfWrite(int64_t number) {
  constexpr absl::string_view kLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  Random random(static_cast<uint64_t>(number));
  std::string value(kValueBytes, ' ');
  uint64_t bits = 0;
  for (size_t i = 0; i < value.size(); ++i, bits >>= 6) {
    if (i % 10 == 0) bits = random.Next();
    value[i] = kLetters[bits % 64];
  }
  return value;
}

class VolumeClient {
 public:
  explicit VolumeClient(const VolumeSettings& settings)
      : settings_(settings),
        is_batched_(settings.work != "put" && settings.work != "get"),
        open_max_(settings.rate > 0 ? kOpenRequestsMax : connections()) {
    sem_init(&slots_, 0, open_max_);
  }

  // Returns the number of failed requests.
  uint64_t Run() {
    const auto pool = HttpPool::Create(settings_.endpoint, connections());
    CHECK_OK(pool.status());
    const double began = MonotonicSeconds();
    const int64_t count = settings_.count > 0 ? settings_.count : settings_.items;
    const int64_t end = is_batched_ ? settings_.first + count : INT64_MAX;
    const int64_t step = is_batched_ ? kBatchItems : 1;
    for (int64_t next = settings_.first; next < end && is_stopped == 0; next += step) {
      AwaitSlot();
      const double due = settings_.rate > 0
                             ? began + static_cast<double>(next - settings_.first) / settings_.rate
                             : MonotonicSeconds();
      std::this_thread::sleep_for(std::chrono::duration<double>(due - MonotonicSeconds()));
      const int64_t limit = std::min(next + step, end);
      (*pool)->Send(RequestOf(next, limit),
                    [this, due, next, limit](const absl::StatusOr<absl::string_view>& body) {
                      absl::PrintF("%.6f %.6f\n", due, MonotonicSeconds() - due);
                      if ((!body.ok() || !IsRight(*body, next, limit)) && ++failures_ <= 10)
                        absl::FPrintF(stderr, "%s %d: %.300s\n", settings_.work, next,
                                      body.ok() ? *body : body.status().message());
                      sem_post(&slots_);
                    });
    }
    for (ptrdiff_t i = 0; i < open_max_; ++i) AwaitSlot();
    return failures_;
  }

 private:
  void AwaitSlot() {
    while (sem_wait(&slots_) != 0) continue;
  }

  ptrdiff_t connections() const { return is_batched_ ? 16 : 64; }

  std::string KeyOf(int64_t number) const {
    return absl::StrFormat(R"("id":{"S":"key-%012d"})", number % settings_.items);
  }

  std::string ItemOf(int64_t number) const {
    return absl::StrFormat(R"("Item":{%s,"tag":{"S":"tag-%012d"},"text":{"S":"%s"}})",
                           KeyOf(number), number % settings_.items, ValueOfWrite(number));
  }

  std::string PartOfBatch(int64_t number) const {
    if (settings_.work == "load") return absl::StrCat(R"("PutRequest":{)", ItemOf(number), "}");
    if (settings_.work == "verify") return KeyOf(number);
    return absl::StrCat(R"("DeleteRequest":{"Key":{)", KeyOf(number), "}}");
  }

  std::string RequestOf(int64_t first, int64_t limit) const {
    const std::string& table = settings_.table;
    if (settings_.work == "put")
      return DynamoDbRequest("PutItem",
                             absl::StrFormat(R"({"TableName":"%s",%s})", table, ItemOf(first)));
    if (settings_.work == "get")
      return DynamoDbRequest(
          "GetItem", absl::StrFormat(R"({"TableName":"%s","ConsistentRead":true,"Key":{%s}})",
                                     table, KeyOf(first)));
    std::string list;
    for (int64_t number = first; number < limit; ++number)
      absl::StrAppend(&list, number == first ? "{" : ",{", PartOfBatch(number), "}");
    if (settings_.work != "verify")
      return DynamoDbRequest("BatchWriteItem",
                             absl::StrFormat(R"({"RequestItems":{"%s":[%s]}})", table, list));
    return DynamoDbRequest(
        "BatchGetItem",
        absl::StrFormat(R"({"RequestItems":{"%s":{"ConsistentRead":true,"Keys":[%s]}}})", table,
                        list));
  }

  bool IsRight(absl::string_view body, int64_t first, int64_t limit) const {
    if (settings_.work == "get") return absl::StrContains(body, KeyOf(first));
    if (settings_.work != "verify") return !absl::StrContains(body, "Request\"");
    for (int64_t number = first; number < limit; ++number) {
      if (!absl::StrContains(body, ValueOfWrite(number))) return false;
    }
    return true;
  }

  const VolumeSettings settings_;
  const bool is_batched_;
  const ptrdiff_t open_max_;
  sem_t slots_{};
  std::atomic<uint64_t> failures_ = 0;
};

int RunVolumeClient(int argc, char** argv) {
  VolumeSettings settings;
  OptionSet options("volume-client", "The DynamoDB client of tests/bench/volume.");
  options.AddChoice(
      {.name = "work", .help = "put and get run until SIGTERM; the others visit each item once"},
      {"load", "verify", "delete", "put", "get"}, &settings.work);
  options.Add({.name = "endpoint", .help = "The host:port of the DynamoDB API"},
              &settings.endpoint);
  options.Add({.name = "table", .help = "A table with the string key `id`"}, &settings.table);
  options.Add({.name = "items", .help = "The number of items"}, 1, INT64_MAX / 4, &settings.items);
  options.Add({.name = "first", .help = "The number of the first write"}, 0, INT64_MAX / 4,
              &settings.first);
  options.Add({.name = "count", .help = "The items to visit; 0 is all"}, 0, INT64_MAX / 4,
              &settings.count);
  options.Add({.name = "rate", .help = "Items a second; 0 is full speed"}, 0, 1e8, &settings.rate);
  ParseOrExit(options, argc, argv);
  std::signal(SIGTERM, [](int) { is_stopped = 1; });
  return VolumeClient(settings).Run() == 0 ? 0 : 1;
}

}  // namespace

}  // namespace ringleader::bench

int main(int argc, char** argv) { return ringleader::bench::RunVolumeClient(argc, argv); }
