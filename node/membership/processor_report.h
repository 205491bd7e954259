// ProcessorReport measures the use of a node's cores and appliers, from which the metadata leader
// decides on splits.
//
// Threads: the node's executor.
#ifndef RINGLEADER_NODE_MEMBERSHIP_PROCESSOR_REPORT_H_
#define RINGLEADER_NODE_MEMBERSHIP_PROCESSOR_REPORT_H_

#include <functional>
#include <utility>
#include <vector>

#include "common/process/processor_meter.h"
#include "replication/runtime/runtime.h"
#include "ringleader/coordinator/v1/process_state.pb.h"

namespace ringleader {

class ProcessorReport {
 public:
  ProcessorReport(std::function<ProcessorShares()> measure, int compactors, const Instant& now)
      : measure_(std::move(measure)), measured_(now) {
    use_.set_compactors(static_cast<uint32_t>(compactors));
  }

  // Measures every few seconds.
  void Maintain(const Instant& now, const replication::Runtime& runtime);
  const coordinator::v1::ProcessorUse& use() const { return use_; }

 private:
  const std::function<ProcessorShares()> measure_;
  Instant measured_;
  std::vector<Duration> busy_;  // of each applier, until then
  coordinator::v1::ProcessorUse use_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_PROCESSOR_REPORT_H_
