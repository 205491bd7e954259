// FullCacheWorkload writes strings, paged lists and expiring fields to three Redis databases with
// size limits, and checks them:
//
//   counts      The running count of bytes equals the sum over a scan.
//   noeviction  The database refuses writes, and keeps every acknowledged key.
//   roomy       A database whose live data fits keeps every acknowledged key, whatever has expired.
//   evicting    The database refuses no write, and returns to its limit.
//
// Not thread-safe. Prepare and Finish wait, so no event may call them.
#ifndef RINGLEADER_TESTS_SIMULATION_GATEWAYS_FULL_CACHE_WORKLOAD_H_
#define RINGLEADER_TESTS_SIMULATION_GATEWAYS_FULL_CACHE_WORKLOAD_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/gateways/gateway_clients.h"

namespace ringleader::simulation {

class FullCacheWorkload {
 public:
  FullCacheWorkload(ClusterWorld& world, GatewayHosts& hosts)
      : world_(world), hosts_(hosts), random_(world.simulation().random().Fork()) {}

  void Prepare();
  void Start();
  // Requires that all faults have ended.
  void Finish();

 private:
  using Commands = std::vector<GatewayClients::Command>;
  using Lines = std::vector<std::string>;

  // `done` gets the lines of the replies that have arrived.
  void Send(int database, Commands commands, const std::function<void(const Lines&)>& done);
  Lines Call(int database, const Commands& commands);
  // Repeats `find_fault` until it returns an empty text.
  void Await(const std::function<std::string()>& find_fault);
  Commands DrawChange();
  void Write(int database);
  std::string FindFault(int database);

  ClusterWorld& world_;
  GatewayHosts& hosts_;
  Random random_;
  bool is_stopped_ = false;
  uint64_t last_number_ = 0;
  std::map<int, std::set<std::string>> kept_;  // the acknowledged keys that must stay, by database
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_GATEWAYS_FULL_CACHE_WORKLOAD_H_
