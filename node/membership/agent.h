// A node's side of its talk with the coordinators (proto: ringleader.coordinator.v1.Membership and
// Cluster.Watch): who it is, what it has, what it is asked to do, where the others are.
//
//   Register   unary, at the coordinators in turn, following `leader_address`, until one knows us
//   Attend     a stream at the coordinator that answered: reports out, orders in
//   Watch      a stream at the same: the map
// If the node cannot reach the metadata leader, another coordinator relays the first two.
// When either stream ends, all of it begins again, after a pause that grows. A node that is
// registered serves what it has meanwhile: data does not wait for coordinators.
//
// Threads: everything is a task of `executor`, constructor and destructor included, unless the
// executor has been stopped before the destructor. Events of the network are posted to it.
#ifndef RINGLEADER_NODE_MEMBERSHIP_AGENT_H_
#define RINGLEADER_NODE_MEMBERSHIP_AGENT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/async/backoff.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/net/network.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/coordinator/v1/membership.pb.h"

namespace ringleader {

struct AgentOptions {
  std::vector<std::string> coordinators;  // host:port; not empty
  std::string name;                       // of the node, for people; may be empty
  Duration call_timeout = std::chrono::seconds(5);
  Duration retry_min = std::chrono::milliseconds(100);
  Duration retry_max = std::chrono::milliseconds(300);
  // A report of what changed is looked for this often, and everything is reported this often.
  Duration report_period = std::chrono::milliseconds(200);
  Duration complete_report_period = std::chrono::seconds(3);
  // A coordinator that is heard says something every 5 s (coordinator/control/director.h).
  Duration silence_max = std::chrono::seconds(15);
  // The metadata leader sends a directive every second. Each timeout doubles this, up to the above.
  Duration directive_silence_min = std::chrono::seconds(3);
};

// What the agent asks of its node; called on the executor.
struct AgentHost {
  std::function<coordinator::v1::RegisterRequest()> introduce;
  // The coordinators' answer; called again after each time the agent had to begin anew. False: it
  // can't be accepted (another cluster), and the agent stops.
  std::function<bool(const coordinator::v1::RegisterResponse&)> registered;
  // They answered that this build or its options do not fit the cluster; the agent has stopped.
  std::function<void(const std::string& why)> outdated;
  // They answered that this node was removed; the agent goes on asking.
  std::function<void()> removed;
  // Everything; the agent sends what differs from what it sent before.
  std::function<coordinator::v1::NodeReport()> report;
  std::function<void(const coordinator::v1::NodeOrders&)> carry_out;
  std::function<void(const coordinator::v1::MapUpdate&)> map;
  // The coordinators have declared this node lost.
  std::function<void()> lost = [] {};
  // The coordinators are an old copy, so their confirmation of this node does not count.
  std::function<void()> doubted = [] {};
  // A coordinator has answered, and does not lead the metadata.
  std::function<void()> answered = [] {};
  // The report with this sequence is about to be sent.
  std::function<void(uint64_t sequence)> sending = [](uint64_t) {};
  // Returns the node's copy of the metadata, or null.
  std::function<const coordinator::v1::MetadataCopy*()> copy = [] { return nullptr; };
  // Returns the coordinators that the node has learned of.
  std::function<std::vector<std::string>()> coordinators = [] {
    return std::vector<std::string>();
  };
};

class Agent {
 public:
  // Shared with the calls' handlers, which the network may keep longer than the agent lives.
  Agent(Network& network, std::shared_ptr<Executor> executor, const AgentOptions& options,
        AgentHost host);
  ~Agent();

  // Sends a complete report at once, if a coordinator listens.
  void ReportNow();
  // Likewise, but sends only what has changed.
  void ReportChanges();
  // Ends the streams and any registration that is under way, and registers again.
  void RegisterAgain(absl::string_view why) { BeginAgain(why); }

  // Why the coordinators don't take this node; empty: they do, or none has answered. On the
  // executor.
  const std::string& refused() const { return refused_; }
  // Returns the time from the first to the last directive of this stream, or 0 if they have ceased.
  Duration ContactLasted() const;
  // Returns the addresses from the options, and those that the node has learned.
  std::vector<std::string> KnownCoordinators() const;

 private:
  class Handler;

  // What runs when something of a connection arrives; `generation` tells an old one's apart.
  struct Events {
    std::function<void(Agent&, const std::string&)> message;
    std::function<void(Agent&, const absl::Status&)> end;
  };

  std::shared_ptr<Call> Open(absl::string_view method, Duration timeout, Events events);
  std::string NextCoordinator();
  void Connect();
  void TakeRegistration(const std::string& message);
  void Attend();
  void Watch();
  void FollowOwnRecord(const coordinator::v1::MapUpdate& update);
  void Tick();
  void SendReport(bool complete);
  void TakeOrders(const std::string& message);
  void BeginAgain(absl::string_view why);
  // Likewise, and the next attempt avoids this coordinator.
  void GiveUpOn(absl::string_view why);

  Network& network_;
  const std::shared_ptr<Executor> executor_;
  const AgentOptions options_;
  const AgentHost host_;
  // For posted events: they find null when the agent is gone.
  const std::shared_ptr<Agent*> self_;

  uint64_t generation_ = 0;  // of the connection under way
  size_t next_coordinator_ = 0;
  std::string address_;                        // of the coordinator that is talked to
  bool sends_copy_ = false;                    // that coordinator has asked for it
  bool is_relayed_ = false;                    // it passes the calls on to the metadata leader
  std::vector<std::string> failed_addresses_;  // the latest is last
  bool stopped_ = false;
  std::string refused_;
  async::Backoff retry_{options_.retry_min, options_.retry_max};
  std::shared_ptr<Call> registration_;
  std::shared_ptr<Call> attendance_;
  std::shared_ptr<Call> watch_;
  uint64_t formation_ = 0;
  uint64_t node_ = 0;
  uint64_t map_version_ = 0;
  uint64_t report_sequence_ = 0;
  int ticks_ = 0;
  int silent_ticks_ = 0;    // since the map was heard of
  int attended_ticks_ = 0;  // since the report stream began
  int first_directive_tick_ = -1;
  int last_directive_tick_ = 0;
  Duration directive_silence_max_ = options_.directive_silence_min;
  coordinator::v1::NodeReport reported_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_AGENT_H_
