// Protects the memtable budget's division by token range, which halves the work of compactions in a
// cluster with few partitions.
#include <gtest/gtest.h>

#include "tests/unit/node/store_fixture.h"

namespace ringleader {
namespace {

TEST_F(StoreTest, AWideRangeGetsALargerMemtableAlsoWhenItIsReopened) {
  const StorePlace place{.file_system = disk_,
                         .clock = SystemClock(),
                         .compactions = *compactions_,
                         .flushes = *flushes_,
                         .write_buffer_bytes = 64 << 10,
                         .ring_write_buffer_bytes = 1 << 20,
                         .write_buffer_bytes_max = 512 << 10};
  constexpr size_t kItemBytes = 8 << 10;
  for (const auto& [partitions, kibibytes] : {std::pair{1U, 512U}, {4U, 256U}, {64U, 64U}}) {
    const std::string directory = absl::StrCat("/store/", partitions);
    StoreState created{.previous = 1, .range = model::TokenRange{0, UINT64_MAX / partitions}};
    created.applied.last = {1, 1};
    for (const StoreState& initial : {created, StoreState()}) {
      const auto opened = Store::Open(place, directory, initial);
      ASSERT_TRUE(opened.ok()) << opened.status();
      Store& store = **opened;
      uint64_t filled = 0;
      while (store.replay_bytes() >= filled) {
        filled = store.replay_bytes();
        ASSERT_TRUE(Write(store, store.state().applied.last.index + 1, kItemBytes).ok());
      }
      EXPECT_NEAR(filled, kibibytes << 10, 2 * kItemBytes) << partitions;
      ASSERT_TRUE(store.Flush().ok());
    }
  }
}

}  // namespace
}  // namespace ringleader
