#include "node/storage/database/database.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/check.h"
#include "node/storage/compaction_pace.h"
#include "node/storage/records.h"

namespace ringleader {
namespace {

// LevelDB would flush a part of a buffer that exceeded this, which is the largest that it allows.
constexpr size_t kLevelDbMemtableBytes = 1 << 30;
// A batch of this size stays in the processor's cache.
constexpr size_t kHandOverBatchBytes = 128 << 10;
// A run of deletes in the buffers is remembered from half as many keys as a slow step has
// microseconds. A jump costs about as much as 50 of them.
constexpr int64_t kSlowMicrosPerDelete = 2;

leveldb::ReadOptions VerifiedReads(bool fill_cache) {
  leveldb::ReadOptions options;
  options.verify_checksums = true;
  options.fill_cache = fill_cache;
  return options;
}

}  // namespace

Database::Database(LevelDbEnv& env, const Options& options)
    : env_(env),
      options_(options),
      empty_in_tables_(options.slow_step_us),
      empty_overall_(options.slow_step_us / kSlowMicrosPerDelete) {
  if (options.budget != nullptr) account_.emplace(*options.budget);
  env_.set_on_flushed([this] { EndFlush(); });
}

Database::~Database() {
  is_closing_ = true;
  env_.AwaitWork([this] { return hand_overs_ == 0; });
  tables_ = nullptr;
}

leveldb::Status Database::Open(leveldb::Options options, const std::string& directory) {
  logger_.reset(NewLevelDbLogger(directory, &has_compaction_failed_));
  options.env = &env_;
  options.info_log = logger_.get();
  options.write_buffer_size = kLevelDbMemtableBytes;
  leveldb::DB* tables = nullptr;
  leveldb::Status opened = leveldb::DB::Open(options, directory, &tables);
  tables_.reset(tables);
  return opened;
}

void Database::SetOpenedState(const replication::AppliedState& state) {
  MutexLock lock(mutex_);
  flushes_.state = frozen_state_ = state;
  flushed_index_ = state.last.index;
}

leveldb::Status Database::Write(const leveldb::WriteBatch& batch) {
  if (leveldb::Status failed = failure(); !failed.ok()) return failed;
  MutexLock lock(mutex_);
  if (filling_bytes_ > options_.buffer_bytes_max) {
    lock.Unlock();
    if (!StartFlush()) {
      if (options_.metrics != nullptr) options_.metrics->write_stalls.Add();
      if (leveldb::Status room = Await([this] { return StartFlush(); }); !room.ok()) return room;
    }
    lock.Lock();
  }
  empty_overall_.Written(batch);
  const uint64_t bytes = filling_->Add(batch);
  filling_bytes_ += bytes;
  CHECK_LT(filling_bytes_, kLevelDbMemtableBytes / 4 * 3);
  if (account_.has_value()) account_->Add(bytes);
  return leveldb::Status::OK();
}

leveldb::Status Database::Get(absl::string_view key, std::string* value, bool fill_cache) {
  {
    MutexLock lock(mutex_);
    const WriteBuffer::Version* found = filling_->Find(key);
    if (found == nullptr && frozen_ != nullptr) found = frozen_->Find(key);
    if (found != nullptr) {
      value->assign(found->value().data(), found->value().size());
      return found->is_deletion ? leveldb::Status::NotFound("") : leveldb::Status::OK();
    }
  }
  return tables_->Get(VerifiedReads(fill_cache), SliceOf(key), value);
}

std::unique_ptr<leveldb::Iterator> Database::NewIterator(bool fill_cache, model::KeyRange keys,
                                                         MergedIterator::OnSlowStep on_slow_step) {
  MutexLock lock(mutex_);
  MergedIterator::Sources sources{.empty_in_tables = empty_in_tables_,
                                  .empty_overall = empty_overall_};
  sources.buffers.emplace_back(filling_);
  if (frozen_ != nullptr) sources.buffers.emplace_back(frozen_);
  sources.tables.reset(tables_->NewIterator(VerifiedReads(fill_cache)));
  return std::make_unique<MergedIterator>(std::move(sources), std::move(keys), options_.clock,
                                          std::move(on_slow_step));
}

bool Database::CanFreeze() const {
  return !flushes_.is_running() && LevelZeroFiles() < kLevelZeroFilesStop;
}

bool Database::CanStartFlush() const {
  MutexLock lock(mutex_);
  return CanFreeze();
}

bool Database::StartFlush() {
  MutexLock lock(mutex_);
  if (filling_bytes_ > 0 && !CanFreeze()) return false;
  replay_bytes_ = 0;
  if (filling_bytes_ == 0) return true;
  frozen_ = std::exchange(filling_, std::make_shared<WriteBuffer>());
  frozen_bytes_ = std::exchange(filling_bytes_, 0);
  if (account_.has_value()) account_->Frozen();
  // Only the iterators that see all of the frozen buffer may ignore how far LevelDB has taken it.
  empty_in_tables_.BeginEpoch();
  ++flushes_.begun;
  ++hand_overs_;
  env_.PostFlush([this] {
    HandOver();
    --hand_overs_;
  });
  return true;
}

// LevelDB's skip list takes keys fastest in descending order, because each search ends at its head.
// After an error the flush never ends, which failure() reports.
void Database::HandOver() {
  MutexLock lock(mutex_);
  const std::shared_ptr<WriteBuffer> buffer = frozen_;
  lock.Unlock();
  WriteBuffer::Cursor writes(buffer);
  leveldb::WriteBatch batch;
  for (writes.SeekToLast(); writes.version() != nullptr;) {
    const WriteBuffer::Version& write = *writes.version();
    write.is_deletion ? batch.Delete(SliceOf(write.key()))
                      : batch.Put(SliceOf(write.key()), SliceOf(write.value()));
    writes.Step(/*is_forward=*/false);
    if (writes.version() != nullptr && batch.ApproximateSize() < kHandOverBatchBytes) continue;
    if (is_closing_ || !tables_->Write({}, &batch).ok()) return;
    batch.Clear();
  }
  lock.Lock();
  if (const WriteBuffer::Version* const record = buffer->Find(StateKey())) {
    const absl::StatusOr<StoreState> state = DecodeState(record->value());
    CHECK_OK(state);
    frozen_state_ = state->applied;
  }
  empty_in_tables_.Written(std::move(writes));
  frozen_ = nullptr;
  lock.Unlock();
  // A write without a batch makes LevelDB flush its memtable in the background.
  tables_->Write({}, nullptr);
}

void Database::EndFlush() {
  MutexLock lock(mutex_);
  CHECK(flushes_.is_running() && frozen_ == nullptr) << "LevelDB has flushed a part of a buffer";
  ++flushes_.ended;
  flushes_.state = frozen_state_;
  flushed_index_ = frozen_state_.last.index;
  frozen_bytes_ = 0;
  if (account_.has_value()) account_->Flushed();
}

leveldb::Status Database::Flush() {
  MutexLock lock(mutex_);
  const uint64_t last = flushes_.begun + (filling_bytes_ > 0 ? 1 : 0);
  lock.Unlock();
  return Await([this, last] {
    if (flushes().begun < last) StartFlush();
    return flushes().ended >= last;
  });
}

leveldb::Status Database::Await(absl::FunctionRef<bool()> is_done) {
  leveldb::Status result;
  env_.AwaitWork([&] {
    if (is_done()) return true;
    if (LevelZeroFiles() >= kLevelZeroFilesStop) env_.PauseCompactions(false);
    result = failure();
    return !result.ok();
  });
  return result;
}

void Database::Compact(absl::string_view first, absl::string_view last) {
  const leveldb::Slice start = SliceOf(first);
  const leveldb::Slice end = SliceOf(last);
  env_.SetCompactsManually(true);
  tables_->CompactRange(&start, &end);
  env_.SetCompactsManually(false);
}

// LevelDB reports a failure in the background only to the next write, which then does not wait.
leveldb::Status Database::failure() {
  MutexLock lock(mutex_);
  const bool has_stopped = has_compaction_failed_ || (flushes_.is_running() && env_.IsIdle());
  lock.Unlock();
  leveldb::Status why = ToLevelDb(env_.write_failure());
  if (!why.ok() || !has_stopped) return why;
  leveldb::WriteBatch empty;
  why = tables_->Write({}, &empty);
  return why.ok() ? leveldb::Status::IOError("the memtable was not flushed") : why;
}

Database::Flushes Database::flushes() const {
  MutexLock lock(mutex_);
  return flushes_;
}

uint64_t Database::BufferBytes() const {
  MutexLock lock(mutex_);
  return filling_bytes_ + frozen_bytes_;
}

uint64_t Database::TableBytes(absl::string_view start, absl::string_view limit) const {
  const leveldb::Range range(SliceOf(start), SliceOf(limit));
  uint64_t bytes = 0;
  tables_->GetApproximateSizes(&range, 1, &bytes);
  return bytes;
}

int Database::LevelZeroFiles() const {
  int files = 0;
  CHECK(absl::SimpleAtoi(Property("leveldb.num-files-at-level0"), &files));
  return files;
}

std::string Database::Property(const char* name) const {
  std::string value;
  CHECK(tables_->GetProperty(name, &value)) << name;
  return value;
}

}  // namespace ringleader
