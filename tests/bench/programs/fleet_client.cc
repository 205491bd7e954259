// fleet-client runs caching clients or a writer for tests/bench/fleet.
//
//   fleet-client COORDINATORS VERSIONS CLIENTS KEYS direct|relayed|writer
//
// Each line of its input sets the requests a second, for all its clients together. Keys follow
// Zipf's law. At the end of the input it calls exit, without destroying its clients. It prints a
// line of JSON every second.
//
// Each item is a counter. All processes map the file VERSIONS, in which the writer publishes the
// acknowledged values. A read is stale if it returns less than the file had when the read began.
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cmath>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/env/random.h"
#include "ringleader/client.h"

namespace ringleader::bench {
namespace {

constexpr absl::string_view kFleetTable = "fleet";

double NowSeconds() { return std::chrono::duration<double>(SystemClock().Now().raw).count(); }

int64_t CounterOf(const Item& item) {
  const AttributeValue* const value = item.Find("n");
  return value == nullptr ? 0 : static_cast<int64_t>(value->number().ToDouble());
}

class Fleet {
 public:
  Fleet(const ClientOptions& options, const char* versions, size_t clients, size_t keys)
      : keys_(keys), is_writer_(options.cache.bytes_max == 0), seen_(clients * keys, -1) {
    void* const memory = mmap(nullptr, keys * sizeof(int64_t), PROT_READ | PROT_WRITE, MAP_SHARED,
                              open(versions, O_RDWR | O_CLOEXEC), 0);
    CHECK(memory != MAP_FAILED) << "cannot map " << versions;
    versions_ = static_cast<std::atomic<int64_t>*>(memory);
    while (clients_.size() < clients) clients_.push_back(Client::Connect(options).value());
  }

  void Request() {
    const double share = static_cast<double>(random_.Below(1 << 30)) / (1 << 30);
    const size_t number = static_cast<size_t>(std::pow(static_cast<double>(keys_ + 1), share)) - 1;
    Item key;
    key.Set("id", AttributeValue::String(std::to_string(number)));
    is_writer_ ? Write(key, number) : Read(key, number);
  }

  // All figures but `write_ms` are totals.
  void Report() {
    CacheStatistics sum;
    for (const auto& client : clients_) {
      const CacheStatistics one = client->cache_statistics();
      sum.hits += one.hits;
      sum.misses += one.misses;
      sum.on_probation += one.on_probation;
    }
    MutexLock lock(mutex_);
    std::cout << absl::StrFormat(
                     R"({"hits":%d,"misses":%d,"probation":%d,"perfect":%d,"stale":%d,"failed":%d,)"
                     R"("write_ms":[%s]})",
                     sum.hits, sum.misses, sum.on_probation, perfect_hits_, stale_.load(),
                     failed_.load(), absl::StrJoin(std::exchange(write_ms_, {}), ","))
              << '\n'
              << std::flush;
  }

 private:
  void Read(const Item& key, size_t number) {
    const size_t reader = next_reader_++ % clients_.size();
    const int64_t least = versions_[number];
    if (std::exchange(seen_[reader * keys_ + number], least) == least) ++perfect_hits_;
    clients_[reader]->GetAsync(kFleetTable, key, {}, [this, least](const auto& read) {
      if (!read.ok()) ++failed_;
      if (read.ok() && CounterOf(read->item) < least) ++stale_;
    });
  }

  void Write(const Item& key, size_t number) {
    WriteOptions options{.return_values = ReturnValues::kAllNew};
    options.values.Set(":one", AttributeValue::Number(model::Decimal::Parse("1").value()));
    auto done = [this, number, began = NowSeconds()](const absl::StatusOr<WriteResult>& written) {
      MutexLock lock(mutex_);
      write_ms_.push_back((NowSeconds() - began) * 1000);
      if (!written.ok()) ++failed_;
      if (written.ok())
        versions_[number] = std::max(versions_[number].load(), CounterOf(written->item));
    };
    clients_.front()->UpdateAsync(kFleetTable, key, "ADD n :one", options, done);
  }

  const size_t keys_;
  const bool is_writer_;
  std::atomic<int64_t>* versions_ = nullptr;
  std::vector<int64_t> seen_;  // what a perfect cache of each client would hold
  Random random_{SystemEntropy()};
  size_t next_reader_ = 0;
  uint64_t perfect_hits_ = 0;
  std::atomic<uint64_t> stale_ = 0;
  std::atomic<uint64_t> failed_ = 0;
  Mutex mutex_;
  std::vector<double> write_ms_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::unique_ptr<Client>> clients_;
};

void RunUntilInputEnds(Fleet& fleet) {
  double rate = 0;
  double owed = 0;
  double last = NowSeconds();
  double reported = 0;
  std::string line;
  while (true) {
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN};
    if (char letter = 0; poll(&input, 1, rate == 0 ? 100 : 5) > 0) {
      if (read(STDIN_FILENO, &letter, 1) != 1) return;
      line += letter;
      if (letter == '\n') CHECK(absl::SimpleAtod(std::exchange(line, ""), &rate));
    }
    const double now = NowSeconds();
    // A process that was paused does not catch up.
    owed += rate * std::min(now - std::exchange(last, now), 0.1);
    while (owed >= 1) {
      owed -= 1;
      fleet.Request();
    }
    if (now - reported < 1) continue;
    reported = now;
    fleet.Report();
  }
}

}  // namespace
}  // namespace ringleader::bench

int main(int argc, char** argv) {
  size_t clients = 0;
  size_t keys = 0;
  if (argc != 6 || !absl::SimpleAtoi(argv[3], &clients) || !absl::SimpleAtoi(argv[4], &keys) ||
      clients * keys == 0) {
    std::cerr << "usage: fleet-client COORDINATORS VERSIONS CLIENTS KEYS direct|relayed|writer\n";
    return 2;
  }
  const std::string mode = argv[5];
  ringleader::ClientOptions options{.coordinators = absl::StrSplit(argv[1], ',')};
  if (mode == "relayed") options.route = ringleader::RoutePolicy::kCoordinators;
  if (mode != "writer") options.cache.bytes_max = 4 << 20;
  ringleader::bench::Fleet fleet(options, argv[2], clients, keys);
  ringleader::bench::RunUntilInputEnds(fleet);
  fleet.Report();
  std::exit(0);
}
