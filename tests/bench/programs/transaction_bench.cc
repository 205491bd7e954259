// transaction-bench compares uncontended two-item transactions with single puts, against a running
// cluster. Items have 100-byte values, and no two outstanding requests share a key. Keys hash at
// random, so with P partitions, one transaction in P stays within one partition.
//
//   transaction-bench COORDINATORS SECONDS [OUTSTANDING]
//
// It runs each kind for SECONDS with one outstanding request, and again with OUTSTANDING (256). It
// prints one JSON object with the median latencies of the former, the rates of the latter, and the
// ratios. It also has the share of canceled transactions when six senders all change one item.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/base/mutex.h"
#include "ringleader/client.h"

namespace ringleader {
namespace {

using std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

constexpr char kTable[] = "transaction-bench";
constexpr uint64_t kKeysPerSender = 1000;

struct Measurement {
  double per_second = 0;
  double median_ms = 0;
};

// ClosedLoop keeps a fixed number of requests outstanding until its time is over.
class ClosedLoop {
 public:
  ClosedLoop(Client& client, bool is_transaction, int seconds)
      : client_(client),
        is_transaction_(is_transaction),
        end_(steady_clock::now() + std::chrono::seconds(seconds)) {}

  Measurement Run(int senders) {
    const auto start = steady_clock::now();
    senders_ = senders;
    for (int sender = 0; sender < senders; ++sender) Send(sender, 0);
    MutexLock lock(mutex_);
    while (finished_ < senders) all_finished_.Wait(lock);
    std::sort(latencies_ms_.begin(), latencies_ms_.end());
    return {
        static_cast<double>(latencies_ms_.size()) / Seconds(steady_clock::now() - start).count(),
        latencies_ms_[latencies_ms_.size() / 2]};
  }

 private:
  static Item ItemOf(int sender, uint64_t number) {
    Item item;
    item.Set("id", AttributeValue::String(absl::StrCat(sender, "-", number % kKeysPerSender)));
    item.Set("value", AttributeValue::Binary(std::string(100, static_cast<char>(number))));
    return item;
  }

  void Send(int sender, uint64_t number) {
    auto done = [this, sender, number, sent = steady_clock::now()](const auto& result) {
      CHECK_OK(result);
      if (Record(sent)) Send(sender, number + 2);
    };
    if (!is_transaction_) return client_.PutAsync(kTable, ItemOf(sender, number), {}, done);
    client_.TransactWriteAsync({{.table = kTable, .item = ItemOf(sender, number)},
                                {.table = kTable, .item = ItemOf(sender, number + 1)}},
                               {}, done);
  }

  // Returns whether the sender continues.
  bool Record(steady_clock::time_point sent) {
    const auto now = steady_clock::now();
    MutexLock lock(mutex_);
    latencies_ms_.push_back(Seconds(now - sent).count() * 1000);
    if (now < end_) return true;
    if (++finished_ == senders_) all_finished_.NotifyOne();
    return false;
  }

  Client& client_;
  const bool is_transaction_;
  const steady_clock::time_point end_;
  int senders_ = 0;
  Mutex mutex_;
  Condition all_finished_;
  int finished_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<double> latencies_ms_ ABSL_GUARDED_BY(mutex_);
};

double CanceledShareOnHotItem(Client& client) {
  constexpr int kSenders = 6;
  constexpr int kRounds = 200;
  const auto item_of = [](const std::string& id, int number) {
    Item item;
    item.Set("id", AttributeValue::String(id));
    item.Set("value", AttributeValue::String(absl::StrCat(number)));
    return item;
  };
  std::atomic<int> canceled = 0;
  std::vector<std::jthread> senders;
  for (int sender = 0; sender < kSenders; ++sender) {
    senders.emplace_back([&, sender] {
      for (int number = sender * kRounds; number < (sender + 1) * kRounds; ++number) {
        const auto result = client.TransactWrite(
            {{.table = kTable, .item = item_of(absl::StrCat("own-", number), number)},
             {.table = kTable, .item = item_of("hot", number)}});
        if (!result.ok()) ++canceled;
      }
    });
  }
  senders.clear();
  return static_cast<double>(canceled) / (kSenders * kRounds);
}

int Main(int argc, char** argv) {
  int seconds = 0;
  int outstanding = 256;
  if (argc < 3 || argc > 4 || !absl::SimpleAtoi(argv[2], &seconds) || seconds < 1 ||
      (argc == 4 && !absl::SimpleAtoi(argv[3], &outstanding)) || outstanding < 1) {
    absl::FPrintF(stderr, "usage: transaction-bench COORDINATORS SECONDS [OUTSTANDING]\n");
    return 2;
  }
  const auto connected = Client::Connect({.coordinators = absl::StrSplit(argv[1], ',')});
  CHECK_OK(connected);
  Client& client = **connected;
  if (!client.DescribeTable(kTable).ok())
    CHECK_OK(client.CreateTable(kTable, {.partition = {"id"}}));
  const auto measure = [&](bool is_transaction, int senders) {
    return ClosedLoop(client, is_transaction, seconds).Run(senders);
  };
  const double put_ms = measure(false, 1).median_ms;
  const double transaction_ms = measure(true, 1).median_ms;
  const double puts = measure(false, outstanding).per_second;
  const double transactions = measure(true, outstanding).per_second;
  absl::PrintF(
      "{\"put_ms\": %.3f, \"transaction_ms\": %.3f, \"latency_ratio\": %.2f, \"puts_per_second\": "
      "%.0f, \"transactions_per_second\": %.0f, \"rate_ratio\": %.3f, \"hot_canceled\": %.3f}\n",
      put_ms, transaction_ms, transaction_ms / put_ms, puts, transactions, transactions / puts,
      CanceledShareOnHotItem(client));
  return 0;
}

}  // namespace
}  // namespace ringleader

int main(int argc, char** argv) { return ringleader::Main(argc, argv); }
