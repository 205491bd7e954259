// Copies of a store for snapshots and splits, and the check of their files.
#include <leveldb/table.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "node/storage/leveldb_manifest.h"
#include "node/storage/store.h"

namespace ringleader {
namespace {

// Keeps table files while they are being linked.
class RemovalHold {
 public:
  explicit RemovalHold(LevelDbEnv& env) : env_(env) { env_.HoldRemovals(); }
  ~RemovalHold() { env_.ReleaseRemovals(); }
  RemovalHold(const RemovalHold&) = delete;
  RemovalHold& operator=(const RemovalHold&) = delete;

 private:
  LevelDbEnv& env_;
};

absl::Status WriteCopy(FileSystem& file_system, absl::string_view path, absl::string_view content,
                       bool syncs) {
  ASSIGN_OR_RETURN(auto file, file_system.OpenForWrite(path, WriteMode::kCreate));
  RETURN_IF_ERROR(file->Append(content));
  if (syncs) RETURN_IF_ERROR(file->Sync());
  return file->Close();
}

bool NamesManifest(absl::string_view current) {
  return absl::ConsumePrefix(&current, "MANIFEST-") && absl::ConsumeSuffix(&current, "\n") &&
         std::ranges::all_of(current, absl::ascii_isdigit);
}

}  // namespace

absl::Status Store::Capture(absl::string_view directory) {
  RETURN_IF_ERROR(Flush());
  return CaptureTables(directory, /*syncs=*/true);
}

// The tables hold exactly the state of the last flush until the next one begins. The reclaimer may
// begin one at any time, so the check is repeated after the copy.
absl::StatusOr<replication::AppliedState> Store::TryCapture(absl::string_view directory,
                                                            replication::Index index_min) {
  const absl::Status not_yet = absl::AbortedError("the memtable is being flushed");
  Database::Flushes flushes = database_->flushes();
  RETURN_IF_ERROR(failure());
  if (flushes.is_running()) return not_yet;
  if (MUTANT("first-record-not-copied") && flushes.state.last.index < opened_at_)
    flushes.state = state_.applied;
  if (flushes.state.last.index < std::max(index_min, opened_at_)) {
    StartFlush();
    return not_yet;
  }
  RETURN_IF_ERROR(CaptureTables(directory, /*syncs=*/false));
  if (database_->flushes().begun == flushes.begun) return flushes.state;
  RETURN_IF_ERROR(RemoveRecursively(place_.file_system, directory));
  RETURN_IF_ERROR(place_.file_system.CreateDirectory(directory));
  return not_yet;
}

absl::Status Store::CaptureTables(absl::string_view directory, bool syncs) {
  const RemovalHold hold(env_);
  RETURN_IF_ERROR(CheckFileSizes());
  const absl::Status copied =
      Annotate(CopyTo(directory, syncs), absl::StrCat("capturing ", directory_));
  if (absl::IsDataLoss(copied)) damage_.NoteUnreadable(copied);
  return copied;
}

absl::Status Store::CaptureDamaged(absl::string_view directory) {
  FileSystem& files = place_.file_system;
  RETURN_IF_ERROR(Flush());
  const RemovalHold hold(env_);
  const std::vector<std::string> live = LiveFiles();
  RETURN_IF_ERROR(CopyTo(directory, /*syncs=*/false));
  // LevelDB does not open a database that lacks a file, but fails only the reads of an empty one.
  for (const std::string& path : live) {
    const std::string copy = JoinPath(directory, path.substr(directory_.size() + 1));
    if (!files.Exists(copy).value_or(true)) RETURN_IF_ERROR(WriteCopy(files, copy, "", false));
  }
  DamageRecord(files, std::string(directory))
      .NoteUnreadable(absl::DataLossError("it is a copy of a damaged state"));
  return absl::OkStatus();
}

absl::Status Store::CheckFileSizes() {
  const RemovalHold hold(env_);
  absl::Status result;
  const auto check = [&](const std::string& path, uint64_t bytes) {
    if (!result.ok()) return;
    const absl::StatusOr<uint64_t> size = place_.file_system.FileSize(path);
    if (size.ok() ? *size >= bytes : !absl::IsNotFound(size.status())) return;
    // After a failed write, LevelDB may count on files that were never completed.
    result = failure();
    if (!result.ok()) return;
    result = absl::DataLossError(absl::StrCat(path, " is missing or incomplete"));
    damage_.NoteUnreadable(result, path);
  };
  ForEachTable([&](size_t, uint64_t number, uint64_t bytes) { check(TablePath(number), bytes); });
  const std::string current = JoinPath(directory_, "CURRENT");
  const auto name = ReadFile(place_.file_system, current, kCurrentBytesMax);
  if (name.ok() && NamesManifest(*name)) {
    const std::string manifest = JoinPath(directory_, absl::StripSuffix(*name, "\n"));
    check(manifest, env_.manifest_bytes());
  } else if (name.ok() || absl::IsDataLoss(MissingIsLost(name.status())) ||
             absl::IsOutOfRange(name.status())) {
    check(current, UINT64_MAX);
  }
  return result;
}

// LevelDB writes a new MANIFEST when it opens, and removes the files that it does not name.
absl::Status DropTableFiles(FileSystem& files, absl::string_view directory,
                            const std::vector<model::KeyRange>& ranges) {
  ASSIGN_OR_RETURN(const std::string current,
                   ReadFile(files, JoinPath(directory, "CURRENT"), kCurrentBytesMax));
  const std::string path = JoinPath(directory, absl::StripSuffix(current, "\n"));
  ASSIGN_OR_RETURN(const std::string edits, ReadFile(files, path, kManifestBytesMax));
  const auto is_inside = [&ranges](absl::string_view first, absl::string_view last) {
    return std::ranges::any_of(ranges, [&](const model::KeyRange& range) {
      return range.Contains(first) && range.Contains(last);
    });
  };
  const std::optional<std::string> fewer = WithoutTableFiles(edits, is_inside);
  if (!fewer.has_value()) return absl::OkStatus();
  RARE_BRANCH("split: a child drops foreign files");
  RETURN_IF_ERROR(files.RemoveFile(path));
  return WriteCopy(files, path, *fewer, /*syncs=*/false);
}

absl::Status CheckStoreFile(const StorePlace& place, absl::string_view path) {
  // A compaction may have let go of it since it was listed: NOT_FOUND, which is no damage.
  RETURN_IF_ERROR(place.file_system.FileSize(path).status());
  place.file_system.DropCached(path);
  const absl::string_view name = path.substr(path.rfind('/') + 1);
  if (absl::StartsWith(name, "MANIFEST-")) {
    ASSIGN_OR_RETURN(const std::string edits, ReadFile(place.file_system, path, kManifestBytesMax));
    if (IsManifestIntact(edits)) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat(path, ": a damaged record"));
  }
  if (!absl::EndsWith(name, ".ldb") && !absl::EndsWith(name, ".sst")) return absl::OkStatus();
  LevelDbEnv env(place.file_system, place.clock, place.compactions, place.flushes);
  leveldb::RandomAccessFile* opened = nullptr;
  uint64_t bytes = 0;
  leveldb::Status status = env.GetFileSize(std::string(path), &bytes);
  if (status.ok()) status = env.NewRandomAccessFile(std::string(path), &opened);
  const std::unique_ptr<leveldb::RandomAccessFile> file(opened);
  // Past every cache: what counts is what is on the disk.
  leveldb::Options options;
  options.paranoid_checks = true;
  leveldb::Table* made = nullptr;
  if (status.ok()) status = leveldb::Table::Open(options, file.get(), bytes, &made);
  const std::unique_ptr<leveldb::Table> table(made);
  if (status.ok()) {
    leveldb::ReadOptions reading;
    reading.verify_checksums = true;
    reading.fill_cache = false;
    const std::unique_ptr<leveldb::Iterator> all(table->NewIterator(reading));
    for (all->SeekToFirst(); all->Valid(); all->Next()) continue;
    status = all->status();
  }
  return FromLevelDb(status, path);
}

// The MANIFEST first: every table that it names is there, complete and synced, and stays. Tables
// that a compaction finishes meanwhile are in neither; the opener removes what it does not know.
absl::Status Store::CopyTo(absl::string_view directory, bool syncs) {
  FileSystem& files = place_.file_system;
  const auto current = ReadFile(files, JoinPath(directory_, "CURRENT"), kCurrentBytesMax);
  RETURN_IF_ERROR(MissingIsLost(current.status()));
  const absl::string_view manifest = absl::StripSuffix(*current, "\n");
  const auto edits = ReadFile(files, JoinPath(directory_, manifest), kManifestBytesMax);
  RETURN_IF_ERROR(MissingIsLost(edits.status()));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory_));
  for (const std::string& name : names) {
    if (!absl::EndsWith(name, ".ldb") && !absl::EndsWith(name, ".sst")) continue;
    // Half a table that a compaction is writing would pass for damage of this replica.
    if (env_.IsUnfinished(JoinPath(directory_, name))) continue;
    const absl::Status linked = files.Link(JoinPath(directory_, name), JoinPath(directory, name));
    // Its removal may have begun before removals were held: then no MANIFEST named it by then.
    if (absl::IsNotFound(linked)) {
      const std::vector<std::string> live = LiveFiles();
      const bool is_live =
          std::find(live.begin(), live.end(), JoinPath(directory_, name)) != live.end();
      if (!is_live) continue;
      RETURN_IF_ERROR(MissingIsLost(files.FileSize(JoinPath(directory_, name)).status()));
      // Else it is `directory` that is gone: nobody wants the copy any more.
    }
    RETURN_IF_ERROR(linked);
  }
  RETURN_IF_ERROR(WriteCopy(files, JoinPath(directory, manifest), *edits, syncs));
  RETURN_IF_ERROR(WriteCopy(files, JoinPath(directory, "CURRENT"), *current, syncs));
  return syncs ? files.SyncDirectory(directory) : absl::OkStatus();
}

}  // namespace ringleader
