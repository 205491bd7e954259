// OnceWorkload checks that each call of an SDK applies once and returns its first outcome. Each of
// its lanes is the only writer of its keys, so every result is known in advance:
//
//   counter     An addition returns the next number, also in a large item. A caching client's read
//               without ConsistentRead then returns that number.
//   condition   A put of a new key wins. A put or a transaction that has lost never applies later.
//   batch       Each statement of a batch adds once, unless it reports an error.
//   tables      A creation and a deletion succeed.
//   collision   Two first attempts with one id are two calls.
//
// A lane whose call has an unknown outcome takes new keys. Not thread-safe. Prepare and Finish
// wait, so no event may call them.
#ifndef RINGLEADER_TESTS_SIMULATION_GATEWAYS_ONCE_WORKLOAD_H_
#define RINGLEADER_TESTS_SIMULATION_GATEWAYS_ONCE_WORKLOAD_H_

#include <functional>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/simulation/gateways/sdk_caller.h"

namespace ringleader::simulation {

// It outlasts a call, and the longest time for which a paused gateway holds an attempt.
inline constexpr Duration kSimulatedReceiptLifetime = 2 * kSdkCallMax;

class OnceWorkload {
 public:
  OnceWorkload(ClusterWorld& world, GatewayClients& clients)
      : world_(world),
        clients_(clients),
        caller_(world, clients),
        random_(world.simulation().random().Fork()) {}

  // Creates the table.
  void Prepare();
  void Start();
  // Stops the lanes, and checks every key after the last late attempt. Requires a healed cluster.
  void Finish();

 private:
  using Step = std::function<void()>;

  void Count(const std::string& key);
  void ReadCached(const std::string& key);
  void Compete();
  void Lose(const std::string& key, const Step& then);
  void AddInBatch(const std::string& first, const std::string& second);
  void PassTable();
  void Collide();

  // Returns a callback that runs `then` after a known outcome, and else gives the key up.
  GatewayClients::Done Then(const std::string& key, GatewayClients::Done then, Step otherwise);
  // Runs the lane's next step after a pause, unless the lanes have been stopped.
  void Continue(Duration pause_max, Step step);
  void Expect(bool holds, absl::string_view what, const GatewayReply& reply);
  std::string NewKey() { return absl::StrCat("key-", ++last_key_); }

  ClusterWorld& world_;
  GatewayClients& clients_;
  SdkCaller caller_;
  Random random_;
  std::map<std::string, int64_t> expected_;  // 0: the item is absent
  uint64_t last_key_ = 0;
  int lanes_ = 0;
  bool is_stopped_ = false;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_GATEWAYS_ONCE_WORKLOAD_H_
