// CallPath is what the calls of all protocols share in one process: the budget of memory, the
// admission, and the counts (gateway/design.md). Its calls keep it alive. Thread-safe.
#ifndef RINGLEADER_GATEWAY_CALLS_CALL_PATH_H_
#define RINGLEADER_GATEWAY_CALLS_CALL_PATH_H_

#include <memory>
#include <string>

#include "client/serving/activity/activity.h"
#include "common/env/executor.h"
#include "common/flow/byte_budget.h"
#include "gateway/calls/call_memory.h"
#include "gateway/calls/request_admission.h"

namespace ringleader::gateway {

// Begins the name under which a table is admitted if a request gives only its id.
inline constexpr char kTableIdMark = '#';

class CallPath {
 public:
  // The executor stops before Close, and the other two outlive that call.
  CallPath(std::shared_ptr<flow::ByteBudget> budget, serving::Activity& activity,
           Executor& executor);

  // Returns the budget for a process with the memory of SetBufferMemory.
  static std::shared_ptr<flow::ByteBudget> NewBudget(const Clock& clock);

  // Drops the waiting calls. No call may begin or end afterwards.
  void Close() { admission_.Close(); }
  // Returns an empty subject unless `table` is the name or the marked id of a table.
  data::v1::Subject SubjectOf(absl::string_view table) const;
  void Collect(MetricSink& sink) const;

  const std::shared_ptr<flow::ByteBudget>& budget() const { return budget_; }
  const std::shared_ptr<CallMemory>& memory() const { return memory_; }
  RequestAdmission& admission() { return admission_; }
  serving::Activity& activity() const { return activity_; }
  const Clock& clock() const { return clock_; }

 private:
  const std::shared_ptr<flow::ByteBudget> budget_;
  const std::shared_ptr<CallMemory> memory_ = std::make_shared<CallMemory>(budget_);
  serving::Activity& activity_;
  const Clock& clock_;
  RequestAdmission admission_;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_CALLS_CALL_PATH_H_
