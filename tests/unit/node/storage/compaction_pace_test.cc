// A limited disk slows writers evenly, and only those that it cannot sustain.
#include "node/storage/compaction_pace.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

namespace ringleader {
namespace {

// A model of LevelDB's levels under random overwrites of 1 GiB, on a disk of 60 MB/s.
class LevelsOnADisk {
 public:
  // Returns the bytes that were written in each half second, from the second minute on.
  std::vector<double> Offer(double bytes_per_second) {
    std::vector<double> taken;
    for (int period = 0; period < 1200; ++period) {
      double input = bytes_per_second / 2 * (1 - pace_.debt());
      if (files_ >= kLevelZeroFilesStop) input = std::min(input, kMemtable - filling_);
      filling_ += input;
      totals_.input_bytes += static_cast<uint64_t>(input);
      const bool is_busy = Work(std::max(30e6 - input, 0.0));
      pace_.Measure(totals_, is_busy, CompactionPace::kPeriod);
      is_busy ? pace_.Adjust(Backlog()) : pace_.ClearDebt();
      if (period >= 120) taken.push_back(input);
    }
    return taken;
  }

 private:
  static constexpr double kMemtable = 64 << 20;
  static constexpr size_t kDeepest = 3;
  // A compaction below level 0 takes the next of these key ranges.
  static constexpr size_t kRanges = 64;

  double BytesOf(size_t level) const {
    return std::accumulate(bytes_[level].begin(), bytes_[level].end(), 0.0);
  }

  CompactionPace::Backlog Backlog() const {
    CompactionPace::Backlog backlog{{}, static_cast<uint64_t>(filling_), 64 << 20};
    backlog.levels.files[0] = files_;
    backlog.levels.bytes[0] = files_ * backlog.flush_bytes;
    for (const size_t level : {1, 2}) backlog.levels.bytes[level] = std::llround(BytesOf(level));
    backlog.levels.bytes[kDeepest] = 1 << 30;
    return backlog;
  }

  // Returns false if it has run out of work.
  bool Work(double budget) {
    if (filling_ >= kMemtable && files_ < kLevelZeroFilesStop) {
      filling_ -= kMemtable;
      ++files_;
      left_ += kMemtable;
    }
    while (left_ < budget) {
      budget -= left_;
      totals_.table_bytes += static_cast<uint64_t>(std::exchange(left_, 0));
      if (finish_) std::exchange(finish_, nullptr)();
      if (!BeginCompaction()) return false;
    }
    left_ -= budget;
    totals_.table_bytes += static_cast<uint64_t>(budget);
    return true;
  }

  bool BeginCompaction() {
    const std::array scores = {files_ / 4.0, BytesOf(1) / (10 << 20), BytesOf(2) / (100 << 20)};
    const size_t level = std::ranges::max_element(scores) - scores.begin();
    if (scores[level] < 1) return false;
    if (level == 0) {
      left_ = files_ * kMemtable + BytesOf(1);
      finish_ = [this, files = files_] {
        for (double& bytes : bytes_[1]) bytes += files * kMemtable / kRanges;
        files_ -= files;
      };
      return true;
    }
    const size_t range = next_[level]++ % kRanges;
    const double below =
        level + 1 == kDeepest ? double{1 << 30} / kRanges : bytes_[level + 1][range];
    left_ = bytes_[level][range] == 0 ? 0 : bytes_[level][range] + below;
    finish_ = [=, this] { bytes_[level + 1][range] += std::exchange(bytes_[level][range], 0); };
    return true;
  }

  CompactionPace pace_;
  CompactionPace::Totals totals_;
  int files_ = 0;
  double filling_ = 0;
  std::array<std::array<double, kRanges>, kDeepest + 1> bytes_ = {};
  std::array<size_t, kDeepest> next_ = {};
  double left_ = 0;  // of the work under way
  std::function<void()> finish_;
};

double MeanOf(const std::vector<double>& values) {
  return std::accumulate(values.begin(), values.end(), 0.0) / static_cast<double>(values.size());
}

TEST(CompactionPaceTest, ASaturatedDiskSlowsItsWriterEvenlyAndLeavesALighterOneAlone) {
  const std::vector<double> saturated = LevelsOnADisk().Offer(50e6);
  EXPECT_GT(2 * MeanOf(saturated), 7e6);
  EXPECT_GT(std::ranges::min(saturated), 0.5 * MeanOf(saturated));
  const double lighter = 0.7 * 2 * MeanOf(saturated);
  EXPECT_DOUBLE_EQ(std::ranges::min(LevelsOnADisk().Offer(lighter)), lighter / 2);
}

TEST(CompactionPaceTest, CompactionsAreDiskBoundOnlyIfTheyMostlyWait) {
  CompactionPace pace;
  CompactionPace::Totals totals;
  for (const int waited_ms : {100, 400, 100}) {
    for (int period = 0; period < 60; ++period) {
      totals.disk_wait += std::chrono::milliseconds(waited_ms);
      pace.Measure(totals, /*is_busy=*/true, CompactionPace::kPeriod);
    }
    EXPECT_EQ(pace.is_disk_bound(), waited_ms == 400);
  }
}

}  // namespace
}  // namespace ringleader
