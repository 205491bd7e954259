// TriggerService runs the triggers while its coordinator is the metadata leader, and answers the
// calls of the Triggers service (jobs/runner.md).
//
// Invariants:
//   1. One operation at a time reads or changes the records: a call, or the periodic checkpoint.
//      Each begins with a fenced read, so a deposed leader answers nothing.
//   2. A delivery runs only for a stored record that is not paused and whose owner has the rights.
//   3. An operation runs only when the stored epochs are those of its read (recoveries.h).
//
// Threads: public methods may be called on any thread, and only the destructor blocks. All state
// but `report_` belongs to one executor.
#ifndef RINGLEADER_JOBS_TRIGGERS_TRIGGER_SERVICE_H_
#define RINGLEADER_JOBS_TRIGGERS_TRIGGER_SERVICE_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/routing/map_watcher.h"
#include "common/metrics/metrics.h"
#include "jobs/runner/metadata_port.h"
#include "jobs/triggers/delivery.h"

namespace ringleader::access {
class Authorizer;
}  // namespace ringleader::access

namespace ringleader::triggers {

struct TriggerOptions {
  std::vector<std::string> coordinators;
  std::shared_ptr<TriggerTargets> targets;
  access::Authorizer* authorizer = nullptr;  // outlives the service; null in an open cluster
  std::string region = {};                   // counts unless the cluster has stored a name
};

class TriggerService {
 public:
  using Done = std::function<void(const v1::TriggerResponse&)>;

  // `metadata` must outlive the object.
  TriggerService(TriggerOptions options, backup::MetadataPort& metadata, Network& network,
                 Threads& threads, Clock& clock, Random random);
  ~TriggerService();
  TriggerService(const TriggerService&) = delete;
  TriggerService& operator=(const TriggerService&) = delete;

  void SetFence(backup::Fence fence);
  void Call(std::string method, v1::TriggerRequest request, Done done);

  // Only the metadata leader has alarms and metrics. They are at most a second old.
  std::vector<std::string> Warnings() const;
  void Collect(MetricSink& sink) const;

 private:
  struct Trigger {
    v1::StoredTrigger stored;
    uint64_t revision = 0;
    std::shared_ptr<Delivery> delivery = nullptr;
    std::string denial = {};
    Duration next_check{0};  // of the owner's rights

    // Returns the record with the progress since its last checkpoint.
    v1::StoredTrigger Current() const;
    v1::TriggerInfo Describe() const;
  };
  struct Operation {
    std::string method;  // empty: a checkpoint
    v1::TriggerRequest request;
    Done done;
  };

  // Wraps a step of the current operation. It runs on the executor, unless the fence has changed.
  template <typename Result, typename Step>
  auto Then(Step step);
  void Tick();
  void StartOperation();
  void Finish(const absl::Status& status, v1::TriggerResponse response = {});
  absl::Status TakeView(const backup::ClusterView& view);
  // Stores new epochs, together with the positions that a recovery has reset. The operation then
  // starts again.
  absl::Status CommitEpochs(const backup::ClusterView& view);
  absl::Status Execute(const backup::ClusterView& view);
  void Checkpoint();
  absl::Status Create(const backup::ClusterView& view);
  absl::Status Update(const backup::ClusterView& view, v1::StoredTrigger trigger);
  // Checks what a new definition needs of other triggers and of the dead-letter table.
  absl::Status CheckSurroundings(const backup::ClusterView& view,
                                 const v1::StoredTrigger& trigger) const;
  // Ends the operation with the trigger's description.
  void FinishWith(const Trigger& trigger);
  // Makes the caller the owner, if the caller has the rights.
  absl::Status TakeOwnership(v1::StoredTrigger& trigger);
  // Sets the positions to the request's start, and commits the trigger.
  absl::Status CommitAtStart(v1::StoredTrigger trigger);
  // Replaces or removes the record, and ends the operation.
  void Commit(v1::StoredTrigger trigger, bool removes = false);
  // Starts or stops the delivery, as invariant 2 requires.
  void Supervise(Trigger& trigger);
  void Publish();

  const TriggerOptions options_;
  backup::MetadataPort& metadata_;
  const std::unique_ptr<Executor> executor_;
  client::Router router_;
  const std::shared_ptr<client::MapWatcher> watcher_;
  StreamWatcher streams_;
  DeliveryContext context_;

  backup::Fence fence_;
  uint64_t generation_ = 0;  // raised with each change of the fence
  bool is_loaded_ = false;
  bool is_watching_ = false;
  bool is_ticking_ = false;
  std::string load_error_;
  std::string save_error_;  // of the last checkpoint
  v1::JobRecord epochs_;
  std::map<std::string, Trigger> triggers_;
  std::deque<Operation> operations_;  // the first one is in progress

  mutable Mutex mutex_;
  backup::Fence posted_fence_ ABSL_GUARDED_BY(mutex_);
  std::vector<v1::TriggerInfo> report_ ABSL_GUARDED_BY(mutex_);
  std::string report_error_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::triggers

#endif  // RINGLEADER_JOBS_TRIGGERS_TRIGGER_SERVICE_H_
