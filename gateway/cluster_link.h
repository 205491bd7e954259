// ClusterLink connects a ring-gateway to its cluster. It follows the map and passes it to the
// DataDoor, serves the door's gRPC port, and reports to the metadata leader. It is assembled from
// the interfaces in common/, so the simulator runs it too. See gateway/design.md.
//
// Threads: any thread may call any method. The state belongs to the link's own executor.
#ifndef RINGLEADER_GATEWAY_CLUSTER_LINK_H_
#define RINGLEADER_GATEWAY_CLUSTER_LINK_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/routing/map_watcher.h"
#include "client/serving/activity/inspector.h"
#include "common/net/unary_client.h"
#include "common/server/admin_server.h"
#include "common/server/clock_echoes.h"
#include "gateway/data/data_door.h"

namespace ringleader::gateway {

struct LinkOptions {
  std::string name;                       // under which `ringctl status` lists the gateway
  std::vector<std::string> coordinators;  // not empty
  DataDoorOptions data;
  // Called once, on the link's executor, if the coordinators belong to another cluster than before.
  // The process must end, because its map and cache describe the old one.
  std::function<void(const absl::Status&)> on_fatal;
  ProcessProbes process = {};
  std::string admin_address = {};  // a coordinator replaces a wildcard host with the caller's
};

class ClusterLink {
 public:
  static constexpr Duration kReportPeriod = std::chrono::seconds(2);

  // Fills in the protocols, connections and trouble, and returns the number of requests so far.
  using Describe = std::function<uint64_t(coordinator::v1::Gateway&)>;

  // The network and the clock outlive the link.
  ClusterLink(LinkOptions options, Network& network, Threads& threads, Clock& clock, Random random);
  // Stops at once, as a crash would.
  ~ClusterLink();

  // Serves the gRPC data service. FAILED_PRECONDITION: the address cannot be bound.
  absl::Status Listen(const std::string& address);
  // Begins to follow the map and to report. `describe` is valid until the link is destroyed.
  void Start(Describe describe);
  // Releases the leases and sends a last report. `done` runs on the link's executor within 3 s.
  void Leave(Task done);

  // Calls a method once, at the coordinator that the link currently uses. After a failure, the link
  // uses the next one. `done` runs on the link's executor.
  void CallCoordinator(std::string method, std::string request, Duration timeout,
                       UnaryClient::Done done);

  // Returns what the admin pages show. Requires Start.
  AdminHost Admin();
  DataDoor& door() { return door_; }
  // Returns the coordinators that the map names. Must be called on the link's executor.
  const std::vector<std::string>& coordinators() const { return map_.map().coordinators(); }
  Executor& executor() { return *executor_; }

 private:
  void TakeMap(const absl::StatusOr<coordinator::v1::MapUpdate>& update);
  void ReportPeriodically();
  void Report(bool is_last, Task done);
  void AnswerInspection(uint64_t id, const coordinator::v1::InspectRequest& request);

  const LinkOptions options_;
  Network& network_;
  Clock& clock_;
  const uint64_t incarnation_;
  const std::unique_ptr<Executor> executor_;
  DataDoor door_;
  serving::Inspector inspector_{door_.activity(), options_.process};
  client::LiveMap map_;
  const std::shared_ptr<client::MapWatcher> watcher_;
  UnaryClient client_;
  std::unique_ptr<Listener> listener_;

  Describe describe_;
  size_t coordinator_;  // selects the one in use
  int old_maps_ = 0;
  uint64_t ticks_ = 0;
  uint64_t reported_requests_ = 0;
  Instant reported_at_;
  ClockEchoes clock_echoes_{clock_};
  bool has_left_ = false;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_CLUSTER_LINK_H_
