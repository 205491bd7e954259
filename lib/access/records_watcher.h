// RecordsWatcher keeps a node's authorizer up to date by following Access.Watch. It moves to the
// next coordinator when the stream ends, or when its coordinator loses the metadata leader.
//
// Threads: it has an executor of its own. The network and the authorizer outlive it.
#ifndef RINGLEADER_ACCESS_RECORDS_WATCHER_H_
#define RINGLEADER_ACCESS_RECORDS_WATCHER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "access/authorizer.h"
#include "common/env/executor.h"
#include "common/net/network.h"

namespace ringleader::access {

class RecordsWatcher {
 public:
  // `coordinators` is not empty. A process that has the secrets itself takes no keys.
  RecordsWatcher(std::vector<std::string> coordinators, Network& network, Threads& threads,
                 Authorizer& authorizer, bool takes_keys = true);
  ~RecordsWatcher();

  // Also tries these coordinators from now on, in place of those of the previous call. Any thread.
  void Learn(std::vector<std::string> coordinators);

 private:
  class Handler;

  void Open();
  void Receive(uint64_t stream, const std::string& message);
  void AwaitConfirmation(uint64_t stream);
  void Reopen(uint64_t stream);

  std::vector<std::string> coordinators_;  // the named ones, then the learned ones
  const size_t named_;
  Network& network_;
  Authorizer& authorizer_;
  const bool takes_keys_;
  const std::shared_ptr<Executor> executor_;  // handlers may outlive the watcher
  std::shared_ptr<Call> call_;
  uint64_t stream_ = 0;  // numbers the calls, and selects their coordinator
  bool was_confirmed_ = false;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_RECORDS_WATCHER_H_
