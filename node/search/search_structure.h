// SearchStructure builds the nearest::Index of one group from its stored entries, and keeps it
// current. It works in slices, and holds a share of the node's memory budget.
//
// Threads: the executor of its group. Others may search the index while that does not change it.
#ifndef RINGLEADER_NODE_SEARCH_SEARCH_STRUCTURE_H_
#define RINGLEADER_NODE_SEARCH_SEARCH_STRUCTURE_H_

#include <deque>
#include <string>
#include <vector>

#include "node/search/search_plan.h"
#include "node/search/search_pool.h"
#include "node/storage/reads/shared_reader.h"

namespace ringleader {

class SearchStructure {
 public:
  // All three must outlive the object.
  SearchStructure(const VectorGroup& group, SharedReader& store, SearchPool& pool);
  ~SearchStructure();
  SearchStructure(const SearchStructure&) = delete;
  SearchStructure& operator=(const SearchStructure&) = delete;

  // Queues the keys of entries that were written or deleted.
  void NoteChanges(std::vector<std::string> keys);
  // Brings the index up to date with the oldest of them.
  absl::Status ApplySomeChanges();
  // Loads or clusters some entries.
  absl::Status Maintain();
  // Updates its share of the budget. After false, the structure must be dropped.
  bool FitsBudget();

  // The index has all changes that were noted at some time once applied() has reached noted() of
  // that time.
  uint64_t noted() const { return applied_ + changes_.size(); }
  uint64_t applied() const { return applied_; }
  bool has_changes() const { return !changes_.empty(); }
  bool has_work() const { return !is_ready_ || !changes_.empty() || index_.NeedsMaintenance(); }
  // Returns true once all entries have been loaded and clustered.
  bool is_ready() const { return is_ready_; }
  const nearest::Index& index() const { return index_; }

 private:
  absl::Status Put(absl::string_view key, absl::string_view value);
  absl::Status ReadVector(absl::string_view key, std::span<float> vector);

  const VectorGroup& group_;
  SharedReader& store_;
  SearchPool& pool_;
  nearest::Index index_;
  model::KeyRange unloaded_;
  bool is_ready_ = false;
  std::deque<std::string> changes_;
  uint64_t applied_ = 0;
  uint64_t change_bytes_ = 0;
  uint64_t budgeted_bytes_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_SEARCH_SEARCH_STRUCTURE_H_
