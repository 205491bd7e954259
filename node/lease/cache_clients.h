// CacheClients knows the clients behind a node's cache sessions, and decides which of them get no
// leases: those on probation for delaying writers, and those that an operator has blocked. Refusing
// a grant is always safe, so nothing here affects consistency (docs/internals/cache-protocol.md).
//
// A client is a principal, a source address and a client id. A program in a crash loop has a new id
// each time, so waits for disconnected clients are also charged to their family: the clients with
// the same principal, source and name. A family's probation covers only its newly started members.
//
// Thread-safe.
#ifndef RINGLEADER_NODE_LEASE_CACHE_CLIENTS_H_
#define RINGLEADER_NODE_LEASE_CACHE_CLIENTS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/base/mutex.h"
#include "node/lease/lease_gate.h"

namespace ringleader {

namespace cache::v1 {
class HoldersResponse;
class Open;
}  // namespace cache::v1

// What the node itself knows of a session's caller.
struct CacheCallerOrigin {
  std::string principal = {};
  std::string source = {};
  std::string peer = {};
  std::string relay = {};  // empty: the session is direct
};

class CacheClients {
 public:
  static constexpr size_t kBlocksMax = 256;

  explicit CacheClients(const Clock& clock) : clock_(clock) {}

  void Opened(CacheSessionId session, const CacheCallerOrigin& origin, const cache::v1::Open& open);
  void Ended(CacheSessionId session);

  // Charges each holder with its wait, which has just finished. This may start probations.
  void Charge(const std::vector<HolderWait>& waits);
  // Refuses leases to the clients with this name or id for so long, in place of an earlier block.
  absl::Status Block(const std::string& client, Duration span);

  // Returns kNone if the session may get grants and renewals.
  LeaseGate::Refusal RefusalOf(CacheSessionId session) const;
  // Returns the client's name, id and address, also for a while after the session has ended.
  std::string Label(CacheSessionId session) const;
  // Lists the blocks, and the clients with the name or id `only`, or else all that are connected
  // or have been late. `leases` has the number for each session.
  void Describe(const std::string& only, const std::map<CacheSessionId, size_t>& leases,
                cache::v1::HoldersResponse& response) const;
  void ListBlocks(cache::v1::HoldersResponse& response) const;

 private:
  struct Client;
  struct Family;
  struct Session {
    std::shared_ptr<Client> client;
    bool is_open = true;
  };
  using Key = std::tuple<std::string, std::string, std::string>;

  void ForgetEnded(Duration now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Judge(Client& client, bool as_family, Duration now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsBlocked(const Client& client, Duration now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Clock& clock_;
  mutable Mutex mutex_;
  std::map<CacheSessionId, Session> sessions_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::pair<Duration, CacheSessionId>> ended_ ABSL_GUARDED_BY(mutex_);
  // A client is kept while a session refers to it, and a family while a client does.
  std::map<Key, std::shared_ptr<Client>> clients_ ABSL_GUARDED_BY(mutex_);
  std::map<Key, std::shared_ptr<Family>> families_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, Duration> blocks_ ABSL_GUARDED_BY(mutex_);  // and when each ends
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_LEASE_CACHE_CLIENTS_H_
