// RemoteAccess is the access control of a secured ring-gateway. It follows the access records of a
// coordinator, has a coordinator store its audit events, and forwards IAM and STS calls.
//
// Threads: the main thread opens, connects and disconnects it. Any thread may call the other
// methods.
#ifndef RINGLEADER_GATEWAY_REMOTE_ACCESS_H_
#define RINGLEADER_GATEWAY_REMOTE_ACCESS_H_

#include <memory>
#include <string>
#include <vector>

#include "access/access_control.h"
#include "access/iam/action_service.h"
#include "access/records_watcher.h"
#include "common/base/mutex.h"
#include "gateway/cluster_link.h"

namespace ringleader::gateway {

class RemoteAccess : public iam::ActionService {
 public:
  // Reads root.credentials and access.keys in the folder `secrets`. `process` names the gateway in
  // audit events. The file system, the threads and the clock outlive the result.
  static absl::StatusOr<std::unique_ptr<RemoteAccess>> Open(const access::AccessSettings& settings,
                                                            const std::string& secrets,
                                                            const std::string& process,
                                                            FileSystem& file_system,
                                                            Threads& threads, Clock& clock);

  // The link exists later than the authorizer that its door needs, and ends earlier.
  void Connect(ClusterLink& link, const std::vector<std::string>& coordinators, Network& network);
  void Disconnect();

  void Execute(const access::CallerPtr& caller, access::v1::CallRequest request,
               Done done) override;
  iam::Authenticator& authenticator() override { return *authenticator_; }
  access::Authorizer& authorizer() { return authorizer_; }

 private:
  RemoteAccess(const access::AccessSettings& settings, const std::string& process,
               FileSystem& file_system, Threads& threads, Clock& clock);

  void CallCoordinator(const char* method, std::string request, Duration timeout,
                       UnaryClient::Done done);
  void StoreEvents(const access::AuditLines& lines, int attempts, access::AuditStored done);
  // Reloads the secrets, and reports which access keys were used. It runs on the link's executor.
  void Maintain();

  Threads& threads_;
  Mutex mutex_;
  ClusterLink* link_ ABSL_GUARDED_BY(mutex_) = nullptr;
  access::AuditTrail trail_;
  access::Authorizer authorizer_;
  std::unique_ptr<iam::Authenticator> authenticator_;
  std::unique_ptr<access::RecordsWatcher> watcher_;
  std::string reload_error_;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_REMOTE_ACCESS_H_
