#include "node/storage/store.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "leveldb/filter_policy.h"
#include "leveldb/table.h"
#include "node/storage/leveldb_manifest.h"
#include "node/storage/leveldb_overrides.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/reads/read_pool.h"
#include "node/storage/reads/shared_reader.h"

namespace ringleader {
namespace {

constexpr size_t kTableBlockBytes = 4096;
constexpr int kOpenFilesMax = 500;
constexpr int kBloomBitsPerKey = 10;
constexpr int kFlushAttemptsMax = 4;
// Two more memtables may be flushed before a damaged store looks again.
constexpr int kLevelZeroFilesPausedMax = kLevelZeroFilesStop - 3;
// A compaction needs room for up to 25 files, so only a large disk gets large ones.
constexpr size_t kLargeTableBytes = 8 << 20;
constexpr uint64_t kLargeTablesFreeBytesMin = uint64_t{8} << 30;
constexpr uint64_t kRecentItemsBytesMax = 4 << 20;
// A step of this length and size has passed tens of thousands of deleted keys.
constexpr int64_t kCompactAfterStepMicros = 10'000;
constexpr uint64_t kCompactAfterStepBytes = 256 << 10;

// These estimates weigh steps over dead versions against their compaction. A compaction has a fixed
// cost for its syncs, and also rewrites neighbouring files in each level.
constexpr uint64_t kDeadStepsPerMicro = 2;
constexpr uint64_t kCompactedBytesPerMicro = 100;
constexpr int64_t kSlowStepsPerCompaction = 200;
constexpr uint64_t kNeighbourBytesMax = 128 << 20;

model::KeyRange RangeOfToken(absl::string_view key) {
  const model::Token token = model::TokenInKey(key);
  return model::TableRange(model::TableInKey(key), {token, token});
}

// Tables without a filter stay readable, and older builds ignore the filter.
const leveldb::FilterPolicy* BloomFilter() {
  static const leveldb::FilterPolicy* const policy =
      leveldb::NewBloomFilterPolicy(kBloomBitsPerKey);
  return policy;
}

// Estimates the memory that a batch takes in a memtable.
uint64_t MemtableBytesOf(const leveldb::WriteBatch& batch) {
  constexpr uint64_t kBytesPerKey = 46;  // its tag, its sizes and its entry (memtable.h)
  struct Counter : leveldb::WriteBatch::Handler {
    void Put(const leveldb::Slice&, const leveldb::Slice&) override { ++keys; }
    void Delete(const leveldb::Slice&) override { ++keys; }
    uint64_t keys = 0;
  } counter;
  batch.Iterate(&counter);
  return batch.ApproximateSize() + counter.keys * kBytesPerKey;
}

}  // namespace

Store::~Store() {
  if (loader_ != nullptr) loader_->Close();
  env_.BeginClosing();
}

absl::StatusOr<std::unique_ptr<Store>> Store::Open(const StorePlace& place,
                                                   absl::string_view directory,
                                                   const StoreState& initial) {
  std::unique_ptr<Store> store(new Store(place, directory));
  if (initial.applied.last.index == 0) RETURN_IF_ERROR(store->CheckCurrent());
  RETURN_IF_ERROR(store->OpenDatabase());
  RETURN_IF_ERROR(store->ReadState(initial));
  return store;
}

// Without CURRENT, LevelDB would create an empty database and delete the table files.
absl::Status Store::CheckCurrent() const {
  const auto names = place_.file_system.List(directory_);
  const auto is_table = [](const std::string& name) { return name.ends_with(".ldb"); };
  if (!names.ok() || std::ranges::count(*names, "CURRENT") > 0 ||
      std::ranges::none_of(*names, is_table))
    return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(directory_, " has table files, but CURRENT is missing"));
}

absl::Status Store::OpenDatabase() {
  env_.PauseCompactions(damage_.is_damaged() || !compacts_);
  logger_.reset(NewLevelDbLogger(directory_, place_.metrics, &compaction_met_damage_));
  leveldb::Options options;
  options.create_if_missing = true;
  options.paranoid_checks = true;
  options.env = &env_;
  options.info_log = logger_.get();
  options.write_buffer_size = place_.write_buffer_bytes;
  if (place_.budgets != nullptr) {
    // The store freezes memtables itself. LevelDB's limit, at which a write may block, is the last
    // resort.
    options.write_buffer_size = 2 * place_.budgets->memtables.memtable_bytes_max();
    if (!place_.keeps_files_small &&
        place_.file_system.FreeBytes(directory_).value_or(0) >= kLargeTablesFreeBytesMin)
      options.max_file_size = kLargeTableBytes;
  }
  options.max_open_files = kOpenFilesMax;
  options.block_cache = place_.block_cache;
  options.block_size = kTableBlockBytes;
  options.filter_policy = BloomFilter();
  leveldb::DB* database = nullptr;
  const leveldb::Status opened =
      OpenWithTableCache(options, directory_, env_.NewTableCache(), &database);
  database_.reset(database);
  if (opened.ok() && place_.reclaims != nullptr) {
    reclaimer_ =
        std::make_unique<Reclaimer>(*database_, env_.shield(), *place_.reclaims, place_.clock);
  }
  return FromLevelDb(opened, absl::StrCat("opening ", directory_));
}

absl::Status Store::ReadState(const StoreState& initial) {
  absl::StatusOr<std::string> bytes = Get(StateKey());
  if (absl::IsNotFound(bytes.status())) {
    const auto first = NewIterator(false);
    first->SeekToFirst();
    RETURN_IF_ERROR(CheckIterator(*first));
    if (first->Valid()) {
      return absl::DataLossError(absl::StrCat(directory_, " holds data and no state record"));
    }
    state_ = initial;
    // The log's record of the replica's creation brings this back after a crash.
    opened_at_ = created_at_ = initial.applied.last.index;
    if (opened_at_ == 0) return absl::OkStatus();
    leveldb::WriteBatch batch;
    return Apply(batch, initial);
  }
  RETURN_IF_ERROR(bytes.status());
  ASSIGN_OR_RETURN(state_, DecodeState(*bytes));
  opened_at_ = state_.applied.last.index;
  env_.SetApplied(opened_at_);
  return absl::OkStatus();
}

absl::Status Store::Poison(const leveldb::Status& status, absl::string_view doing) {
  if (status.ok() || status.IsNotFound()) return FromLevelDb(status, doing);
  // After a failed background write LevelDB refuses every later one: it has to be opened again,
  // whatever the reason was.
  if (failure_.ok() && place_.metrics != nullptr) place_.metrics->failures.Add();
  failure_ = FromLevelDb(status, absl::StrCat(doing, " ", directory_));
  if (status.IsCorruption()) damage_.NoteUnreadable(failure_);
  return failure_;
}

absl::Status Store::ReadResult(const leveldb::Status& status, absl::string_view doing) {
  if (!status.IsCorruption()) return Poison(status, doing);
  absl::Status why = FromLevelDb(status, absl::StrCat(doing, " ", directory_));
  MarkDamaged(why);
  return why;
}

void Store::UpdatePause() {
  const int files_max = damage_.is_damaged() ? kLevelZeroFilesPausedMax : kLevelZeroFilesStop - 1;
  env_.PauseCompactions((damage_.is_damaged() || !compacts_) && LevelZeroFiles() <= files_max);
}

void Store::StopCompacting() {
  compacts_ = false;
  UpdatePause();
}

const absl::Status& Store::failure() {
  if (failure_.ok()) Poison(ToLevelDb(env_.write_failure()), "writing").IgnoreError();
  if (failure_.ok() && compaction_met_damage_)
    Poison(leveldb::Status::Corruption("a table file is unreadable"), "compacting").IgnoreError();
  return failure_;
}

// A write that failed has changed nothing that is read: LevelDB keeps in memory what it could not
// write out.
absl::Status Store::CheckReadable() const {
  return absl::IsResourceExhausted(failure_) ? absl::OkStatus() : failure_;
}

void Store::MarkDamaged(const absl::Status& why) {
  if (!IsUnreadable(why)) return Stop(why);
  if (!damage_.is_damaged() && place_.metrics != nullptr) place_.metrics->failures.Add();
  damage_.NoteUnreadable(why);
  UpdatePause();
}

// NOT_FOUND is what Get says of a key: a store that failed must not say it of all.
void Store::Stop(const absl::Status& why) {
  if (!CheckReadable().ok()) return;
  if (failure_.ok() && place_.metrics != nullptr) place_.metrics->failures.Add();
  failure_ = Annotate(MissingIsLost(why), directory_);
}

absl::Status Store::Apply(leveldb::WriteBatch& batch, const StoreState& next) {
  RETURN_IF_ERROR(failure_);
  CHECK_EQ(next.previous, state_.applied.last.index);
  CHECK_GE(next.applied.last.index, next.previous);
  if (MUTANT("applied-index-apart")) {
    leveldb::WriteBatch first;
    first.Put(StateKey(), EncodeState(next));
    RETURN_IF_ERROR(Poison(database_->Write(leveldb::WriteOptions(), &first), "writing"));
    // The reclaimer may freeze the memtable between any two writes.
    if (next.applied.last.index % 64 == 0) StartFlush();
  }
  batch.Put(StateKey(), EncodeState(next));
  env_.SetApplied(state_.applied.last.index);
  RETURN_IF_ERROR(Write(batch, "writing"));
  env_.AddReplayBytes(batch.ApproximateSize());
  state_ = next;
  if (MUTANT("first-record-not-copied") && env_.durable() < created_at_) {
    frozen_before_ = env_.memtable_number();
    frozen_state_ = next.applied;
  }
  if (env_.memtables().has_value() && env_.memtables()->ShouldFlush()) StartFlush();
  return absl::OkStatus();
}

absl::Status Store::WriteLocal(leveldb::WriteBatch& batch) {
  RETURN_IF_ERROR(failure_);
  env_.SetApplied(state_.applied.last.index);
  return Write(batch, "purging");
}

absl::Status Store::Write(leveldb::WriteBatch& batch, absl::string_view doing) {
  if (damage_.is_damaged()) UpdatePause();
  empty_ranges_.Written(batch);
  const leveldb::Status written = database_->Write(leveldb::WriteOptions(), &batch);
  if (written.ok()) {
    recent_items_.Written(batch);
    if (env_.memtables().has_value()) env_.memtables()->Add(MemtableBytesOf(batch));
  } else {
    recent_items_.Clear();
  }
  return Poison(written, doing);
}

// The new index may be lower than the old one, so the flush is tracked under the old one plus 1.
absl::Status Store::Rebase(leveldb::WriteBatch& batch, const StoreState& next) {
  // A copy opens at an older index if the last record of its MANIFEST is damaged.
  if (state_.applied.last.index < next.previous) {
    return absl::DataLossError(absl::StrCat(directory_, " ends at index ",
                                            state_.applied.last.index, ", before ", next.previous));
  }
  batch.Put(StateKey(), EncodeState(next));
  RETURN_IF_ERROR(WriteLocal(batch));
  ++state_.applied.last.index;
  return Flush();
}

void Store::Reclaim() {
  if (reclaimer_ == nullptr || !reclaimer_->has_work() || !failure().ok() || damage_.is_damaged())
    return;
  // Each piece freezes the memtable. If that had to wait, the applier's writes would wait behind
  // it.
  if (env_.has_frozen_memtable() || LevelZeroFiles() > kLevelZeroFilesCalm) return;
  reclaimer_->Advance(place_.file_system.FreeBytes(directory_).value_or(UINT64_MAX),
                      place_.budgets != nullptr && place_.budgets->memtables.IsDiskTight());
}

// The reclaimer has not seen the deletes from before a restart.
void Store::NoteSlowStep(const model::KeyRange& range, int64_t cost_us) {
  if (reclaimer_ == nullptr || cost_us < kCompactAfterStepMicros || !reclaimer_->IsIdle()) return;
  if (ApproximateBytes(range.start, range.limit) < kCompactAfterStepBytes) return;
  reclaimer_->Request({range.start.substr(0, model::kKeyPrefixBytes), range.limit});
}

// A range is compacted once reads have wasted as much time as that takes, so the total is at most
// twice the best possible. The read that crosses the threshold is likely to be a wasteful one.
void Store::NoteWaste(const VersionSkipper::Waste& waste) {
  const auto cost_us = static_cast<int64_t>(waste.steps / kDeadStepsPerMicro);
  if (reclaimer_ == nullptr || 4 * cost_us < place_.slow_step_us || !IsItemKey(waste.first) ||
      !IsItemKey(waste.last) || !reclaimer_->IsIdle())
    return;
  wasted_us_ += cost_us;
  if (wasted_us_ < kSlowStepsPerCompaction * place_.slow_step_us) return;
  const model::KeyRange range{RangeOfToken(waste.first).start, RangeOfToken(waste.last).limit};
  const uint64_t bytes =
      replay_bytes() +
      std::min(ApproximateBytes(), kNeighbourBytesMax + ApproximateBytes(range.start, range.limit));
  if (std::cmp_less(wasted_us_, bytes / kCompactedBytesPerMicro)) return;
  RARE_BRANCH("store: reads cause a compaction");
  wasted_us_ = 0;
  reclaimer_->Request(range);
}

absl::StatusOr<std::string> Store::Get(absl::string_view key) {
  RETURN_IF_ERROR(CheckReadable());
  if (const auto recent = recent_items_.Find(key)) {
    if (place_.metrics != nullptr) place_.metrics->recent_item_hits.Add();
    return std::string(*recent);
  }
  leveldb::ReadOptions options;
  options.verify_checksums = true;
  std::string value;
  if (MUTANT("miss-is-absent") && key.front() == static_cast<char>(model::KeySpace::kItem) &&
      ReadsWait() && !IsInMemory({.keys = {std::string(key)}}))
    return absl::NotFoundError("");
  const leveldb::Status found = database_->Get(options, SliceOf(key), &value);
  if (!found.ok()) return ReadResult(found, "reading");
  if (recent_items_.bytes_max() != 0 && key.front() == static_cast<char>(model::KeySpace::kItem))
    recent_items_.Add(key, value);
  return value;
}

bool Store::ReadsWait() const {
  return place_.budgets != nullptr && place_.budgets->reads != nullptr &&
         place_.budgets->reads->IsNeeded();
}

bool Store::IsInMemory(const Footprint& footprint) {
  if (footprint.is_blind || (footprint.keys.empty() && footprint.page.empty())) return true;
  if (place_.budgets->reads->ExpectsWait(footprint)) return false;
  leveldb::ReadOptions options;
  options.verify_checksums = true;  // the blocks stay in the cache
  std::string value;
  const auto is_cached = [&](const std::string& key) {
    return recent_items_.Find(key).has_value() || !database_->Get(options, key, &value).IsIOError();
  };
  return DiskReads::WithoutWaiting([&] {
    if (MUTANT("miss-is-damage") && !footprint.keys.empty()) Get(footprint.keys[0]).IgnoreError();
    if (std::ranges::all_of(footprint.keys, is_cached) && footprint.read_more)
      footprint.read_more(*Loader());
  });
}

const std::shared_ptr<SharedReader>& Store::Loader() {
  if (loader_ == nullptr) loader_ = std::make_shared<SharedReader>(*database_);
  return loader_;
}

void Store::Load(Footprint footprint, Executor& caller, Task done) {
  if (footprint.keys.size() == 1 && MUTANT("load-fills-recent-items")) {
    done = [this, key = footprint.keys[0], value = Loader()->Get(footprint.keys[0]),
            then = std::move(done)]() mutable {
      if (value.ok()) recent_items_.Add(key, *value);
      then();
    };
  }
  footprint.page.start = empty_ranges_.Skip(footprint.page.start);
  place_.budgets->reads->Load(Loader(), std::move(footprint), caller, std::move(done));
}

void Store::Prefetch(const model::KeyRange& keys, uint64_t bytes_max, uint32_t records_max) {
  if (keys.empty() || !ReadsWait()) return;
  place_.budgets->reads->Prefetch(Loader(), {.page = {empty_ranges_.Skip(keys.start), keys.limit},
                                             .records_max = records_max,
                                             .bytes_max = bytes_max});
}

std::unique_ptr<leveldb::Iterator> Store::NewIterator(bool fill_cache) {
  return empty_ranges_.Wrap(OpenIterator(*database_, fill_cache).live);
}

std::unique_ptr<leveldb::Iterator> Store::NewIterator(bool fill_cache,
                                                      const model::KeyRange& keys) {
  DatabaseIterator opened = OpenIterator(*database_, fill_cache);
  if (opened.versions != nullptr)
    opened.versions->Bound(keys.start, keys.limit, [this](const auto& waste) { NoteWaste(waste); });
  return empty_ranges_.Wrap(std::move(opened.live), keys.limit);
}

absl::Status Store::CheckIterator(const leveldb::Iterator& iterator) {
  RETURN_IF_ERROR(CheckReadable());
  return ReadResult(iterator.status(), "scanning");
}

absl::Status Store::FindSpace() const {
  FileSystem& files = place_.file_system;
  const uint64_t wanted = 2 * std::max<uint64_t>(place_.write_buffer_bytes, replay_bytes());
  // Where it would fail, even to try takes for a moment what is left from all others.
  const auto free = files.FreeBytes(directory_);
  if (free.ok() && *free < wanted) {
    return absl::ResourceExhaustedError(
        absl::StrCat(directory_, ": ", *free, " bytes are free of ", wanted));
  }
  // LevelDB's own numbers begin with 1. The name goes first: who is killed leaves nothing.
  const std::string path = JoinPath(directory_, "000000.dbtmp");
  ASSIGN_OR_RETURN(const auto file, files.OpenForWrite(path, WriteMode::kTruncate));
  RETURN_IF_ERROR(files.RemoveFile(path));
  RETURN_IF_ERROR(file->Preallocate(wanted));
  return file->Close();
}

uint64_t Store::ApproximateBytes() const { return ApproximateBytes("", "\xff"); }

uint64_t Store::ApproximateBytes(absl::string_view start, absl::string_view limit) const {
  const leveldb::Range range(SliceOf(start), SliceOf(limit));
  uint64_t bytes = 0;
  database_->GetApproximateSizes(&range, 1, &bytes);
  return bytes;
}

// By a write of no batch at all. (CompactRange of an empty range does so too, but then waits for a
// compaction of nothing, behind other databases'.)
absl::Status Store::FreezeMemtable() {
  UpdatePause();
  env_.SetApplied(state_.applied.last.index);
  const uint64_t before = env_.memtable_number();
  RETURN_IF_ERROR(Poison(database_->Write(leveldb::WriteOptions(), nullptr), "flushing"));
  if (const uint64_t number = env_.memtable_number(); number != before) {
    frozen_before_ = number;
    frozen_state_ = state_.applied;
  }
  return absl::OkStatus();
}

int Store::LevelZeroFiles() const {
  std::string text;
  int files = 0;
  CHECK(database_->GetProperty("leveldb.num-files-at-level0", &text) &&
        absl::SimpleAtoi(text, &files));
  return files;
}

// After a failed compaction nothing is scheduled, and freezing returns that failure at once.
bool Store::CanFreeze() const {
  return env_.IsIdle() || (!env_.has_frozen_memtable() && LevelZeroFiles() < kLevelZeroFilesStop);
}

void Store::StartFlush() {
  if (failure().ok() && CanFreeze()) FreezeMemtable().IgnoreError();
}

bool Store::IsCongested() {
  if (!env_.memtables().has_value()) return false;
  // A replica that catches up writes faster than compactions free overwritten values. Once those
  // have filled the disk, no compaction can run again.
  const bool awaits_room = place_.budgets->memtables.IsDiskTight() && !env_.IsIdle();
  return (awaits_room || env_.memtables()->IsFull()) && failure().ok();
}

void Store::Maintain(bool leads) {
  damage_.Save();
  UpdatePause();
  if (!env_.memtables().has_value()) return;
  MemtableBudget::Account& account = *env_.memtables();
  const MemtableBudget& budget = place_.budgets->memtables;
  if (!failure().ok()) {
    // No flush will free its memtables, so the other stores must not wait for one.
    account.Frozen();
    account.Flushed();
    return account.set_debt(0);
  }
  // An idle database with a frozen memtable has failed, which the attempt reveals.
  if (account.ShouldFlush() || (env_.IsIdle() && env_.has_frozen_memtable())) StartFlush();
  account.set_can_flush(CanFreeze());
  env_.set_urgency(env_.IsIdle() ? 0 : LevelZeroFiles());
  Pace(leads);
  const double fill =
      static_cast<double>(account.bytes()) / static_cast<double>(budget.memtable_bytes_max());
  account.set_debt(leads ? std::max(pace_.debt(), 2 * (fill - 1)) : 0);
  recent_items_.Resize(std::min(
      std::bit_floor(place_.budgets->recent_items_bytes / budget.stores()), kRecentItemsBytesMax));
}

void Store::Pace(bool leads) {
  const bool is_busy = !env_.IsIdle();
  if (!leads || !is_busy) pace_.ClearDebt();
  const Instant now = place_.clock.Now();
  const Duration elapsed = HolderElapsed(paced_, now);
  if (elapsed < CompactionPace::kPeriod) return;
  paced_ = now;
  const MemtableBudget::Account& account = *env_.memtables();
  pace_.Measure({account.total_bytes(), env_.table_bytes(), env_.disk_wait()}, is_busy, elapsed);
  if (leads && is_busy) pace_.Adjust({Measure(), account.bytes(), account.ExpectedFlushBytes()});
}

void Store::Checkpoint() {
  if (!CanCheckpoint()) return;
  RARE_BRANCH("store: a memtable is written out before it is full");
  FreezeMemtable().IgnoreError();  // failure() has it
}

absl::Status Store::Flush() {
  RETURN_IF_ERROR(failure_);
  const replication::Index target = state_.applied.last.index;
  const auto is_written_out = [this, target] {
    return (target == created_at_ ? env_.durable() : durable()) >= target;
  };
  if (is_written_out()) return absl::OkStatus();
  // LevelDB ignores a request to flush that it groups with a concurrent write of the reclaimer.
  for (int attempt = 0; attempt < kFlushAttemptsMax; ++attempt) {
    RETURN_IF_ERROR(FreezeMemtable());
    env_.AwaitDurable(target);
    if (is_written_out()) return absl::OkStatus();
    RETURN_IF_ERROR(failure());
  }
  // What was read and found damaged is told by the next write.
  leveldb::WriteBatch empty;
  const leveldb::Status why = database_->Write(leveldb::WriteOptions(), &empty);
  return Poison(why.ok() ? leveldb::Status::IOError("the memtable was not flushed") : why,
                "flushing");
}

// LevelDB says how much a level holds in whole megabytes only, and lists its files exactly, as
// " number:bytes[first key .. last key]" under "--- level N ---". A key may hold a line's end: what
// follows it then is no such line.
void Store::ForEachTable(
    absl::FunctionRef<void(size_t level, uint64_t number, uint64_t bytes)> visit) const {
  std::string text;
  if (!database_->GetProperty("leveldb.sstables", &text)) return;
  size_t level = 0;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    absl::string_view rest = line;
    if (absl::ConsumePrefix(&rest, "--- level ")) {
      if (!absl::SimpleAtoi(rest.substr(0, rest.find(' ')), &level)) break;
      continue;
    }
    const size_t colon = line.find(':'), bracket = line.find('[');
    uint64_t number = 0, bytes = 0;
    if (level >= kStorageLevels || colon == line.npos || bracket == line.npos || bracket < colon ||
        !absl::SimpleAtoi(line.substr(0, colon), &number) ||
        !absl::SimpleAtoi(line.substr(colon + 1, bracket - colon - 1), &bytes)) {
      continue;
    }
    visit(level, number, bytes);
  }
}

std::string Store::TablePath(uint64_t number) const {
  return JoinPath(directory_, absl::StrFormat("%06d.ldb", number));
}

std::vector<std::string> Store::LiveFiles() const {
  std::vector<std::string> files;
  if (!CheckReadable().ok()) return files;
  ForEachTable([&](size_t, uint64_t number, uint64_t) { files.push_back(TablePath(number)); });
  const auto current =
      ReadFile(place_.file_system, JoinPath(directory_, "CURRENT"), kCurrentBytesMax);
  if (current.ok()) files.push_back(JoinPath(directory_, absl::StripSuffix(*current, "\n")));
  return files;
}

StorageSize Store::Measure() const {
  StorageSize size;
  ForEachTable([&size](size_t level, uint64_t, uint64_t bytes) {
    ++size.files[level];
    size.bytes[level] += bytes;
  });
  std::string text;
  // The property counts the cache too, which all databases share.
  uint64_t usage = 0;
  const uint64_t cached = place_.block_cache == nullptr ? 0 : place_.block_cache->TotalCharge();
  if (database_->GetProperty("leveldb.approximate-memory-usage", &text) &&
      absl::SimpleAtoi(text, &usage)) {
    size.memtable_bytes = usage - std::min(usage, cached);
  }
  return size;
}

}  // namespace ringleader
