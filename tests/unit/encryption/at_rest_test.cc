// Encryption at rest on a simulated disk: secrecy, crashes, damage, wrong keys and formats.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/crypto/secure_random.h"
#include "common/encryption/open_directory.h"
#include "replication/log/log.h"
#include "replication/log/log_cipher.h"
#include "tests/simulation/env/simulated_file_system.h"

namespace ringleader {
namespace {

using replication::Entry;
using replication::EntryKind;
using replication::Log;
using ::testing::HasSubstr;

constexpr absl::string_view kPlanted = "a planted secret";
constexpr absl::string_view kTablePath = "/data/groups/1.1/000005.ldb";
constexpr uint64_t kEntries = 6;

crypto::KeyList KeysOf(absl::string_view digits) {
  std::string text;
  for (const char digit : digits)
    absl::StrAppend(&text, digit - '0', " ", std::string(64, digit), "\n");
  return *crypto::KeyList::Parse(text);
}

absl::StatusOr<std::unique_ptr<EncryptedFileSystem>> OpenWith(FileSystem& disk,
                                                              const crypto::KeyList& keys) {
  SetLogLevel(LogLevel::kError);
  return OpenEncryptedDirectory(disk, DataDirectory::OfNode("/data"), keys,
                                crypto::SecureRandomBytes);
}

absl::StatusOr<std::unique_ptr<Log>> OpenLog(FileSystem& files) {
  return Log::Open(files, "/data/log",
                   {.cluster = 1, .node = 1, .segment_bytes = 64 << 10, .reserve_bytes = 16 << 10});
}

std::string PayloadAt(uint64_t index) {
  return absl::StrCat(kPlanted, std::string(index * 3000, 'x'));
}

void Fill(FileSystem& files) {
  CHECK_OK(CreateDirectories(files, ParentPath(kTablePath)));
  CHECK_OK(ReplaceFile(files, "/data/identity", "node 1"));
  CHECK_OK(ReplaceFile(files, kTablePath, PayloadAt(100)));
  const auto log = OpenLog(files);
  CHECK_OK(log);
  CHECK_OK((*log)->Write({{.group = 1, .create = {{.replica = 1}}}}));
  for (uint64_t index = 1; index <= kEntries; ++index) {
    const Entry entry = {1, index, EntryKind::kCommand,
                         std::make_shared<std::string>(PayloadAt(index))};
    CHECK_OK((*log)->Write({{.group = 1, .entries = {entry}}}));
  }
}

// Starts as a process does, and returns an error unless everything that Fill wrote is there.
absl::Status StartAndRead(FileSystem& disk, const crypto::KeyList& keys) {
  ASSIGN_OR_RETURN(const auto files, OpenWith(disk, keys));
  ASSIGN_OR_RETURN(const auto log, OpenLog(*files));
  ASSIGN_OR_RETURN(const std::string table, ReadFile(*files, kTablePath, 1 << 20));
  ASSIGN_OR_RETURN(const std::vector<Entry> entries, log->Read(1, 1, kEntries, 1 << 20));
  bool is_intact = table == PayloadAt(100) && entries.size() == kEntries;
  for (const Entry& entry : entries)
    is_intact = is_intact && *entry.payload == PayloadAt(entry.index);
  return is_intact ? absl::OkStatus() : absl::InternalError("the data differs");
}

int FilesWithPlanted(const SimulatedFileSystem& disk) {
  int count = 0;
  for (const std::string& path : disk.Files())
    count += absl::StrContains(disk.Content(path), kPlanted) ? 1 : 0;
  return count;
}

TEST(AtRestTest, APowerCutAtAnyStepOfTheConversionLosesNothingAndLeavesNoPlainText) {
  for (uint64_t steps = 0;; ++steps) {
    SimulatedFileSystem disk(steps);
    Fill(disk);
    ASSERT_GE(FilesWithPlanted(disk), 3);
    disk.CrashAfter(steps);
    StartAndRead(disk, KeysOf("1")).IgnoreError();
    const bool was_cut = disk.crashed();
    disk.CrashNoMore();
    disk.Restart();
    ASSERT_EQ(StartAndRead(disk, KeysOf("1")), absl::OkStatus()) << steps;
    disk.Restart();
    ASSERT_EQ(FilesWithPlanted(disk), 0) << steps;
    if (!was_cut) break;
  }
}

TEST(AtRestTest, AnUnreadableFileIsKeptAndConvertedAtALaterStart) {
  SimulatedFileSystem disk(1);
  Fill(disk);
  disk.InjectError(SimulatedFileSystem::Operation::kRead, ".ldb", 2, 1, absl::DataLossError("EIO"));
  EXPECT_TRUE(absl::IsDataLoss((*OpenWith(disk, KeysOf("1")))->OpenForRead(kTablePath).status()));
  EXPECT_EQ(StartAndRead(disk, KeysOf("1")), absl::OkStatus());
  EXPECT_EQ(FilesWithPlanted(disk), 0);
}

TEST(AtRestTest, APowerCutDuringRotationAndTheLossOfEitherCopyLoseNoKey) {
  for (uint64_t steps = 0; steps < 60; ++steps) {
    SimulatedFileSystem disk(steps);
    Fill(**OpenWith(disk, KeysOf("1")));
    disk.CrashAfter(steps / 2);
    OpenWith(disk, KeysOf("12")).IgnoreError();
    disk.CrashNoMore();
    disk.Restart();
    disk.FlipBit(steps % 2 == 0 ? "/data/keyring" : "/data/keyring.copy", 300);
    ASSERT_EQ(StartAndRead(disk, KeysOf("12")), absl::OkStatus()) << steps;
    ASSERT_EQ(StartAndRead(disk, KeysOf("2")), absl::OkStatus()) << steps;
    EXPECT_EQ(disk.Content("/data/keyring"), disk.Content("/data/keyring.copy"));
    EXPECT_TRUE(absl::IsFailedPrecondition(StartAndRead(disk, KeysOf("1"))));
  }
}

TEST(AtRestTest, AKeyThatOnlyOneCopyHoldsEncryptsNothing) {
  SimulatedFileSystem disk(1);
  Fill(**OpenWith(disk, KeysOf("1")));
  disk.InjectError(SimulatedFileSystem::Operation::kWrite, "keyring.copy", 0, 100,
                   absl::ResourceExhaustedError("full"));
  for (int start = 0; start < 2; ++start) {
    const auto files = OpenWith(disk, KeysOf("12"));
    EXPECT_EQ((*files)->keyring().current_key(), 1u);
    EXPECT_EQ((*files)->keyring().master_key_number(), 1u);
  }
}

TEST(AtRestTest, AWrongOrMissingKeyIsNeverTakenForDamage) {
  SimulatedFileSystem disk(1);
  Fill(**OpenWith(disk, KeysOf("1")));
  const auto expect_refused = [](const absl::Status& status, const char* cause) {
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr(cause));
  };
  expect_refused(StartAndRead(disk, crypto::KeyList::Generate()), "the wrong key");
  expect_refused(StartAndRead(disk, KeysOf("2")), "needs master key 1");
  expect_refused(CheckPlainDirectory(disk, DataDirectory::OfNode("/data")), "--master-keys");
  expect_refused(OpenLog(disk).status(), "--master-keys");
  expect_refused((*OpenWith(disk, KeysOf("1")))->keyring().Rotate(KeysOf("2")), "no longer holds");
  ASSERT_EQ(StartAndRead(disk, KeysOf("1")), absl::OkStatus());

  CHECK_OK(disk.RemoveFile("/data/keyring"));
  CHECK_OK(disk.RemoveFile("/data/keyring.copy"));
  expect_refused(StartAndRead(disk, KeysOf("1")), "both copies of its keyring");
  CHECK_OK(Keyring::Create(disk, "/data", KeysOf("1"), crypto::SecureRandomBytes, false));
  expect_refused((*OpenWith(disk, KeysOf("1")))->OpenForRead(kTablePath).status(),
                 "another keyring");
}

TEST(AtRestTest, FilesReadAtAnyOffsetAndNeverReuseAKeyStream) {
  SimulatedFileSystem disk(1);
  const auto files = *OpenWith(disk, KeysOf("1"));
  Fill(*files);
  std::string part(6, '\0');
  EXPECT_EQ(*(*files->OpenForRead(kTablePath))->Read(10, absl::MakeSpan(part.data(), part.size())),
            6u);
  EXPECT_EQ(part, "secret");
  const std::string before = disk.Content(kTablePath);
  const auto file = *files->OpenForWrite(kTablePath, WriteMode::kTruncate);
  CHECK_OK(file->Append(PayloadAt(100)));
  CHECK_OK(file->Flush());
  EXPECT_NE(disk.Content(kTablePath).substr(48, 16), before.substr(48, 16));
  EXPECT_FALSE(file->WriteAt(0, {"x"}).ok());
  EXPECT_FALSE(file->Truncate(0).ok());
  EXPECT_FALSE(files->OpenForWrite(kTablePath, WriteMode::kAppend).ok());
  EXPECT_FALSE(files->Link(kTablePath, "/data/elsewhere").ok());
  disk.FlipBit(kTablePath, 100);
  EXPECT_TRUE(absl::IsDataLoss(files->OpenForRead(kTablePath).status()));
}

TEST(AtRestTest, AnEmptyFileWithATornHeaderIsStillEmpty) {
  SimulatedFileSystem disk(1);
  const auto files = *OpenWith(disk, KeysOf("1"));
  CHECK_OK(ReplaceFile(*files, "/data/identity", ""));
  disk.DamageBlock("/data/identity", 0, SimulatedFileSystem::BadBlock::kZeros);
  EXPECT_EQ(ReadFile(*files, "/data/identity", 100).value_or("unreadable"), "");
}

TEST(AtRestTest, AnEntryIsBoundToItsPlace) {
  SimulatedFileSystem disk(1);
  const auto files = *OpenWith(disk, KeysOf("1"));
  replication::EntryCipher cipher(files->keyring());
  const std::string stored = cipher.Encrypt({1, 2, 3, EntryKind::kCommand}, kPlanted);
  EXPECT_NE(cipher.Encrypt({1, 2, 3, EntryKind::kCommand}, kPlanted).substr(32), stored.substr(32));
  EXPECT_EQ(*cipher.Decrypt({1, 2, 3, EntryKind::kCommand}, stored), kPlanted);
  for (const replication::EntryIdentity other :
       {replication::EntryIdentity{9, 2, 3, EntryKind::kCommand},
        {1, 9, 3, EntryKind::kCommand},
        {1, 2, 9, EntryKind::kCommand},
        {1, 2, 3, EntryKind::kConfiguration}}) {
    EXPECT_TRUE(absl::IsDataLoss(cipher.Decrypt(other, stored).status()));
  }
}

// These bytes are on users' disks and may not change.
TEST(AtRestTest, GoldenBytes) {
  SimulatedFileSystem disk(1);
  const auto files = *OpenEncryptedDirectory(disk, DataDirectory::OfNode("/data"), KeysOf("1"),
                                             [](size_t size) { return std::string(size, 'r'); });
  CHECK_OK(ReplaceFile(*files, "/data/identity", "node 1"));
  replication::EntryCipher cipher(files->keyring());
  EXPECT_EQ(absl::BytesToHexString(disk.Content("/data/keyring")),
            "52494e474b4559530101000000000000000100000000727272727272727272727272716a342b2276"
            "0b082b0deb72376acad1fccdb657b3a5a3bfc2cf08dda2d455b3255b18fc2d06a08864c621a6aa2b"
            "1ff896499182");
  EXPECT_EQ(absl::BytesToHexString(disk.Content("/data/identity")),
            "52494e47454e43310100000072727272727272727272727272727272727272727272727269f17fd3"
            "35c8b000b24456025d0a3d96e0af");
  EXPECT_EQ(absl::BytesToHexString(cipher.Encrypt({1, 2, 3, EntryKind::kCommand}, "put")),
            "ff454e0101000000727272727272727272727272727272720000000000000000b0bc016e0f18a77a"
            "6d6d6f96c049059361c4ef");
}

}  // namespace
}  // namespace ringleader
