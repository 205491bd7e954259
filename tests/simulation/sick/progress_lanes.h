// ProgressLanes repeats each kind of operation through two gateways, and through the library with
// and without its cache, and records when it succeeds. A lane has one operation under way at a
// time. An operation that reads an index, a stream or any replica succeeds only if it finds a
// recent write.
//
// Not thread-safe. Prepare and Finish wait, so no event may call them.
#ifndef RINGLEADER_TESTS_SIMULATION_SICK_PROGRESS_LANES_H_
#define RINGLEADER_TESTS_SIMULATION_SICK_PROGRESS_LANES_H_

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "tests/simulation/cluster/native_requests.h"
#include "tests/simulation/gateways/gateway_clients.h"

namespace ringleader::simulation {

class ProgressLanes {
 public:
  enum class Kind : uint8_t { kItem, kEventualRead, kAcrossPartitions, kTableChange };
  struct Attempt {
    Duration began{0};
    Duration ended{0};
    bool has_succeeded = false;
  };
  struct Lane {
    std::string name;
    Kind kind = Kind::kItem;
    std::vector<Attempt> attempts;
    bool needs_only_leader = false;  // it waits for no lease and no lock
  };

  ProgressLanes(ClusterWorld& world, GatewayHosts& hosts);

  // Creates the table, which has a global index and a stream.
  void Prepare();
  // `has_large_items`: some writes need large packets.
  void Start(bool has_large_items);
  // Waits for the operations that are under way.
  void Finish();

  const std::deque<Lane>& lanes() const { return lanes_; }

 private:
  using Done = std::function<void(bool has_succeeded)>;
  using Operation = std::function<void(const Done&)>;

  void Add(std::string name, Kind kind, Duration pause, Operation operation);
  void Repeat(Lane& lane, Duration pause, const Operation& operation);
  void AddGatewayLanes(size_t gateway, bool has_large_items);
  void AddLibraryLanes();
  // Runs `second` if `first` has succeeded, and `wait` later.
  Operation Sequence(Operation first, Duration wait, Operation second);
  // Succeeds if the reply contains `expected`.
  Operation Request(size_t gateway, const std::string& name, const std::string& body,
                    const std::string& expected = "");
  Operation PutMark(size_t gateway, const std::string& id, const std::string& mark);
  Operation Transaction(size_t gateway, const std::string& padding);
  void ReadOwnRecord(size_t gateway, const Done& done);
  void UseNewTable(size_t gateway, const Done& done);
  std::string NewMark() { return absl::StrCat("mark-", ++marks_, "."); }

  ClusterWorld& world_;
  Random random_;
  std::deque<GatewayClients> gateways_;
  std::deque<Lane> lanes_;
  std::string stream_arn_;
  uint64_t marks_ = 0;
  size_t running_ = 0;
  bool is_stopped_ = false;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_SICK_PROGRESS_LANES_H_
