// CredentialedNetwork decorates a client's network with its credentials. Calls for items carry a
// ticket, so that nodes never see a secret. Probes of nodes carry nothing. All other calls carry
// the secret, and go only to servers with a coordinator's certificate.
//
// It polls the credentials callback and renews the ticket. When the credentials change, it cancels
// the open streams. Their owners reopen them, and writes are retried under their sessions.
//
// Threads: any thread may call any method. The callback runs on an executor of this object's own.
#ifndef RINGLEADER_CLIENT_CONNECTION_CREDENTIALED_NETWORK_H_
#define RINGLEADER_CLIENT_CONNECTION_CREDENTIALED_NETWORK_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "common/net/network.h"
#include "common/net/unary_client.h"
#include "ringleader/client.h"

namespace ringleader::client {

class CredentialedNetwork : public Network {
 public:
  // Uses the coordinators and the credentials of `options`, which may have none.
  CredentialedNetwork(std::unique_ptr<Network> network, const ClientOptions& options,
                      Threads& threads, Clock& clock);
  ~CredentialedNetwork() override;

  // Starts to fetch tickets and waits for the first, which calls for items need. Returns
  // kPermissionDenied as soon as a coordinator refuses the credentials.
  absl::Status AwaitTicket(Duration timeout);

  std::shared_ptr<Call> Start(absl::string_view address, absl::string_view method,
                              const CallOptions& options,
                              std::unique_ptr<CallHandler> handler) override;
  absl::StatusOr<std::unique_ptr<Listener>> Listen(absl::string_view address,
                                                   Service* service) override {
    return network_->Listen(address, service);
  }

 private:
  Credentials AskCallback() const { return callback_ ? callback_() : Credentials(); }
  void Poll();
  void FetchTicket(const Credentials& credentials);
  // Returns the time until the next poll.
  Duration TakeTicket(const Credentials& credentials, const absl::StatusOr<std::string>& answer);

  const std::unique_ptr<Network> network_;
  const std::vector<std::string> coordinators_;
  const std::function<Credentials()> callback_;
  Clock& clock_;

  Mutex mutex_;
  Condition changed_;
  Credentials credentials_ ABSL_GUARDED_BY(mutex_);
  std::string ticket_ ABSL_GUARDED_BY(mutex_);
  std::string principal_ ABSL_GUARDED_BY(mutex_);
  Instant fetched_ ABSL_GUARDED_BY(mutex_);
  absl::Status trouble_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::weak_ptr<Call>> streams_ ABSL_GUARDED_BY(mutex_);
  // The coordinator that the map comes from. It is asked too, because the named ones may be gone.
  std::vector<std::string> watched_ ABSL_GUARDED_BY(mutex_);

  size_t coordinator_ = 0;  // only the executor uses it
  const std::unique_ptr<Executor> executor_;
  UnaryClient calls_;
};

// Returns kValidation if the credentials cannot be sent as call metadata.
absl::Status CheckCredentials(const Credentials& credentials);

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CONNECTION_CREDENTIALED_NETWORK_H_
