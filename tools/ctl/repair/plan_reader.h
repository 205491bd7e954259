// PlanReader reads all rows of a SELECT in no particular order. A scan has several segments at
// once. Its pages are small, because other requests wait while a node reads one.
//
// Methods block. Thread-compatible.
#ifndef RINGLEADER_CTL_REPAIR_PLAN_READER_H_
#define RINGLEADER_CTL_REPAIR_PLAN_READER_H_

#include <cstdint>
#include <string>
#include <vector>

#include "client/connection/connection.h"
#include "model/partiql/plan.h"

namespace ringleader::ctl {

class PlanReader {
 public:
  // `connection` must outlive the object. It waits out an outage for `patience`.
  PlanReader(client::Connection& connection, const model::partiql::Plan& plan, uint64_t table_id,
             Duration patience);

  bool done() const { return segments_.empty(); }

  // Returns the rows of the next page of each segment. `plan` may differ from the first one in its
  // columns. With `counts_only`, the nodes return no items, so the plan must have no columns and
  // leave no condition to its RowSelector.
  absl::StatusOr<std::vector<Item>> Next(const model::partiql::Plan& plan,
                                         bool counts_only = false);

  // Return the numbers of rows and of items that were read so far.
  uint64_t rows() const { return rows_; }
  uint64_t scanned() const { return scanned_; }

 private:
  struct Segment {
    uint32_t number = 0;
    std::string token = {};
  };

  // Leaves the segments that have failed in `waiting`, and returns the first error.
  absl::Status ReadPages(const model::partiql::Plan& plan, bool counts_only,
                         std::vector<Segment>& waiting, std::vector<Item>& rows);

  client::Connection& connection_;
  const uint64_t table_id_;
  const Duration patience_;
  std::vector<Segment> segments_;  // those that have not ended
  uint64_t rows_ = 0;
  uint64_t scanned_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_PLAN_READER_H_
