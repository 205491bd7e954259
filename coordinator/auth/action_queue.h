// ActionQueue executes IAM and STS actions on the metadata leader, one at a time. Each action sees
// the current records, so its caller is authenticated and authorized under the version that it
// changes. The response waits for the commit and for the audit trail. A web identity token is
// verified before its action enters the queue, so that strangers cannot fill it.
//
// Threads: everything runs on the control executor, except that a callback may run on the trail's.
#ifndef RINGLEADER_COORDINATOR_AUTH_ACTION_QUEUE_H_
#define RINGLEADER_COORDINATOR_AUTH_ACTION_QUEUE_H_

#include <deque>
#include <functional>
#include <memory>

#include "access/iam/actions.h"
#include "access/oidc/token_verifier.h"
#include "coordinator/auth/records_publisher.h"

namespace ringleader::coordinator {

class ActionQueue {
 public:
  using Done = std::function<void(const access::v1::CallResponse&)>;

  ActionQueue(Executor& control, Clock& clock, MetadataStore& store,
              iam::Authenticator& authenticator, RecordsPublisher& publisher, Threads& threads,
              oidc::KeySetLoader issuer_keys)
      : control_(control),
        clock_(clock),
        store_(store),
        authenticator_(authenticator),
        publisher_(publisher),
        verifier_(std::move(issuer_keys), threads, clock) {}

  // A request without a call returns the current access version, without waiting in the queue. Uses
  // of keys are saved before the call runs.
  void Submit(access::v1::ForwardRequest request, Done done);

  void Collect(MetricSink& sink) const;

 private:
  struct Waiting {
    access::v1::ForwardRequest request;
    Done done;
    std::shared_ptr<const oidc::WebToken> verified = nullptr;
  };

  void WhenCurrent(std::function<void(const absl::Status&)> then);
  void VerifyWebToken(Waiting waiting);
  void Enqueue(Waiting waiting);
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
  oidc::TokenVerifier verifier_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_AUTH_ACTION_QUEUE_H_
