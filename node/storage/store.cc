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
#include "node/storage/leveldb_slice.h"
#include "node/storage/reads/read_pool.h"
#include "node/storage/reads/shared_reader.h"

namespace ringleader {
namespace {

constexpr size_t kTableBlockBytes = 4096;
constexpr int kBloomBitsPerKey = 10;
// Two more memtables may be flushed before a damaged store looks again.
constexpr int kLevelZeroFilesPausedMax = kLevelZeroFilesStop - 3;
// A compaction needs room for up to 25 files, so only a large disk gets large ones.
constexpr size_t kLargeTableBytes = 8 << 20;
constexpr uint64_t kLargeTablesFreeBytesMin = uint64_t{8} << 30;
constexpr uint64_t kRecentItemsBytesMax = 4 << 20;
// A step of this length and size has passed tens of thousands of deleted keys.
constexpr int64_t kCompactAfterStepMicros = 10'000;
constexpr uint64_t kCompactAfterStepBytes = 256 << 10;

// Tables without a filter stay readable, and older builds ignore the filter.
const leveldb::FilterPolicy* BloomFilter() {
  static const leveldb::FilterPolicy* const policy =
      leveldb::NewBloomFilterPolicy(kBloomBitsPerKey);
  return policy;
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
  StorageBudgets* const budgets = place_.budgets;
  // With a budget, flushes start at half of the size at which a write may block.
  database_ = std::make_unique<Database>(
      env_, Database::Options{.clock = place_.clock,
                              .buffer_bytes_max = budgets != nullptr
                                                      ? 2 * budgets->memtables.memtable_bytes_max()
                                                      : place_.write_buffer_bytes,
                              .slow_step_us = place_.slow_step_us,
                              .budget = budgets != nullptr ? &budgets->memtables : nullptr,
                              .metrics = place_.metrics});
  leveldb::Options options;
  options.create_if_missing = true;
  options.paranoid_checks = true;
  if (budgets != nullptr) {
    if (!place_.keeps_files_small &&
        place_.file_system.FreeBytes(directory_).value_or(0) >= kLargeTablesFreeBytesMin)
      options.max_file_size = kLargeTableBytes;
    options.max_open_files =
        budgets->tables.TablesMax(budgets->memtables.stores(), options.max_file_size);
  }
  options.block_cache = place_.block_cache;
  options.block_size = kTableBlockBytes;
  options.filter_policy = BloomFilter();
  const leveldb::Status opened = database_->Open(options, directory_);
  if (opened.ok() && place_.reclaims != nullptr)
    reclaimer_ = std::make_unique<Reclaimer>(*database_, *place_.reclaims, place_.clock);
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
    opened_at_ = initial.applied.last.index;
    if (opened_at_ == 0) return absl::OkStatus();
    leveldb::WriteBatch batch;
    return Apply(batch, initial);
  }
  RETURN_IF_ERROR(bytes.status());
  ASSIGN_OR_RETURN(state_, DecodeState(*bytes));
  opened_at_ = state_.applied.last.index;
  database_->SetOpenedState(state_.applied);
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
  if (failure_.ok()) Poison(database_->failure(), "writing").IgnoreError();
  return failure_;
}

// A failed write has changed nothing, and a memtable that could not be flushed stays in memory.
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
    RETURN_IF_ERROR(Poison(database_->Write(first), "writing"));
    // The reclaimer may freeze the memtable between any two writes.
    if (next.applied.last.index % 64 == 0) StartFlush();
  }
  batch.Put(StateKey(), EncodeState(next));
  RETURN_IF_ERROR(Write(batch, "writing"));
  AddReplayBytes(batch.ApproximateSize());
  state_ = next;
  if (database_->account().has_value() && database_->account()->ShouldFlush()) StartFlush();
  return absl::OkStatus();
}

absl::Status Store::WriteLocal(leveldb::WriteBatch& batch) {
  RETURN_IF_ERROR(failure_);
  return Write(batch, "purging");
}

absl::Status Store::Write(leveldb::WriteBatch& batch, absl::string_view doing) {
  if (damage_.is_damaged()) UpdatePause();
  const leveldb::Status written = database_->Write(batch);
  if (written.ok()) recent_items_.Written(batch);
  return Poison(written, doing);
}

absl::Status Store::Rebase(leveldb::WriteBatch& batch, const StoreState& next) {
  // A copy opens at an older index if the last record of its MANIFEST is damaged.
  if (state_.applied.last.index < next.previous) {
    return absl::DataLossError(absl::StrCat(directory_, " ends at index ",
                                            state_.applied.last.index, ", before ", next.previous));
  }
  batch.Put(StateKey(), EncodeState(next));
  RETURN_IF_ERROR(WriteLocal(batch));
  return Poison(database_->Flush(), "flushing");
}

void Store::Reclaim() {
  if (reclaimer_ == nullptr || !reclaimer_->has_work() || !failure().ok() || damage_.is_damaged())
    return;
  // Each piece adds two files to level 0.
  if (LevelZeroFiles() > kLevelZeroFilesCalm) return;
  reclaimer_->Advance(place_.file_system.FreeBytes(directory_).value_or(UINT64_MAX),
                      place_.budgets != nullptr && place_.budgets->memtables.IsDiskTight());
}

// The reclaimer has not seen the deletes from before a restart.
void Store::NoteSlowStep(const model::KeyRange& range, int64_t cost_us) {
  if (reclaimer_ == nullptr || cost_us < kCompactAfterStepMicros || !reclaimer_->IsIdle()) return;
  if (ApproximateBytes(range.start, range.limit) < kCompactAfterStepBytes) return;
  const std::string items(1, static_cast<char>(model::KeySpace::kItem));
  const std::string start = std::max(items, range.start.substr(0, model::kKeyPrefixBytes));
  if (start < range.limit) reclaimer_->Request({start, range.limit});
}

absl::StatusOr<std::string> Store::Get(absl::string_view key) {
  RETURN_IF_ERROR(CheckReadable());
  if (const auto recent = recent_items_.Find(key)) {
    if (place_.metrics != nullptr) place_.metrics->recent_item_hits.Add();
    return std::string(*recent);
  }
  std::string value;
  if (MUTANT("miss-is-absent") && key.front() == static_cast<char>(model::KeySpace::kItem) &&
      ReadsWait() && !IsInMemory({.keys = {std::string(key)}}))
    return absl::NotFoundError("");
  const leveldb::Status found = database_->Get(key, &value);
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
  std::string value;
  const auto is_cached = [&](const std::string& key) {
    return recent_items_.Find(key).has_value() || !database_->Get(key, &value).IsIOError();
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
  place_.budgets->reads->Load(Loader(), std::move(footprint), caller, std::move(done));
}

void Store::Prefetch(const model::KeyRange& keys, uint64_t bytes_max, uint32_t records_max) {
  if (keys.empty() || !ReadsWait()) return;
  place_.budgets->reads->Prefetch(
      Loader(), {.page = keys, .records_max = records_max, .bytes_max = bytes_max});
}

std::unique_ptr<leveldb::Iterator> Store::NewIterator(bool fill_cache, model::KeyRange keys) {
  return database_->NewIterator(
      fill_cache, std::move(keys),
      [this](const model::KeyRange& range, int64_t cost_us) { NoteSlowStep(range, cost_us); });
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

void Store::StartFlush() {
  UpdatePause();
  if (failure().ok()) database_->StartFlush();
}

bool Store::IsCongested() {
  if (!database_->account().has_value()) return false;
  // A replica that catches up writes faster than compactions free overwritten values. Once those
  // have filled the disk, no compaction can run again.
  const bool awaits_room = place_.budgets->memtables.IsDiskTight() && !env_.IsIdle();
  return (awaits_room || database_->account()->IsFull()) && failure().ok();
}

void Store::Maintain(bool leads) {
  damage_.Save();
  UpdatePause();
  if (!database_->account().has_value()) return;
  MemtableBudget::Account& account = *database_->account();
  const MemtableBudget& budget = place_.budgets->memtables;
  if (!failure().ok()) {
    // No flush will free its memtables, so the other stores must not wait for one.
    account.Frozen();
    account.Flushed();
    return account.set_debt(0);
  }
  if (account.ShouldFlush()) StartFlush();
  account.set_can_flush(database_->CanStartFlush());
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
  const MemtableBudget::Account& account = *database_->account();
  pace_.Measure({account.total_bytes(), env_.table_bytes(), env_.disk_wait()}, is_busy, elapsed);
  if (leads && is_busy) pace_.Adjust({Measure(), account.bytes(), account.ExpectedFlushBytes()});
}

void Store::Checkpoint() {
  if (!CanCheckpoint()) return;
  RARE_BRANCH("store: a memtable is written out before it is full");
  StartFlush();
}

absl::Status Store::Flush() {
  RETURN_IF_ERROR(failure_);
  if (database_->flushed_index() >= state_.applied.last.index) return absl::OkStatus();
  UpdatePause();
  return Poison(database_->Flush(), "flushing");
}

// LevelDB says how much a level holds in whole megabytes only, and lists its files exactly, as
// " number:bytes[first key .. last key]" under "--- level N ---". A key may hold a line's end: what
// follows it then is no such line.
void Store::ForEachTable(
    absl::FunctionRef<void(size_t level, uint64_t number, uint64_t bytes)> visit) const {
  const std::string text = database_->Property("leveldb.sstables");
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
  size.memtable_bytes = database_->BufferBytes();
  return size;
}

}  // namespace ringleader
