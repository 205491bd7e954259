#include "node/search/group_searcher.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/probes/rare_branches.h"

namespace ringleader {
namespace {

constexpr size_t kSearchesOfGroupMax = 16;  // that run at once, by each method
// A search may miss an entry whose vector changes between its slices. Changes therefore wait for
// it, but only for this many slices, because later searches wait for the changes.
constexpr size_t kUndisturbedSlices = 16;
// A slice of maintenance takes several times as long as one of a search.
constexpr size_t kSlicesPerMaintenance = 16;
// Scans get more of the thread than the first build, so that they end before their deadlines.
constexpr size_t kScanSlicesPerMaintenance = 8;
// A structure that did not fit is tried again after this time.
constexpr Duration kStructureRetryPause = std::chrono::seconds(30);

absl::Status StructureDropped() { return absl::CancelledError("the search structure was dropped"); }

}  // namespace

void GroupSearcher::PostSearch(std::shared_ptr<RunningSearch> search) {
  ++queued_;
  executor_.Post([this, self = shared_from_this(), search = std::move(search)] {
    --queued_;
    waiting_.push_back({search, structure_ != nullptr ? structure_->noted() : 0});
    Work();
  });
}

void GroupSearcher::PostChanges(std::vector<std::string> keys) {
  executor_.Post([this, self = shared_from_this(), keys = std::move(keys)]() mutable {
    if (structure_ == nullptr) return;
    structure_->NoteChanges(std::move(keys));
    Work();
  });
}

void GroupSearcher::PostClose() {
  executor_.Post(
      [self = shared_from_this()] { self->FailAll(absl::CancelledError("the group is closed")); });
}

void GroupSearcher::Work() {
  if (is_work_posted_) return;
  const auto is_abandoned = [](const auto& search) {
    if (!search->is_abandoned()) return false;
    search->Fail(absl::CancelledError("the search was abandoned"));
    return true;
  };
  std::erase_if(structured_, is_abandoned);
  std::erase_if(scanning_, is_abandoned);
  while (!waiting_.empty() && waiting_.front().search->is_abandoned()) waiting_.pop_front();
  absl::Status status = AdvanceStructure();
  if (status.ok()) AdvanceStructured();
  if (status.ok()) status = AdvanceScan();
  if (!status.ok()) FailAll(status);
  // The end of a lent slice continues the work.
  is_work_posted_ =
      lent_ == 0 && (!waiting_.empty() || !structured_.empty() || !scanning_.empty() ||
                     (structure_ != nullptr && structure_->has_work()));
  if (!is_work_posted_) return;
  executor_.Post([self = shared_from_this()] {
    self->is_work_posted_ = false;
    self->Work();
  });
}

absl::Status GroupSearcher::AdvanceStructure() {
  if (structure_ == nullptr || lent_ > 0 || !structure_->has_work()) return absl::OkStatus();
  const auto is_long = [](const auto& search) { return search->steps() >= kUndisturbedSlices; };
  if (std::ranges::all_of(structured_, is_long)) RETURN_IF_ERROR(structure_->ApplySomeChanges());
  if ((structured_.empty() && scanning_.empty() && waiting_.empty()) ||
      slices_since_maintenance_ >= kSlicesPerMaintenance) {
    slices_since_maintenance_ = 0;
    RETURN_IF_ERROR(structure_->Maintain());
  }
  if (structure_->FitsBudget()) return absl::OkStatus();
  RARE_BRANCH("search: a structure does not fit");
  for (const auto& search : std::exchange(structured_, {})) search->Fail(StructureDropped());
  DropStructure();
  return absl::OkStatus();
}

void GroupSearcher::AdvanceStructured() {
  if (!has_ready_structure()) return;
  const bool is_change_due =
      structure_->has_changes() ||
      (structure_->has_work() && slices_since_maintenance_ >= kSlicesPerMaintenance);
  if (lent_ > 0 && is_change_due) return;
  while (!waiting_.empty() && waiting_.front().changes <= structure_->applied() &&
         structured_.size() + lent_ < kSearchesOfGroupMax) {
    structured_.push_back(std::move(waiting_.front().search));
    waiting_.pop_front();
  }
  slices_since_maintenance_ += structured_.size();
  if (structured_.size() == 1 && lent_ == 0 && queued_ == 0) {
    if (Step(*structured_.front(), *structure_)) structured_.clear();
    return;
  }
  for (; !structured_.empty(); structured_.pop_front()) Lend(std::move(structured_.front()));
}

bool GroupSearcher::Step(RunningSearch& search, const SearchStructure& structure) {
  const absl::StatusOr<bool> is_complete = search.Step(structure.index(), *store_);
  if (!is_complete.ok()) {
    search.Fail(is_complete.status());
  } else if (*is_complete) {
    RARE_BRANCH("search: a structure is used");
    Finish(search, pool_.counters().structure_searches);
  }
  return is_complete.value_or(true);
}

void GroupSearcher::Lend(std::shared_ptr<RunningSearch> search) {
  RARE_BRANCH("search: a slice is lent");
  ++lent_;
  pool_.NextExecutor().Post([this, self = shared_from_this(), structure = structure_,
                             search = std::move(search)] {
    executor_.Post([this, self, structure, search, has_ended = Step(*search, *structure)] {
      --lent_;
      if (!has_ended)
        structure == structure_ ? structured_.push_back(search) : search->Fail(StructureDropped());
      Work();
    });
  });
}

absl::Status GroupSearcher::AdvanceScan() {
  if (scanning_.empty()) {
    if (waiting_.empty() || has_ready_structure()) return absl::OkStatus();
    for (; !waiting_.empty() && scanning_.size() < kSearchesOfGroupMax; waiting_.pop_front())
      scanning_.push_back(std::move(waiting_.front().search));
    unscanned_ = group_.keys;
    scanned_entries_ = 0;
  }
  const auto offer = [this](absl::string_view key, absl::string_view value) -> absl::Status {
    ASSIGN_OR_RETURN(const VectorEntry entry, VectorEntry::Decode(value, group_.definition));
    ++scanned_entries_;
    for (const auto& search : scanning_)
      search->Offer(key.substr(group_.prefix.size()), value, entry);
    return absl::OkStatus();
  };
  // Only the structure can serve more searches than the next scan takes, so the build then hurries.
  const bool keeps_up = waiting_.size() <= kSearchesOfGroupMax;
  slices_since_maintenance_ += kSlicesPerMaintenance / (keeps_up ? kScanSlicesPerMaintenance : 1);
  RETURN_IF_ERROR(store_->VisitSome(unscanned_, pool_.options().slice_bytes, offer));
  if (scanned_entries_ > pool_.options().scanned_entries_max && structure_ == nullptr)
    BuildStructure();
  if (!unscanned_.empty()) return absl::OkStatus();
  for (const auto& search : std::exchange(scanning_, {})) Finish(*search, pool_.counters().scans);
  return absl::OkStatus();
}

void GroupSearcher::BuildStructure() {
  is_large_ = true;
  if (!dropped_.has_value() ||
      WaiterElapsed(*dropped_, pool_.clock().Now()) >= kStructureRetryPause)
    structure_ = std::make_shared<SearchStructure>(group_, *store_, pool_);
}

void GroupSearcher::DropStructure() {
  structure_.reset();
  dropped_ = pool_.clock().Now();
  for (Waiting& waiting : waiting_) waiting.changes = 0;
}

void GroupSearcher::Finish(RunningSearch& search, StripedCounter& method) {
  method.Add();
  pool_.counters().scored_entries.Add(search.scored());
  search.Finish(*store_);
}

void GroupSearcher::FailAll(const absl::Status& status) {
  for (const Waiting& waiting : std::exchange(waiting_, {})) waiting.search->Fail(status);
  for (const auto& search : std::exchange(structured_, {})) search->Fail(status);
  for (const auto& search : std::exchange(scanning_, {})) search->Fail(status);
  DropStructure();
}

}  // namespace ringleader
