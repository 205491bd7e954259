// ActionQueue executes IAM and STS actions on the metadata leader, one at a time. Each action sees
// the current records, so its caller is authenticated and authorized under the version that it
// changes. The response waits for the commit and for the audit trail.
//
// Threads: everything runs on the control executor, except that a callback may run on the trail's.
#ifndef RINGLEADER_COORDINATOR_AUTH_ACTION_QUEUE_H_
#define RINGLEADER_COORDINATOR_AUTH_ACTION_QUEUE_H_

#include <deque>
#include <functional>
#include <memory>

#include "access/iam/actions.h"
#include "coordinator/auth/records_publisher.h"

namespace ringleader::coordinator {

class ActionQueue {
 public:
  using Done = std::function<void(const access::v1::CallResponse&)>;

  ActionQueue(Executor& control, Clock& clock, MetadataStore& store,
              iam::Authenticator& authenticator, RecordsPublisher& publisher)
      : control_(control),
        clock_(clock),
        store_(store),
        authenticator_(authenticator),
        publisher_(publisher) {}

  // A request without a call returns the current access version, without waiting in the queue.
  void Submit(access::v1::ForwardRequest request, Done done);

  void Collect(MetricSink& sink) const;

 private:
  struct Waiting {
    access::v1::ForwardRequest request;
    Done done;
  };

  void WhenCurrent(std::function<void(const absl::Status&)> then);
  void StartFirst();
  void Execute();
  void Commit(const std::shared_ptr<iam::Plan>& plan);
  void FinishFirst(iam::Plan plan);

  Executor& control_;
  Clock& clock_;
  MetadataStore& store_;
  iam::Authenticator& authenticator_;
  RecordsPublisher& publisher_;
  std::deque<Waiting> waiting_;  // the first one is running
  uint64_t changes_ = 0;
  uint64_t lockouts_ = 0;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_AUTH_ACTION_QUEUE_H_
