// A store on a simulated disk with real threads behind it, and writes whose outcome is known.
#ifndef RINGLEADER_TESTS_UNIT_NODE_STORAGE_STORE_FIXTURE_H_
#define RINGLEADER_TESTS_UNIT_NODE_STORAGE_STORE_FIXTURE_H_

#include <gtest/gtest.h>

#include <future>
#include <map>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "node/storage/store.h"
#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader {

class StoreTest : public testing::Test {
 protected:
  using Index = replication::Index;

  StoreTest()
      : disk_(7),
        compactions_(SystemThreads().Start("compact")),
        flushes_(SystemThreads().Start("flush")) {
    CHECK_OK(disk_.CreateDirectory("/store"));
    CHECK_OK(disk_.SyncDirectory("/"));
  }

  static std::string Key(int number) { return absl::StrCat("\x10", "key-", number); }

  absl::StatusOr<std::unique_ptr<Store>> TryOpen(absl::string_view directory = "/store") {
    StoreState initial;
    initial.applied.last = {1, 1};
    initial.previous = 1;
    initial.range = model::TokenRange();
    return Store::Open({.file_system = disk_,
                        .clock = SystemClock(),
                        .compactions = *compactions_,
                        .flushes = *flushes_,
                        .write_buffer_bytes = 64 << 10},
                       directory, initial);
  }
  std::unique_ptr<Store> Open(absl::string_view directory = "/store") {
    auto store = TryOpen(directory);
    CHECK_OK(store);
    return *std::move(store);
  }
  void CutPowerAndReopen(std::unique_ptr<Store>& store) {
    disk_.CrashNow();
    store = nullptr;
    disk_.Restart();
    store = Open();
  }

  // A flush is two tasks: the first passes the buffer to LevelDB, which posts the second.
  void AwaitFlushes() {
    for (int task = 0; task < 2; ++task) {
      std::promise<void> done;
      flushes_->Post([&done] { done.set_value(); });
      done.get_future().wait();
    }
  }

  // Entry `index` writes its number under one of a few keys: state at an index is known.
  static absl::Status Write(Store& store, Index index, size_t padding = 200) {
    StoreState next = store.state();
    next.previous = next.applied.last.index;
    next.applied.last.index = index;
    leveldb::WriteBatch batch;
    batch.Put(Key(static_cast<int>(index % 17)),
              absl::StrCat(index, ":", std::string(padding, 'x')));
    return store.Apply(batch, next);
  }

  // That the store is exactly what entries 2 .. its applied index make of it.
  static void ExpectPrefix(Store& store) {
    const Index applied = store.state().applied.last.index;
    std::map<std::string, Index> expected;
    for (Index index = 2; index <= applied; ++index) {
      expected[Key(static_cast<int>(index % 17))] = index;
    }
    for (int number = 0; number < 17; ++number) {
      const auto value = store.Get(Key(number));
      const auto wanted = expected.find(Key(number));
      if (wanted == expected.end()) {
        EXPECT_TRUE(absl::IsNotFound(value.status())) << value.status();
      } else {
        ASSERT_TRUE(value.ok()) << value.status();
        EXPECT_EQ(value->substr(0, value->find(':')), absl::StrCat(wanted->second));
      }
    }
  }

  SimulatedFileSystem disk_;
  std::unique_ptr<Executor> compactions_;
  std::unique_ptr<Executor> flushes_;
};

}  // namespace ringleader

#endif  // RINGLEADER_TESTS_UNIT_NODE_STORAGE_STORE_FIXTURE_H_
