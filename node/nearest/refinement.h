// Finds the matches of a search by reading and scoring the candidates of a cell scan, the most
// promising first, until few better entries are expected among the rest. Not thread-safe.
#ifndef RINGLEADER_NODE_NEAREST_REFINEMENT_H_
#define RINGLEADER_NODE_NEAREST_REFINEMENT_H_

#include <memory>
#include <optional>
#include <vector>

#include "node/nearest/cell_scan.h"

namespace ringleader::nearest {

class Refinement {
 public:
  // Reads every entry if `cells` is null. `entries` must exist during each step.
  Refinement(const Options& options, const EntryTable& entries, std::shared_ptr<const Cells> cells,
             Query query);

  // Does one slice of work, and returns whether the matches are final.
  bool Step(Reader read);
  const std::vector<Match>& matches() const { return best_.matches(); }

 private:
  // Each of these returns false if it has nothing more to offer.
  bool QueueNextSlots();
  bool QueueCandidates();
  bool WidenScan();

  void ReportAudit();
  void QueueSlots(std::span<const Slot> slots);
  void Read(const Estimate& candidate, Reader read);
  // Returns the cost that an entry must beat. Requires best_.full().
  double Threshold() const { return cells_->space().CostOf(matches().back().score); }

  Options options_;
  const EntryTable& entries_;
  std::shared_ptr<const Cells> cells_;
  Query query_;
  Point point_;
  bool all_scores_equal_ = false;
  std::optional<CellScan> scan_;  // absent if every entry is read
  float depth_ = 1;
  std::vector<std::pair<double, Slot>> audited_;  // the cost of each entry that an audit has read
  size_t slots_left_;                             // to be read without a scan
  std::vector<Estimate> queue_;                   // to be read next, from the back
  std::vector<bool> is_read_;                     // by slot
  size_t reads_ = 0;
  size_t rejections_ = 0;
  Estimate tie_;  // the last candidate that scored the same as the worst match
  // The standard errors overrate a candidate's chance, because most entries are not near the query.
  // These fading sums compare the predicted and the actual successes of recent reads.
  float predicted_ = 0;
  float succeeded_ = 0;
  std::optional<double> queue_threshold_;  // for which the queue's successes were predicted
  std::vector<float> vector_;
  BestMatches best_;
};

}  // namespace ringleader::nearest

#endif  // RINGLEADER_NODE_NEAREST_REFINEMENT_H_
