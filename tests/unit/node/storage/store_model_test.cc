// Random operations on a store agree with a sorted map, through flushes, compactions, snapshots and
// crashes. The background work runs in virtual time, so a seed repeats its run.
#include <gtest/gtest.h>

#include <map>
#include <thread>
#include <vector>

#include "common/env/random.h"
#include "node/storage/key_numbers.h"
#include "tests/simulation/env/blocking_waits.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

using ModelItems = std::map<std::string, std::string>;
constexpr uint64_t kModelKeys = 200;

std::string ModelKey(uint64_t number) {
  std::string key = NumberedKey(0x10, 1);
  AppendKeyNumber(number, key);
  return key + "\x04k";
}

ModelItems ItemsIn(leveldb::Iterator& iterator) {
  ModelItems items;
  for (iterator.Seek("\x10"); iterator.Valid(); iterator.Next())
    items[iterator.key().ToString()] = iterator.value().ToString();
  EXPECT_TRUE(iterator.status().ok());
  return items;
}

class StoreModelTest : public testing::TestWithParam<uint64_t> {
 protected:
  // An open iterator, with the items that its range had when it was made.
  struct Reader {
    std::unique_ptr<leveldb::Iterator> iterator;
    std::string start;
    ModelItems items;
    std::optional<std::string> key;  // where it should be
  };

  StoreModelTest() {
    CHECK_OK(disk_.CreateDirectory("/store"));
    CHECK_OK(disk_.SyncDirectory("/"));
    store_ = Open("/store");
  }

  std::unique_ptr<Store> Open(const std::string& directory) {
    // With 0, every step is remembered as an empty range.
    return Store::Open({.file_system = disk_,
                        .clock = clock_,
                        .compactions = *compactions_,
                        .flushes = *flushes_,
                        .write_buffer_bytes = 32 << 10,
                        .reclaims = reclaims_.get(),
                        .slow_step_us = GetParam() % 4 == 0 ? 4 : 0,
                        .recent_items_bytes = 8 << 10},
                       directory,
                       {.applied = {.last = {1, 1}}, .previous = 1, .range = model::TokenRange()})
        .value();
  }

  // Writes neighbouring keys, so that runs of deleted ones arise.
  absl::Status Write() {
    ModelItems items = history_.rbegin()->second;
    leveldb::WriteBatch batch;
    const double deletes = random_.Chance(0.6) ? 0.95 : 0.2;
    const uint64_t first = random_.Below(kModelKeys);
    const uint64_t count = 1 + random_.Below(random_.Chance(0.2) ? 40 : 3);
    for (uint64_t number = first; number < first + count; ++number) {
      const std::string key = ModelKey(number % kModelKeys);
      if (random_.Chance(deletes)) {
        batch.Delete(key);
        items.erase(key);
      } else {
        const std::string padding(random_.Below(random_.Chance(0.003) ? 200'000 : 300), 'x');
        batch.Put(key, items[key] = absl::StrCat(random_.Next(), padding));
      }
    }
    StoreState next = store_->state();
    next.previous = next.applied.last.index++;
    history_[next.applied.last.index] = std::move(items);
    return store_->Apply(batch, next);
  }

  void Get() {
    const std::string key = ModelKey(random_.Below(kModelKeys));
    const ModelItems& items = history_.rbegin()->second;
    const absl::StatusOr<std::string> value = store_->Get(key);
    ASSERT_EQ(absl::IsNotFound(value.status()), !items.contains(key));
    if (items.contains(key)) {
      ASSERT_EQ(value.value(), items.at(key));
    }
  }

  // A boundary is a key, directly follows one, or lies between two.
  std::string SomeBoundary() {
    const std::string key = ModelKey(random_.Below(kModelKeys + 1));
    const uint64_t kind = random_.Below(3);
    return kind == 0 ? key : kind == 1 ? key + '\0' : key.substr(0, model::kKeyPrefixBytes);
  }

  void OpenReader() {
    model::KeyRange keys{SomeBoundary(), SomeBoundary()};
    if (keys.empty()) keys = {"\x10", kAfterAllKeys};
    const ModelItems& items = history_.rbegin()->second;
    if (readers_.size() == 3) readers_.erase(readers_.begin() + random_.Between(0, 2));
    readers_.push_back({store_->NewIterator(random_.Chance(0.5), keys), keys.start,
                        ModelItems(items.lower_bound(keys.start), items.lower_bound(keys.limit))});
    Read(readers_.back());
  }

  void Read(Reader& reader) {
    const ModelItems& items = reader.items;
    leveldb::Iterator& iterator = *reader.iterator;
    const auto before = [&](ModelItems::const_iterator place) {
      return place == items.begin() ? items.end() : std::prev(place);
    };
    bool is_forward = random_.Chance(0.5);
    for (int step = 0; step < 12; ++step) {
      if (random_.Chance(0.15)) is_forward = !is_forward;
      auto expected = items.end();
      if (reader.key.has_value() && random_.Chance(0.9)) {
        is_forward ? iterator.Next() : iterator.Prev();
        expected = is_forward ? items.upper_bound(*reader.key) : before(items.find(*reader.key));
      } else if (is_forward) {
        const std::string target = std::max(reader.start, SomeBoundary());
        iterator.Seek(target);
        expected = items.lower_bound(target);
      } else {
        iterator.SeekToLast();
        expected = before(items.end());
      }
      ASSERT_EQ(iterator.Valid(), expected != items.end()) << iterator.status().ToString();
      reader.key = iterator.Valid() ? std::optional(expected->first) : std::nullopt;
      if (!iterator.Valid()) continue;
      ASSERT_EQ(iterator.key().ToString(), expected->first);
      ASSERT_EQ(iterator.value().ToString(), expected->second);
    }
  }

  void ExpectStateAtItsIndex(Store& store) {
    ASSERT_TRUE(ItemsIn(*store.NewIterator(false)) ==
                history_.at(store.state().applied.last.index));
  }

  void Snapshot() {
    CHECK_OK(disk_.CreateDirectory("/copy"));
    absl::StatusOr<replication::AppliedState> state = store_->state().applied;
    if (random_.Chance(0.3)) {
      CHECK_OK(store_->Capture("/copy"));
    } else {
      state = store_->TryCapture("/copy", store_->durable());
    }
    if (!absl::IsAborted(state.status())) {
      const std::unique_ptr<Store> copy = Open("/copy");
      EXPECT_EQ(copy->state().applied, state.value());
      ExpectStateAtItsIndex(*copy);
      ++snapshots_;
    }
    CHECK_OK(RemoveRecursively(disk_, "/copy"));
    CHECK_OK(disk_.SyncDirectory("/"));
  }

  void Crash() {
    readers_.clear();
    disk_.CrashAfter(random_.Below(30));
    while (!disk_.crashed() && Write().ok()) simulation_.Step();
    const replication::Index durable = store_->durable();
    store_ = nullptr;
    disk_.Restart();
    store_ = Open("/store");
    ASSERT_GE(store_->state().applied.last.index, durable);
    ExpectStateAtItsIndex(*store_);
    history_.erase(history_.upper_bound(store_->state().applied.last.index), history_.end());
    ++crashes_;
  }

  void Operate() {
    const uint64_t kind = random_.Below(1000);
    if (kind < 300) {
      CHECK_OK(Write());
    } else if (kind < 450) {
      Get();
    } else if (kind < 750 || readers_.empty()) {
      OpenReader();
    } else if (kind < 880) {
      Read(readers_[random_.Below(readers_.size())]);
    } else if (kind < 950) {
      simulation_.Step();
    } else if (kind < 975) {
      store_->StartFlush();
    } else if (kind < 985) {
      store_->reclaimer()->Request({ModelKey(random_.Below(kModelKeys)), ModelKey(kModelKeys)});
      store_->Reclaim();
    } else {
      kind < 995 ? Snapshot() : Crash();
    }
    history_.erase(history_.begin(), history_.lower_bound(store_->durable()));
  }

  Random random_{GetParam()};
  simulation::Simulation simulation_{GetParam()};
  simulation::BlockingWaits waits_{simulation_};
  simulation::SimulatedClock clock_{simulation_, 1};
  simulation::SimulatedThreads threads_{simulation_, std::chrono::microseconds(50)};
  SimulatedFileSystem disk_{GetParam()};
  std::unique_ptr<Executor> compactions_ = threads_.Start("compact");
  std::unique_ptr<Executor> flushes_ = threads_.Start("flush");
  std::unique_ptr<Executor> reclaims_ = threads_.Start("reclaim");
  std::unique_ptr<Store> store_;
  std::vector<Reader> readers_;
  std::map<replication::Index, ModelItems> history_{{1, {}}};  // from the durable index on
  int snapshots_ = 0;
  int crashes_ = 0;
};

TEST_P(StoreModelTest, RandomOperationsAgreeWithAMap) {
  for (int step = 0; step < 4000; ++step) {
    Operate();
    ASSERT_FALSE(HasFailure()) << "step " << step;
  }
  EXPECT_GT(snapshots_, 5);
  EXPECT_GT(crashes_, 5);
}

INSTANTIATE_TEST_SUITE_P(Seeds, StoreModelTest, testing::Range<uint64_t>(1, 9));

// Each batch moves a run of items on, and takes several of LevelDB's batches to flush.
TEST_F(StoreTest, OtherThreadsReadWholeBatchesBesideFlushesAndCompactions) {
  constexpr uint64_t kRun = 100;
  const std::unique_ptr<Store> store = Open();
  Database& database = store->database();
  const auto write = [&](uint64_t round) {
    leveldb::WriteBatch batch;
    for (uint64_t i = 0; i < 3 * kRun; ++i) {
      i / kRun == round % 3 ? batch.Put(ModelKey(i), absl::StrCat(round, std::string(4000, ' ')))
                            : batch.Delete(ModelKey(i));
    }
    ASSERT_TRUE(database.Write(batch).ok());
  };
  write(0);
  const std::jthread compactor([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) database.Compact(ModelKey(0), ModelKey(kRun));
  });
  const std::jthread reader([&](const std::stop_token& stop) {
    for (int newest = 0; !stop.stop_requested();) {
      const ModelItems items = ItemsIn(*database.NewIterator(false));
      ASSERT_EQ(items.size(), kRun);
      for (const auto& [key, value] : items) ASSERT_EQ(value, items.begin()->second);
      ASSERT_GE(std::stoi(items.begin()->second), newest);
      newest = std::stoi(items.begin()->second);
    }
  });
  for (uint64_t round = 1; round < 100; ++round) write(round);
  EXPECT_TRUE(database.Flush().ok());
}

}  // namespace
}  // namespace ringleader
