#include "node/storage/leveldb_env.h"

#include <algorithm>
#include <atomic>
#include <cstdarg>
#include <cstdio>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/types/span.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "node/storage/leveldb_files.h"
#include "node/storage/leveldb_manifest.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/reads/read_pool.h"

namespace ringleader {
namespace {

constexpr size_t kWriteBufferBytes = 64 << 10;
// A large table is synced in pieces, because a sync of the log may have to wait for one of them.
constexpr size_t kUnsyncedBytesMax = 2 << 20;
constexpr uint64_t kOwnDescriptorsMax = 500;
// LevelDB's status has no code for a full disk; the text carries it through.
constexpr absl::string_view kNoSpace = "resource exhausted: ";

absl::string_view NameOf(absl::string_view path) {
  const size_t slash = path.rfind('/');
  return slash == absl::string_view::npos ? path : path.substr(slash + 1);
}

// The number in ".../000012.log"; false for every other name.
bool LogNumber(absl::string_view path, uint64_t* number) {
  const absl::string_view name = NameOf(path);
  return absl::EndsWith(name, ".log") && absl::SimpleAtoi(name.substr(0, name.size() - 4), number);
}

class ErrorLogger : public leveldb::Logger {
 public:
  ErrorLogger(const std::string& name, std::atomic<bool>* has_compaction_failed)
      : name_(name), has_compaction_failed_(has_compaction_failed) {}

  void Logv(const char* format, std::va_list arguments) override
      __attribute__((format(printf, 2, 0))) {
    char line[512];
    if (std::vsnprintf(line, sizeof(line), format, arguments) < 0) return;
    const absl::string_view text(line);
    if (has_compaction_failed_ != nullptr && absl::StartsWith(text, "Compaction error: "))
      *has_compaction_failed_ = true;
    if (absl::StrContains(text, "rror") || absl::StrContains(text, "orrupt")) {
      LogWarning("leveldb ", name_, ": ", text);
    }
  }

 private:
  const std::string name_;
  std::atomic<bool>* const has_compaction_failed_;
};

}  // namespace

leveldb::Status ToLevelDb(const absl::Status& status) {
  if (status.ok()) return leveldb::Status::OK();
  const absl::string_view message = status.message();
  switch (status.code()) {
    // Not NotFound: LevelDB passes on what a table's opening says as the answer to a Get, where it
    // means that there is no such key.
    case absl::StatusCode::kNotFound:
    case absl::StatusCode::kDataLoss:
      return leveldb::Status::Corruption(SliceOf(message));
    case absl::StatusCode::kResourceExhausted:
      return leveldb::Status::IOError(SliceOf(absl::StrCat(kNoSpace, message)));
    default:
      return leveldb::Status::IOError(SliceOf(message));
  }
}

absl::Status FromLevelDb(const leveldb::Status& status, absl::string_view context) {
  if (status.ok()) return absl::OkStatus();
  const std::string text = absl::StrCat(context, ": ", status.ToString());
  if (status.IsNotFound()) return absl::NotFoundError(text);
  if (status.IsCorruption()) return absl::DataLossError(text);
  if (absl::StrContains(text, kNoSpace)) return absl::ResourceExhaustedError(text);
  return absl::InternalError(text);
}

bool IsUnreadable(const absl::Status& status) {
  return absl::IsDataLoss(status) && absl::StrContains(status.message(), ": Corruption: ");
}

class EnvWritableFile : public leveldb::WritableFile {
 public:
  // `table`: of which `env` is told when it is finished; empty: no table. `file` may be null for a
  // shielded table after a failure.
  EnvWritableFile(LevelDbEnv& env, const std::string& path, const std::string& table,
                  std::unique_ptr<ringleader::WritableFile> file, StripedCounter* written,
                  bool is_shielded)
      : env_(env),
        directory_(ParentPath(path)),
        table_(table),
        file_(std::move(file)),
        written_(written),
        is_manifest_(absl::StartsWith(NameOf(path), "MANIFEST-")) {
    if (is_shielded) copy_.emplace();
    if (is_manifest_) env_.manifest_bytes_ = 0;
  }

  leveldb::Status Append(const leveldb::Slice& data) override {
    if (copy_.has_value()) copy_->append(data.data(), data.size());
    buffer_.append(data.data(), data.size());
    unsynced_bytes_ += data.size();
    if (!table_.empty() && unsynced_bytes_ > kUnsyncedBytesMax + kWriteBufferBytes) return Sync();
    return buffer_.size() < kWriteBufferBytes ? leveldb::Status::OK() : WriteBuffer();
  }

  // LevelDB flushes after each block of a table, which has no reader before it is closed.
  leveldb::Status Flush() override {
    return table_.empty() ? WriteBuffer() : leveldb::Status::OK();
  }

  leveldb::Status WriteBuffer() {
    if (buffer_.empty()) return leveldb::Status::OK();
    absl::Status written = env_.write_failure();
    const Instant began = env_.clock_.Now();
    if (written.ok()) written = file_->Append(buffer_);
    if (written.ok()) written = file_->Flush();
    CountWait(began);
    if (!table_.empty()) env_.table_bytes_ += buffer_.size();
    if (written.ok() && is_manifest_) env_.manifest_bytes_ += buffer_.size();
    if (written_ != nullptr) written_->Add(buffer_.size());
    buffer_.clear();
    return Report(written);
  }
  // The name too: LevelDB relies on both, and asks for the file only.
  leveldb::Status Sync() override {
    if (leveldb::Status flushed = WriteBuffer(); !flushed.ok()) return flushed;
    unsynced_bytes_ = 0;
    absl::Status synced = env_.write_failure();
    const Instant began = env_.clock_.Now();
    if (synced.ok()) synced = file_->Sync();
    CountWait(began);
    if (!synced.ok() || named_) return Report(synced);
    const absl::Status named = env_.file_system_.SyncDirectory(directory_);
    named_ = named.ok();
    return Report(named);
  }
  leveldb::Status Close() override {
    if (leveldb::Status flushed = WriteBuffer(); !flushed.ok()) return flushed;
    if (copy_.has_value()) env_.shield_.KeepCopy(table_, std::exchange(*copy_, {}));
    const absl::Status closed =
        is_concealed_ || file_ == nullptr ? env_.write_failure() : file_->Close();
    if (closed.ok() && !table_.empty()) env_.TableFinished(table_);
    return Report(closed);
  }

 private:
  void CountWait(const Instant& began) {
    env_.disk_wait_ += HolderElapsed(began, env_.clock_.Now()).count();
  }
  leveldb::Status Report(const absl::Status& status) {
    leveldb::Status result = env_.Written(status);
    if (result.ok() || !(copy_.has_value() || (is_manifest_ && env_.IsShielded()))) return result;
    is_concealed_ = true;
    env_.shield_.NoteConcealed();
    return leveldb::Status::OK();
  }

  LevelDbEnv& env_;
  const std::string directory_;
  const std::string table_;
  const std::unique_ptr<ringleader::WritableFile> file_;
  StripedCounter* const written_;  // null: nobody counts
  const bool is_manifest_;
  std::string buffer_;
  size_t unsynced_bytes_ = 0;
  std::optional<std::string> copy_;  // of a shielded table
  bool is_concealed_ = false;
  bool named_ = false;
};

struct LevelDbEnv::Background {
  Mutex mutex;
  Condition changed;
  int works ABSL_GUARDED_BY(mutex) = 0;  // scheduled, and not over
  uint64_t changes ABSL_GUARDED_BY(mutex) = 0;

  void Add(int change) {
    MutexLock lock(mutex);
    works += change;
    ++changes;
    changed.NotifyAll();
  }
};

// A piece of background work. Of two executors that have it, the first runs it; the other may come
// to it when database and Env are gone, and its own end may too.
class LevelDbEnv::Work {
 public:
  Work(std::shared_ptr<Background> background, Task task)
      : background_(std::move(background)), task_(std::move(task)) {
    background_->Add(1);
  }

  static Task TaskOf(const std::shared_ptr<Work>& work) {
    return [work] {
      if (work->begun_.exchange(true)) return;
      work->task_();
      work->background_->Add(-1);
    };
  }

 private:
  const std::shared_ptr<Background> background_;
  Task task_;
  std::atomic<bool> begun_{false};
};

LevelDbEnv::LevelDbEnv(FileSystem& file_system, Clock& clock, Executor& compactions,
                       Executor& flushes, StorageMetrics* metrics, StorageBudgets* budgets)
    : file_system_(file_system),
      clock_(clock),
      compactions_(compactions),
      flushes_(flushes),
      metrics_(metrics),
      budgets_(budgets),
      own_tables_(budgets == nullptr ? std::make_unique<OpenTables>(0, kOwnDescriptorsMax)
                                     : nullptr),
      background_(std::make_shared<Background>()) {}

void LevelDbEnv::PostFlush(Task task) {
  flushes_.Post(Work::TaskOf(std::make_shared<Work>(background_, std::move(task))));
}

void LevelDbEnv::AwaitWork(absl::FunctionRef<bool()> is_done) const {
  while (true) {
    MutexLock lock(background_->mutex);
    const uint64_t seen = background_->changes;
    lock.Unlock();
    if (is_done()) return;
    lock.Lock();
    while (background_->changes == seen) background_->changed.Wait(lock);
  }
}

bool LevelDbEnv::IsIdle() const {
  MutexLock lock(background_->mutex);
  return background_->works == 0;
}

absl::Status LevelDbEnv::write_failure() const {
  MutexLock lock(mutex_);
  return write_failure_;
}

leveldb::Status LevelDbEnv::Written(const absl::Status& status) {
  if (status.ok()) return leveldb::Status::OK();
  const absl::Status failure =
      absl::IsResourceExhausted(status) ? status : absl::InternalError(status.message());
  {
    MutexLock lock(mutex_);
    write_failure_.Update(failure);
  }
  background_->Add(0);
  return ToLevelDb(failure);
}

bool LevelDbEnv::IsShielded() const {
  MutexLock lock(mutex_);
  return frozen_log_ != 0 && shield_.is_raised();
}

void LevelDbEnv::SetCompactsManually(bool compacts) {
  MutexLock lock(mutex_);
  shield_.SetRaised(compacts);
  ResumeDeferred();
}

void LevelDbEnv::LogCreated(uint64_t number) {
  MutexLock lock(mutex_);
  frozen_log_ = std::exchange(filling_log_, number);
  if (frozen_log_ != 0 && work_ != nullptr) flushes_.Post(Work::TaskOf(work_));
  ResumeDeferred();
}

void LevelDbEnv::LogRemoved(uint64_t number) {
  {
    MutexLock lock(mutex_);
    if (frozen_log_ == 0 || number != frozen_log_) return;
    frozen_log_ = 0;
  }
  if (on_flushed_ && !shield_.has_concealed()) on_flushed_();
  background_->Add(0);
}

void LevelDbEnv::HoldRemovals() {
  MutexLock lock(mutex_);
  ++holds_;
}

void LevelDbEnv::ReleaseRemovals() {
  std::vector<std::string> paths;
  {
    MutexLock lock(mutex_);
    CHECK_GT(holds_, 0);
    if (--holds_ == 0) paths.swap(held_);
  }
  for (const std::string& path : paths) {
    // What stays takes space until the database is opened again, which removes it.
    const absl::Status removed = file_system_.RemoveFile(path);
    if (!removed.ok()) LogWarning("removing a table: ", removed.ToString());
  }
}

leveldb::Status LevelDbEnv::NewSequentialFile(const std::string& path,
                                              leveldb::SequentialFile** result) {
  *result = nullptr;
  uint64_t bytes_max = UINT64_MAX;
  if (absl::StartsWith(NameOf(path), "MANIFEST-")) {
    const auto content = ReadFile(file_system_, path, kManifestBytesMax);
    if (!content.ok()) return ToLevelDb(content.status());
    if (!BeginsWithAllFiles(*content)) {
      return leveldb::Status::Corruption(path, "its first record is another one's");
    }
    bytes_max = IntactManifestBytes(*content);
    if (bytes_max < content->size()) {
      LogWarning(path, ": its last record, at byte ", bytes_max, ", was torn by a crash");
    }
  }
  auto file = file_system_.OpenForRead(path);
  if (!file.ok()) return ToLevelDb(file.status());
  *result = new EnvSequentialFile(*std::move(file), bytes_max);
  return leveldb::Status::OK();
}

leveldb::Status LevelDbEnv::NewRandomAccessFile(const std::string& path,
                                                leveldb::RandomAccessFile** result) {
  // If the read of its filter failed, the table would stay open without one.
  if (!DiskReads::MayWait()) return leveldb::Status::IOError("the table is not open");
  DiskReads* const disk =
      budgets_ == nullptr || budgets_->reads == nullptr ? nullptr : &budgets_->reads->disk();
  auto file =
      (budgets_ != nullptr ? budgets_->tables : *own_tables_).Open(file_system_, path, disk);
  if (std::unique_ptr<leveldb::RandomAccessFile> copy = shield_.OpenCopy(path)) {
    if (!Written(file.status()).ok() || !write_failure().ok()) {
      *result = copy.release();
      return leveldb::Status::OK();
    }
    shield_.DropCopy(path);
  }
  *result = file.ok() ? file->release() : nullptr;
  return ToLevelDb(file.status());
}

leveldb::Status LevelDbEnv::NewWritableFile(const std::string& path,
                                            leveldb::WritableFile** result) {
  *result = nullptr;
  uint64_t log_number = 0;
  const bool is_log = LogNumber(path, &log_number);
  // CompactRange ignores this error, and goes on without a flush.
  if (is_log && shield_.is_raised() && !flushes_.IsCurrent())
    return leveldb::Status::NotSupported("only the flush executor may freeze the memtable");
  const bool is_table = absl::EndsWith(path, ".ldb");
  const bool is_shielded = is_table && IsShielded();
  const absl::Status failure = write_failure();
  if (!failure.ok() && !is_shielded) return ToLevelDb(failure);
  if (is_table) TableBegun(path);  // before anybody can see the file
  auto file = failure.ok() ? file_system_.OpenForWrite(path, WriteMode::kTruncate) : failure;
  if (!file.ok()) {
    if (leveldb::Status failed = Written(file.status()); !is_shielded) return failed;
    file = nullptr;
  }
  if (is_log) {
    LogCreated(log_number);
    *result = new DiscardingFile();
  } else {
    StripedCounter* const written =
        is_table && metrics_ != nullptr ? &metrics_->table_bytes_written : nullptr;
    *result = new EnvWritableFile(*this, path, is_table ? path : "", *std::move(file), written,
                                  is_shielded);
  }
  return leveldb::Status::OK();
}

bool LevelDbEnv::IsUnfinished(const std::string& path) const {
  MutexLock lock(mutex_);
  return unfinished_.contains(path);
}

void LevelDbEnv::TableBegun(const std::string& path) {
  MutexLock lock(mutex_);
  unfinished_.insert(path);
}

void LevelDbEnv::TableFinished(const std::string& path) {
  MutexLock lock(mutex_);
  unfinished_.erase(path);
}

leveldb::Status LevelDbEnv::NewAppendableFile(const std::string& path,
                                              leveldb::WritableFile** result) {
  *result = nullptr;
  return leveldb::Status::NotSupported("appending: logs are not reused", SliceOf(path));
}

bool LevelDbEnv::FileExists(const std::string& path) {
  // LevelDB asks this of CURRENT, and makes a new database where there is none: who can't find out
  // must not say so.
  const auto exists = file_system_.Exists(path);
  return !exists.ok() || *exists;
}

leveldb::Status LevelDbEnv::GetChildren(const std::string& directory,
                                        std::vector<std::string>* result) {
  auto names = file_system_.List(directory);
  if (!names.ok()) return ToLevelDb(names.status());
  *result = *std::move(names);
  return leveldb::Status::OK();
}

// When CURRENT was replaced and the directory's sync then failed, LevelDB takes both for failed and
// removes the MANIFEST that CURRENT names by now: the database, whole as it is, could never be
// opened again.
bool LevelDbEnv::IsCurrentManifest(const std::string& path) const {
  if (!absl::StartsWith(NameOf(path), "MANIFEST-")) return false;
  const auto current =
      ReadFile(file_system_, JoinPath(ParentPath(path), "CURRENT"), kCurrentBytesMax);
  return !absl::IsNotFound(current.status()) &&
         (!current.ok() || absl::StripSuffix(*current, "\n") == NameOf(path));
}

leveldb::Status LevelDbEnv::RemoveFile(const std::string& path) {
  if (IsCurrentManifest(path)) return leveldb::Status::OK();
  if (uint64_t number = 0; LogNumber(path, &number)) {
    LogRemoved(number);
    if (shield_.has_concealed()) return leveldb::Status::OK();
  } else {
    if (shield_.has_concealed()) return leveldb::Status::OK();
    shield_.DropCopy(path);
    MutexLock lock(mutex_);
    if (holds_ > 0) {
      held_.push_back(path);
      return leveldb::Status::OK();
    }
    unfinished_.erase(path);
  }
  return ToLevelDb(file_system_.RemoveFile(path));
}

leveldb::Status LevelDbEnv::CreateDir(const std::string& path) {
  return ToLevelDb(file_system_.CreateDirectory(path));
}

leveldb::Status LevelDbEnv::RemoveDir(const std::string& path) {
  return ToLevelDb(file_system_.RemoveDirectory(path));
}

leveldb::Status LevelDbEnv::GetFileSize(const std::string& path, uint64_t* size) {
  const auto bytes = file_system_.FileSize(path);
  *size = bytes.ok() ? *bytes : 0;
  return ToLevelDb(bytes.status());
}

leveldb::Status LevelDbEnv::RenameFile(const std::string& from, const std::string& to) {
  if (absl::Status renamed = file_system_.Rename(from, to); !renamed.ok()) {
    return ToLevelDb(renamed);
  }
  return ToLevelDb(file_system_.SyncDirectory(ParentPath(to)));
}

leveldb::Status LevelDbEnv::LockFile(const std::string& path, leveldb::FileLock** lock) {
  auto taken = file_system_.Lock(path);
  // A node locks its whole data directory, so it spends no descriptor on each database's lock.
  if (taken.ok() && budgets_ != nullptr) taken->reset();
  *lock = taken.ok() ? new EnvFileLock(*std::move(taken)) : nullptr;
  return ToLevelDb(taken.status());
}

leveldb::Status LevelDbEnv::UnlockFile(leveldb::FileLock* lock) {
  delete lock;
  return leveldb::Status::OK();
}

void LevelDbEnv::Schedule(void (*function)(void*), void* argument) {
  MutexLock lock(mutex_);
  deferred_ = [function, argument] { function(argument); };
  ResumeDeferred();
}

void LevelDbEnv::PauseCompactions(bool is_paused) {
  MutexLock lock(mutex_);
  is_paused_ = is_paused;
  ResumeDeferred();
}

void LevelDbEnv::ResumeDeferred() {
  const bool is_urgent = closing_ || frozen_log_ != 0;
  if (deferred_ == nullptr || (is_paused_ && !is_urgent && !shield_.is_raised())) return;
  if (metrics_ != nullptr) metrics_->compactions_scheduled.Add();
  work_ = std::make_shared<Work>(background_, std::exchange(deferred_, nullptr));
  if (is_urgent) {
    flushes_.Post(Work::TaskOf(work_));
  } else if (budgets_ != nullptr) {
    budgets_->compactions.Post(urgency_, Work::TaskOf(work_));
  } else {
    compactions_.Post(Work::TaskOf(work_));
  }
}

void LevelDbEnv::BeginClosing() {
  MutexLock lock(mutex_);
  closing_ = true;
  if (work_ != nullptr) flushes_.Post(Work::TaskOf(work_));
  ResumeDeferred();
}

// LevelDB's own code never asks for a thread.
void LevelDbEnv::StartThread(void (*)(void*), void*) { CHECK(false) << "no thread is to be had"; }

leveldb::Status LevelDbEnv::GetTestDirectory(std::string*) {
  return leveldb::Status::NotSupported("there is no test directory");
}

leveldb::Status LevelDbEnv::NewLogger(const std::string& path, leveldb::Logger** result) {
  *result = NewLevelDbLogger(path);
  return leveldb::Status::OK();
}

uint64_t LevelDbEnv::NowMicros() {
  return static_cast<uint64_t>(clock_.Now().raw / std::chrono::microseconds(1));
}

// LevelDB asks writers to wait a millisecond while level 0 is long. Admission slows them down
// before the log instead: a sleep would hold up the flushes of every database.
void LevelDbEnv::SleepForMicroseconds(int) {
  if (metrics_ != nullptr) metrics_->write_delays.Add();
}

leveldb::Logger* NewLevelDbLogger(const std::string& name,
                                  std::atomic<bool>* has_compaction_failed) {
  return new ErrorLogger(name, has_compaction_failed);
}

}  // namespace ringleader
