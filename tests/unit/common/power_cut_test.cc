// Protects the files that users and servers rely on later: after a power cut or a full disk at any
// step, each is intact, with its old or its new content.
#include <gtest/gtest.h>

#include <functional>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/crypto/key_list.h"
#include "common/env/file_replacement.h"
#include "ctl/transfer/export_file.h"
#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader {
namespace {

constexpr absl::string_view kPath = "/folder/file.gz";
constexpr absl::string_view kOld = "the old content\n";
constexpr uint64_t kSeedsPerStep = 20;

using Writer = std::function<absl::Status(FileSystem&)>;

void WriteOld(FileSystem& disk) {
  ASSERT_TRUE(CreateDirectories(disk, ParentPath(kPath)).ok());
  ASSERT_TRUE(ReplaceFile(disk, kPath, kOld).ok());
}

void ExpectIntactAfterEveryCut(const Writer& write) {
  SimulatedFileSystem undisturbed(1);
  WriteOld(undisturbed);
  const uint64_t before = undisturbed.operations();
  ASSERT_TRUE(write(undisturbed).ok());
  const uint64_t steps = undisturbed.operations() - before;
  const std::string fresh = undisturbed.Content(kPath);
  ASSERT_NE(fresh, kOld);
  for (uint64_t run = 0; run < (steps + 1) * kSeedsPerStep; ++run) {
    SimulatedFileSystem disk(run);
    WriteOld(disk);
    disk.CrashAfter(run / kSeedsPerStep);
    const bool has_succeeded = write(disk).ok();
    disk.CrashNoMore();
    disk.Restart();
    const std::string found = disk.Content(kPath);
    ASSERT_TRUE(found == fresh || (found == kOld && !has_succeeded)) << "run " << run;
    ASSERT_TRUE(write(disk).ok());
    ASSERT_EQ(disk.Files(), undisturbed.Files()) << "a temporary file stays after run " << run;
  }
}

void ExpectUnchangedWithoutRoom(const Writer& write) {
  for (const bool lacks_inodes : {false, true}) {
    SimulatedFileSystem disk(1);
    WriteOld(disk);
    const auto files = disk.Files();
    lacks_inodes ? disk.LimitInodes(0) : disk.SetCapacity(disk.UsedBytes() + 50);
    EXPECT_FALSE(write(disk).ok());
    EXPECT_EQ(disk.Content(kPath), kOld);
    EXPECT_EQ(disk.Files(), files);
  }
}

// This is how position files, bundles, Redis exports, certificates and keys are written.
TEST(PowerCutTest, AReplacedFileIsOldOrNew) {
  for (const Readers readers : {Readers::kGroup, Readers::kOwner, Readers::kAnyone}) {
    const Writer write = [readers](FileSystem& disk) {
      return ReplaceFile(disk, kPath, std::string(10'000, 'n'), readers);
    };
    ExpectIntactAfterEveryCut(write);
    ExpectUnchangedWithoutRoom(write);
  }
}

TEST(PowerCutTest, AnExportIsOldOrNew) {
  using enum ctl::ExportFormat;
  for (const ctl::ExportFormat format : {kJson, kDynamoDbJson, kDynamoDbExport, kCsv}) {
    const Writer write = [format](FileSystem& disk) {
      ctl::ExportFile file(disk, std::string(kPath), format, {{.name = "id"}});
      for (int page = 0; page < 3; ++page) {
        model::Item item;
        item.Set("id", model::AttributeValue::String(absl::StrCat(page, std::string(3000, 'x'))));
        RETURN_IF_ERROR(file.Write({item}));
      }
      return file.End();
    };
    ExpectIntactAfterEveryCut(write);
    ExpectUnchangedWithoutRoom(write);
  }
}

TEST(PowerCutTest, ACopiedKeyIsDurableOnceItCanEncrypt) {
  constexpr uint64_t kStepsMax = 10;
  const crypto::KeyList keys = crypto::KeyList::Generate();
  uint64_t times_used = 0;
  for (uint64_t run = 0; run < kStepsMax * kSeedsPerStep; ++run) {
    SimulatedFileSystem disk(run);
    // This is a copy as `cp` makes it, without a sync.
    const auto copy = disk.OpenForWrite("/access.keys", WriteMode::kCreate);
    ASSERT_TRUE((*copy)->Append(keys.ToText()).ok() && (*copy)->Close().ok());
    disk.CrashAfter(run / kSeedsPerStep);
    if (!crypto::KeyList::Read(disk, "/access.keys").ok()) continue;
    ++times_used;
    disk.CrashNoMore();
    disk.Restart();
    const auto kept = crypto::KeyList::Read(disk, "/access.keys");
    ASSERT_TRUE(kept.ok() && *kept == keys) << "run " << run;
  }
  EXPECT_GT(times_used, 0u);
}

}  // namespace
}  // namespace ringleader
