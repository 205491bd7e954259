// Protects the benchmarks from figures that are better than the store was.
#include "tests/bench/programs/load.h"

#include <gtest/gtest.h>

#include <set>
#include <thread>

namespace ringleader::bench {
namespace {

constexpr size_t kRequestsDue = 20;

// Answers nothing until the time of the load is over.
class StalledTarget : public Target {
 public:
  void Start(const Operation& /*operation*/, Done done) override {
    waiting_.push_back(std::move(done));
    if (waiting_.size() < kRequestsDue) return;
    answering_ = std::jthread([this] {
      BlockFor(std::chrono::milliseconds(300));
      for (Done& waiting : waiting_) waiting(absl::OkStatus());
    });
  }

 private:
  std::vector<Done> waiting_;
  std::jthread answering_;
};

TEST(LoadTest, AFixedRateCountsTheRequestsThatAreOpenAtItsEnd) {
  std::vector<std::unique_ptr<Target>> clients;
  clients.push_back(std::make_unique<StalledTarget>());
  const LoadReport report = RunLoad(
      clients, {.rate = kRequestsDue, .warm_up = Duration(0), .duration = std::chrono::seconds(1)});
  const LatencyHistogram& puts = report.kinds[static_cast<size_t>(OperationKind::kPut)].latency;
  EXPECT_EQ(puts.count(), kRequestsDue);
  EXPECT_GT(puts.max(), std::chrono::seconds(1));
}

TEST(WorkloadTest, ANewKeyIsReadOnlyAfterItsInsertIsAcknowledged) {
  Workload workload({.mix = {0.5, 0.5}, .keys = 10, .zipf = 0.99, .inserts = true, .latest = true},
                    1);
  std::set<std::string> new_keys;
  const auto count_reads_of_new_keys = [&](bool acknowledges) {
    size_t reads = 0;
    for (int i = 0; i < 100; ++i) {
      const Operation operation = workload.Next();
      if (operation.inserted.has_value()) {
        new_keys.emplace(operation.key);
        if (acknowledges) workload.Acknowledge(*operation.inserted);
      } else {
        reads += new_keys.count(std::string(operation.key));
      }
    }
    return reads;
  };
  EXPECT_GT(count_reads_of_new_keys(true), 0);
  new_keys.clear();
  EXPECT_EQ(count_reads_of_new_keys(false), 0);
}

}  // namespace
}  // namespace ringleader::bench
