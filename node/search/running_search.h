// RunningSearch collects the matches of one search, either from a scan or from a search structure.
// Each match's item and score come from the same stored entry.
//
// Threads: one at a time, except for Abandon.
#ifndef RINGLEADER_NODE_SEARCH_RUNNING_SEARCH_H_
#define RINGLEADER_NODE_SEARCH_RUNNING_SEARCH_H_

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "node/search/search_plan.h"
#include "node/storage/reads/shared_reader.h"

namespace ringleader {

class RunningSearch {
 public:
  // Errors of the request are in the response. CANCELLED: the search can be repeated. Any other
  // status means that the store is damaged.
  using Done = absl::AnyInvocable<void(absl::StatusOr<data::v1::Response>)>;

  RunningSearch(std::unique_ptr<const SearchPlan> plan, Done done)
      : plan_(std::move(plan)),
        done_(std::move(done)),
        scanned_(DistanceOf(plan_->group.definition), plan_->query.count) {}

  // Considers one entry of a scan. `entry` is the decoded `value`.
  void Offer(absl::string_view key, absl::string_view value, const VectorEntry& entry);
  // Searches the structure for one slice. Returns true when the search is complete.
  absl::StatusOr<bool> Step(const nearest::Index& structure, SharedReader& store);

  // One of these ends the search, unless it is abandoned.
  void Finish(SharedReader& store) { End(MakeResponse(store)); }
  void Fail(const absl::Status& status) { End(status); }

  // States that nobody waits for the response any more.
  void Abandon() { is_abandoned_ = true; }
  bool is_abandoned() const { return is_abandoned_; }
  size_t steps() const { return steps_; }
  uint64_t scored() const { return scored_; }

 private:
  const std::vector<nearest::Match>& matches() const {
    return structured_.has_value() ? structured_->matches() : scanned_.matches();
  }
  absl::StatusOr<bool> ReadCandidate(absl::string_view key, SharedReader& store,
                                     std::span<float> vector);
  void Keep(absl::string_view key, std::string value);
  void ForgetBeaten();
  void End(absl::StatusOr<data::v1::Response> result);
  absl::StatusOr<data::v1::Response> MakeResponse(SharedReader& store);

  const std::unique_ptr<const SearchPlan> plan_;
  Done done_;
  std::atomic<bool> is_abandoned_ = false;
  nearest::BestMatches scanned_;
  std::optional<nearest::Search> structured_;
  // The stored values of possible matches, by key. Those that do not fit are read again at the end.
  std::map<std::string, std::string> kept_;
  size_t kept_bytes_ = 0;
  size_t steps_ = 0;
  uint64_t scored_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_SEARCH_RUNNING_SEARCH_H_
