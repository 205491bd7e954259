// Copies of a store for snapshots: what is in one, and what never is.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "node/storage/store.h"
#include "tests/unit/node/storage/store_fixture.h"

namespace ringleader {
namespace {

// Protects peers: a bad block of a captured table is found before it is sent, wherever it is and
// whatever the caches hold.
TEST_F(StoreTest, ADamagedCaptureIsFound) {
  auto store = Open();
  for (Index index = 2; index <= 40; ++index) ASSERT_TRUE(Write(*store, index, 2000).ok());
  const std::string copy = "/copy";
  CHECK_OK(disk_.CreateDirectory(copy));
  ASSERT_TRUE(store->Capture(copy).ok());
  const StorePlace place{.file_system = disk_,
                         .clock = SystemClock(),
                         .compactions = *compactions_,
                         .flushes = *flushes_};
  int checked = 0;
  for (const std::string& path : disk_.Files()) {
    if (!path.starts_with("copy/")) continue;
    EXPECT_TRUE(CheckStoreFile(place, path).ok()) << path;
    if (path.ends_with("CURRENT")) continue;  // opening reads all of it
    // Nobody reads the padding in a table's footer of 48 bytes. A damaged Bloom filter is only
    // ignored; it is the last 200 bytes before the table's index.
    const bool is_table = path.ends_with(".ldb");
    const uint64_t bytes = disk_.Content(path).size() - (is_table ? 48 : 0);
    int unnoticed = 0;
    for (uint64_t at = 0; at < bytes; at += 13, ++checked) {
      disk_.FlipBit(path, at * 8);
      unnoticed += absl::IsDataLoss(CheckStoreFile(place, path)) ? 0 : 1;
      disk_.FlipBit(path, at * 8);
    }
    EXPECT_LE(unnoticed, is_table ? 200 / 13 : 0) << path;
  }
  EXPECT_GT(checked, 100);
}

// Protects reads: damage that the scrub does not report changes no answer.
TEST_F(StoreTest, ADamagedBloomFilterHidesNoKey) {
  auto store = Open();
  for (Index index = 2; index <= 20; ++index) ASSERT_TRUE(Write(*store, index).ok());
  ASSERT_TRUE(store->Flush().ok());
  const std::string path = store->LiveFiles().front();
  const StorePlace place{.file_system = disk_,
                         .clock = SystemClock(),
                         .compactions = *compactions_,
                         .flushes = *flushes_};
  int unnoticed = 0;
  for (uint64_t bit = 0; bit < 8 * (disk_.Content(path).size() - 48); bit += 7) {
    store = nullptr;
    disk_.FlipBit(path, bit);
    if (CheckStoreFile(place, path).ok()) {
      ++unnoticed;
      store = Open();
      ASSERT_EQ(store->state().applied.last.index, 20U);
      ExpectPrefix(*store);
    }
    disk_.FlipBit(path, bit);
  }
  EXPECT_GT(unnoticed, 20);
}

// Protects splits: a child never starts from a copy that has lost its parent's newest writes.
TEST_F(StoreTest, ACopyThatEndsEarlyIsNotRebased) {
  auto store = Open();
  ASSERT_TRUE(Write(*store, 2).ok());
  ASSERT_TRUE(store->Flush().ok());
  ASSERT_TRUE(Write(*store, 3).ok());
  ASSERT_TRUE(store->Flush().ok());
  const std::string manifest = store->LiveFiles().back();
  disk_.FlipBit(manifest, 8 * disk_.Content(manifest).size() - 1);
  CHECK_OK(disk_.CreateDirectory("/copy"));
  ASSERT_TRUE(store->Capture("/copy").ok());
  StoreState next = store->state();
  next.previous = next.applied.last.index++;
  leveldb::WriteBatch batch;
  const auto copy = TryOpen("/copy");
  EXPECT_TRUE(absl::IsDataLoss(copy.ok() ? (*copy)->Rebase(batch, next) : copy.status()));
}

// Protects snapshots: a capture is the state at its index, independent of what is written later.
TEST_F(StoreTest, CaptureIsTheStateAtItsIndex) {
  auto store = Open();
  Index index = 1;
  for (int round = 0; round < 5; ++round) {
    while (index < 200u * static_cast<Index>(round + 1)) {
      ASSERT_TRUE(Write(*store, ++index, 1500).ok());
    }
    const std::string copy = absl::StrCat("/copy-", round);
    ASSERT_TRUE(disk_.CreateDirectory(copy).ok());
    ASSERT_TRUE(disk_.SyncDirectory("/").ok());
    const Index captured = index;
    ASSERT_TRUE(store->Capture(copy).ok());
    for (int more = 0; more < 100; ++more) ASSERT_TRUE(Write(*store, ++index, 1500).ok());
    auto other = Open(copy);
    EXPECT_EQ(other->state().applied.last.index, captured);
    EXPECT_EQ(other->state().range, model::TokenRange());
    ExpectPrefix(*other);
  }
  disk_.CrashNow();
  store = nullptr;
  disk_.Restart();
  auto other = Open("/copy-4");
  ExpectPrefix(*other);
}

// Protects readers: a copy whose directory was removed on the way says nothing against the state,
// and least of all that its keys are absent.
TEST_F(StoreTest, ACaptureThatNobodyWantsAnyMoreHarmsNothing) {
  auto store = Open();
  for (Index index = 2; index <= 20; ++index) ASSERT_TRUE(Write(*store, index).ok());
  EXPECT_FALSE(store->Capture("/gone").ok());
  ExpectPrefix(*store);
  EXPECT_TRUE(Write(*store, 21).ok());
}

// A replica that has applied nothing yet sent copies without any state, which nobody could open.
TEST_F(StoreTest, AStateThatWasJustMadeIsCaptured) {
  auto store = Open();
  ASSERT_TRUE(disk_.CreateDirectory("/copy").ok());
  ASSERT_TRUE(store->Capture("/copy").ok());
  const StorePlace place{.file_system = disk_,
                         .clock = SystemClock(),
                         .compactions = *compactions_,
                         .flushes = *flushes_};
  auto opened = Store::Open(place, "/copy", {});  // as a receiver: it brings no state of its own
  CHECK_OK(opened);
  const std::unique_ptr<Store> other = *std::move(opened);
  EXPECT_EQ(other->state().applied.last.index, store->state().applied.last.index);
  EXPECT_EQ(other->state().range, model::TokenRange());
}

// Protects a good replica from its own snapshots: half a table that a compaction is writing was
// captured, and passed for damage when it was checked before it was sent.
TEST_F(StoreTest, WhatACompactionIsWritingIsNotCaptured) {
  auto store = Open();
  const StorePlace place{.file_system = disk_,
                         .clock = SystemClock(),
                         .compactions = *compactions_,
                         .flushes = *flushes_};
  Index index = 1;
  const std::string copy = "/copy";
  for (int round = 0; round < 1000; ++round) {
    // A compaction goes on while nothing more is written.
    if (round % 5 == 0) {
      for (int i = 0; i < 30; ++i) ASSERT_TRUE(Write(*store, ++index, 3000).ok());
    }
    CHECK_OK(disk_.CreateDirectory(copy));
    ASSERT_TRUE(store->Capture(copy).ok());
    const auto names = disk_.List(copy);
    for (const std::string& name : *names) {
      const absl::Status status = CheckStoreFile(place, JoinPath(copy, name));
      ASSERT_TRUE(status.ok()) << status;
    }
    CHECK_OK(RemoveRecursively(disk_, copy));
  }
}

}  // namespace
}  // namespace ringleader
