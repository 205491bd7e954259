// How coordinators with empty directories become one cluster, once, and how one that lost its data
// comes back. See coordinator/placement.md, "Bootstrap", for why it can't form twice.
//
//   every coordinator   asks all others Hello until it has a place
//   the first one       makes the plan when all have answered and none is formed
//   the others          take a plan that names their own incarnation
//   whose is not named  asks to Rejoin, and gets a new replica id from the leader if it is a member
//
// A coordinator that is not at its own place in the list never takes part in forming a cluster.
//
// The plan is durable before anybody is told of it, and what it makes is made from the durable
// plan, as often as it takes.
//
// Everything happens on the control executor. It writes the identity file there: before the
// coordinator has a place, nothing else runs on it.
#ifndef RINGLEADER_COORDINATOR_BOOTSTRAP_FORMATION_H_
#define RINGLEADER_COORDINATOR_BOOTSTRAP_FORMATION_H_

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/env/executor.h"
#include "common/env/random.h"
#include "common/net/unary_client.h"
#include "common/process/cluster_version.h"
#include "coordinator/bootstrap/identity.h"
#include "coordinator/bootstrap/member_list.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::coordinator {

inline constexpr absl::string_view kHelloMethod = "/ringleader.coordinator.v1.Formation/Hello";
inline constexpr absl::string_view kRejoinMethod = "/ringleader.coordinator.v1.Formation/Rejoin";

inline constexpr const char* kNeedsMasterKeys =
    "the cluster encrypts its data, and this new process would store it in plain text. Start it "
    "with the cluster's --master-keys";

// By address; only of the coordinators that have answered.
using Greetings = std::map<std::string, v1::HelloResponse>;

struct FormationOptions {
  std::vector<std::string> addresses;  // of all coordinators in order, or of some if this one joins
  std::string own_address;             // empty: its entry in `addresses`
  v1::RejoinRequest::Join join = v1::RejoinRequest::JOIN_WAIT;
  std::string name = {};  // this and the next are only reported to the other coordinators
  std::string admin_address = {};
  uint32_t partitions = 64;  // 0: few, and more as nodes join
  uint32_t replicas = 3;
  VersionRange versions;
  Duration retry_period = std::chrono::milliseconds(500);
  Duration call_timeout = std::chrono::seconds(2);
  // A lone coordinator waits this long for the greeting of a cluster that has it as a member,
  // before it founds one.
  Duration found_delay{0};
  std::function<v1::ProcessState()> describe_process = [] { return v1::ProcessState(); };
};

class Formation {
 public:
  // All outlive it. `placed`: the identity has a plan and a replica id now; told once.
  // `failed`: the identity can't be written any more, and the process must end.
  Formation(const FormationOptions& options, IdentityFile& identity, UnaryClient& client,
            Executor& control, Random random, std::function<void()> placed,
            std::function<void(const absl::Status&)> failed);

  void Start();
  // Answers a peer.
  v1::HelloResponse Hello(const v1::HelloRequest& request);
  // Takes the roster and the address from the greeting of another coordinator.
  void Greeted(const v1::HelloRequest& request);
  // Says Hello at an address, and learns the roster from the answer.
  void Greet(const std::string& address,
             std::function<void(const absl::StatusOr<v1::HelloResponse>&)> done);
  // Greets all addresses at once. `done` runs when each has answered or failed.
  void GreetAll(const std::vector<std::string>& addresses,
                const std::function<void(const Greetings&)>& done);
  // Asks whether another process answers at `address` as the member `id` of this group, or as any
  // member if that is 0. `done` gets the address that it advertises.
  void FindMember(uint64_t id, const std::string& address,
                  std::function<void(const std::optional<std::string>&)> done);

  MemberList& members() { return members_; }
  v1::ProcessState DescribeProcess() const { return options_.describe_process(); }
  // Notes the cluster of a node that has called, if that node runs in this process.
  void NodeCalled(const std::string& address, uint64_t formation);
  // Returns that cluster, or 0.
  uint64_t node_formation() const { return node_formation_.value_or(0); }
  // Founds a group alone, into which the metadata can be restored. Requires that it has no replica.
  void FoundForRestore();
  // Returns whether a greeting comes from a cluster that has a member at this coordinator's
  // address, and is not its own.
  bool IsClaimedBy(const v1::HelloRequest& request) const;
  // Returns the address of a coordinator that has sent such a greeting after this one had founded a
  // cluster.
  const std::string& claimant() const { return claimant_; }
  // Returns why the cluster has last refused to give this coordinator a replica, if it has.
  const std::string& refusal() const { return refusal_; }

 private:
  struct Peer {
    bool asked = false;     // a call is under way
    bool unformed = false;  // answered so, under `incarnation`
    uint64_t incarnation = 0;
    VersionRange versions;
  };

  uint64_t self() const { return identity_.identity().coordinator(); }
  v1::HelloRequest Greeting() const;
  bool placed() const { return identity_.identity().replica() != 0; }
  // Follows a member that greets from another address than its known one.
  void CheckMove(uint64_t id, const std::string& address, uint64_t incarnation);
  void Round();
  void Ask(uint64_t coordinator);
  void Answered(uint64_t coordinator, const v1::HelloResponse& response);
  void FormIfAllAgree();
  void Adopt(const v1::FormationPlan& plan);
  void Rejoin(const std::string& address);
  void Rejoined(const v1::RejoinResponse& response);
  void Place(const v1::FormationPlan& plan, const v1::RejoinResponse& place, bool made);
  void PlaceAsFounder(const v1::FormationPlan& plan);

  FormationOptions options_;
  IdentityFile& identity_;
  UnaryClient& client_;
  Executor& control_;
  Random random_;
  const std::function<void()> placed_;
  const std::function<void(const absl::Status&)> failed_;
  MemberList members_;
  bool may_found_;                  // it is at its own place in the list
  std::map<uint64_t, Peer> peers_;  // by place in the list
  // The newest incarnation that the first coordinator introduced itself with, in this process's
  // life: a plan of an older one, still on its way, must not be taken.
  uint64_t first_incarnation_ = 0;
  v1::FormationPlan foreign_plan_;  // formed without this incarnation: it has to rejoin
  uint64_t rejoin_at_ = 0;          // whom it asks next
  bool rejoining_ = false;
  std::string leader_address_;  // from the last refusal; asked next
  std::string refusal_;
  std::string claimant_;
  std::set<uint64_t> checked_moves_;  // the members for which CheckMove awaits an answer
  std::optional<uint64_t> node_formation_;
  Duration waited_{0};  // in rounds without a replica
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_BOOTSTRAP_FORMATION_H_
