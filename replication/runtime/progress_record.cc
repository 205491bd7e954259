#include "replication/runtime/progress_record.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/logging.h"
#include "common/base/status.h"
#include "replication/runtime/number_file.h"

namespace ringleader::replication {

ProgressRecord::ProgressRecord(FileSystem& file_system, const std::string& directory)
    : file_system_(file_system), path_(JoinPath(directory, "progress")) {
  const absl::StatusOr<std::vector<uint64_t>> numbers = LoadNumbers(file_system_, path_);
  if (!numbers.ok()) {
    LogWarning("the record of progress is ignored: ", numbers.status().ToString());
    return;
  }
  counter_at_start_ = counter_ = numbers->empty() ? 0 : numbers->front();
  for (size_t i = 1; i + 2 < numbers->size(); i += 3)
    at_start_[(*numbers)[i]] = {(*numbers)[i + 1], (*numbers)[i + 2]};
  saved_ = at_start_;
}

LogPosition ProgressRecord::CommittedAtStart(GroupId group) const {
  const auto found = at_start_.find(group);
  return found == at_start_.end() ? LogPosition() : found->second;
}

absl::Status ProgressRecord::Save(const Positions& committed, uint64_t counter_min,
                                  bool is_checked) {
  // With a counter of 0 in its place, the next process would pass for an older copy.
  if (!counter_at_start_.has_value() && !is_checked && counter_min == 0) return absl::OkStatus();
  Positions next = saved_;
  for (const auto& [group, position] : committed) next[group] = std::max(next[group], position);
  if (next == saved_ && counter_ >= counter_min) return absl::OkStatus();
  std::vector<uint64_t> numbers = {std::max(counter_ + (is_checked ? 1 : 0), counter_min)};
  for (const auto& [group, position] : next)
    numbers.insert(numbers.end(), {group, position.term, position.index});
  RETURN_IF_ERROR(SaveNumbers(file_system_, path_, numbers));
  saved_ = std::move(next);
  counter_ = numbers.front();
  return absl::OkStatus();
}

}  // namespace ringleader::replication
