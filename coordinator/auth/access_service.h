// AccessService serves ringleader.access.v1.Access on a secured coordinator.
//
// Threads: any thread may call Accept and Execute. The rest runs on the control executor, which is
// stopped before the service is destroyed.
#ifndef RINGLEADER_COORDINATOR_AUTH_ACCESS_SERVICE_H_
#define RINGLEADER_COORDINATOR_AUTH_ACCESS_SERVICE_H_

#include <memory>
#include <string>
#include <vector>

#include "access/call_guard.h"
#include "access/iam/action_service.h"
#include "common/net/unary_client.h"
#include "coordinator/auth/action_queue.h"
#include "coordinator/auth/records_publisher.h"

namespace ringleader::coordinator {

class Director;
enum class Hop : uint8_t;

class AccessService : public Service, public iam::ActionService {
 public:
  static constexpr absl::string_view kPrefix = "/ringleader.access.v1.Access/";

  AccessService(Executor& control, Clock& clock, Director& director, UnaryClient& client,
                iam::Authenticator& authenticator, Threads& threads,
                oidc::KeySetLoader issuer_keys);

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

  void Execute(const access::CallerPtr& caller, access::v1::CallRequest request,
               Done done) override;

  iam::Authenticator& authenticator() override { return authenticator_; }
  RecordsPublisher& publisher() { return publisher_; }
  void Collect(MetricSink& sink) const {
    authenticator_.authorizer().Collect(sink);
    queue_.Collect(sink);
  }

 private:
  absl::StatusOr<std::unique_ptr<CallHandler>> AcceptClient(absl::string_view method,
                                                            const IncomingCall& incoming);
  void ServeCall(const std::shared_ptr<Call>& call, access::CallGuard& guard,
                 const std::string& bytes);
  void AskVersions(const std::function<void(std::optional<RecordsPublisher::Versions>)>& answer);
  void SendToLeader(Hop hop, const access::v1::ForwardRequest& request, ActionQueue::Done done);
  access::v1::TicketResponse IssueTicket(const access::Caller& caller) const;
  void SearchAllTrails(const audit::v1::SearchRequest& request,
                       const std::function<void(const audit::v1::SearchResponse&)>& done);

  Executor& control_;
  Director& director_;
  UnaryClient& client_;
  iam::Authenticator& authenticator_;
  uint64_t questions_ = 0;
  RecordsPublisher publisher_;
  ActionQueue queue_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_AUTH_ACCESS_SERVICE_H_
