// MessagingWorkload drives the Redis features that wait or run in the background, and checks them:
//
//   queue     Each pushed element is removed exactly once, and no waiter sleeps beside an element.
//   channel   A subscriber gets the messages in order and without a gap, or loses its connection.
//   copies    A list stays readable while its copies are renamed, replaced and swept.
//   expiry    A key's expiry is announced at most once, and exactly once after the faults.
//   eviction  A database above its limit loses its keys with an expiry, and no others.
//
// Not thread-safe. Prepare and Finish wait, so no event may call them.
#ifndef RINGLEADER_TESTS_SIMULATION_GATEWAYS_MESSAGING_WORKLOAD_H_
#define RINGLEADER_TESTS_SIMULATION_GATEWAYS_MESSAGING_WORKLOAD_H_

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/gateways/gateway_clients.h"

namespace ringleader::simulation {

class MessagingWorkload {
 public:
  MessagingWorkload(ClusterWorld& world, GatewayHosts& hosts, GatewayClients& clients)
      : world_(world),
        hosts_(hosts),
        clients_(clients),
        random_(world.simulation().random().Fork()) {}

  // Configures the databases.
  void Prepare();
  void Start();
  // Requires that all faults have ended.
  void Finish();

  const std::map<std::string, uint64_t>& counts() const { return counts_; }

 private:
  using Done = GatewayClients::Done;
  using Step = void (MessagingWorkload::*)(const Done&);

  void Repeat(Step step, Duration pause_max);
  void Push(const Done& done);
  void Take(const Done& done);
  void Publish(const Done& done);
  void Subscribe(const Done& done);
  void Copy(const Done& done);
  void SetExpiring(const Done& done);

  // Opens a connection that stays open. Returns what it has received so far, or null.
  std::shared_ptr<const std::string> Connect(const std::vector<GatewayClients::Command>& commands,
                                             const std::function<void(const std::string&)>& ended);
  GatewayReply Insist(const std::vector<GatewayClients::Command>& commands);
  void Await(const char* what, const std::function<bool()>& is_reached);
  void CheckReceived(const std::string& received);
  void CheckQueue();

  ClusterWorld& world_;
  GatewayHosts& hosts_;
  GatewayClients& clients_;
  Random random_;
  bool is_stopped_ = false;
  int64_t last_number_ = 0;
  size_t padding_ = 0;
  std::map<int64_t, GatewayReply::Outcome> pushed_;
  std::multiset<int64_t> popped_;  // as BLPOP reported them
  std::multiset<int64_t> moved_;   // as BLMOVE reported them
  size_t unknown_pops_ = 0;
  int waiters_ = 0;
  int requests_ = 0;             // under way, besides those of waiters and subscribers
  std::set<int64_t> published_;  // and acknowledged
  std::map<int64_t, std::shared_ptr<const std::string>> subscribers_;
  std::map<std::string, uint64_t> counts_;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_GATEWAYS_MESSAGING_WORKLOAD_H_
