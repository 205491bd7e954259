#include "jobs/snapshot/undo_queue.h"

#include "common/base/status.h"

namespace ringleader::snapshot {
namespace {

size_t MemoryOf(const std::string& position, const std::string& item) {
  constexpr size_t kOverheadBytes = 128;
  return kOverheadBytes + position.size() + item.size();
}

}  // namespace

absl::Status UndoQueue::Add(Undo undo) {
  const size_t bytes = MemoryOf(undo.position, undo.item);
  if (newest_.try_emplace(std::move(undo.position), std::move(undo.item)).second)
    newest_bytes_ += bytes;
  return newest_bytes_ > memory_bytes_max_ ? Spill() : absl::OkStatus();
}

absl::Status UndoQueue::Spill() {
  if (heads_.empty()) {
    file_ = {};
    runs_.clear();
  }
  const uint64_t first = file_.end();
  for (const auto& [position, item] : std::exchange(newest_, {})) {
    RETURN_IF_ERROR(file_.Append(position));
    RETURN_IF_ERROR(file_.Append(item));
  }
  newest_bytes_ = 0;
  runs_.push_back({first, file_.end()});
  return ReadHead(runs_.size() - 1);
}

absl::Status UndoQueue::ReadHead(size_t run) {
  if (runs_[run].next == runs_[run].end) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::string position, file_.Read(runs_[run].next));
  ASSIGN_OR_RETURN(std::string item, file_.Read(runs_[run].next));
  heads_.emplace(std::pair(std::move(position), run), std::move(item));
  return absl::OkStatus();
}

absl::StatusOr<std::optional<UndoQueue::Undo>> UndoQueue::Pop(const std::string& through) {
  std::optional<Undo> lowest;
  if (!heads_.empty()) lowest = {heads_.begin()->first.first, ""};
  if (!newest_.empty() && (!lowest.has_value() || newest_.begin()->first < lowest->position))
    lowest = {newest_.begin()->first, ""};
  if (!lowest.has_value() || lowest->position > through) return std::nullopt;
  // The states of the position are visited from the newest to the oldest, which stays.
  if (auto newest = newest_.extract(lowest->position); !newest.empty()) {
    newest_bytes_ -= MemoryOf(newest.key(), newest.mapped());
    lowest->item = std::move(newest.mapped());
  }
  while (!heads_.empty() && heads_.begin()->first.first == lowest->position) {
    auto head = heads_.extract(std::prev(heads_.upper_bound({lowest->position, SIZE_MAX})));
    lowest->item = std::move(head.mapped());
    RETURN_IF_ERROR(ReadHead(head.key().second));
  }
  return lowest;
}

}  // namespace ringleader::snapshot
