#include "node/membership/agent.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "common/process/cluster_version.h"
#include "common/process/server_name.h"

namespace ringleader {
namespace {

constexpr absl::string_view kRegister = "/ringleader.coordinator.v1.Membership/Register";
constexpr absl::string_view kAttend = "/ringleader.coordinator.v1.Membership/Attend";
constexpr absl::string_view kRelayRegister = "/ringleader.coordinator.v1.Membership/RelayRegister";
constexpr absl::string_view kRelayAttend = "/ringleader.coordinator.v1.Membership/RelayAttend";
constexpr Duration kContactEndsAfter = std::chrono::seconds(2);
constexpr absl::string_view kWatch = "/ringleader.coordinator.v1.Cluster/Watch";

}  // namespace

// Posts what the network says to the agent's executor, if the agent still talks on that connection.
class Agent::Handler : public CallHandler {
 public:
  Handler(std::shared_ptr<Agent*> agent, std::shared_ptr<Executor> executor, uint64_t generation,
          Events events)
      : agent_(std::move(agent)),
        executor_(std::move(executor)),
        generation_(generation),
        events_(std::make_shared<const Events>(std::move(events))) {}

  void OnMessage(std::string message) override {
    executor_->Post(
        [agent = agent_, generation = generation_, events = events_, message = std::move(message)] {
          if (*agent != nullptr && (*agent)->generation_ == generation) {
            events->message(**agent, message);
          }
        });
  }
  void OnEnd(const absl::Status& status) override {
    executor_->Post([agent = agent_, generation = generation_, events = events_, status] {
      if (*agent != nullptr && (*agent)->generation_ == generation) events->end(**agent, status);
    });
  }

 private:
  const std::shared_ptr<Agent*> agent_;
  const std::shared_ptr<Executor> executor_;
  const uint64_t generation_;
  const std::shared_ptr<const Events> events_;
};

Agent::Agent(Network& network, std::shared_ptr<Executor> executor, const AgentOptions& options,
             AgentHost host)
    : network_(network),
      executor_(std::move(executor)),
      options_(options),
      host_(std::move(host)),
      self_(std::make_shared<Agent*>(this)) {
  CHECK(!options_.coordinators.empty());
  executor_->PostAfter(options_.report_period, [self = self_] {
    if (*self != nullptr) (*self)->Tick();
  });
  Connect();
}

Agent::~Agent() {
  *self_ = nullptr;
  for (const auto& call : {registration_, attendance_, watch_}) {
    if (call != nullptr) call->Cancel();
  }
}

std::shared_ptr<Call> Agent::Open(absl::string_view method, Duration timeout, Events events) {
  return network_.Start(
      address_, method, {.timeout = timeout, .connection = "membership"},
      std::make_unique<Handler>(self_, executor_, generation_, std::move(events)));
}

std::vector<std::string> Agent::KnownCoordinators() const {
  std::vector<std::string> known = options_.coordinators;
  for (const std::string& learned : host_.coordinators()) {
    if (std::find(known.begin(), known.end(), learned) == known.end()) known.push_back(learned);
  }
  return known;
}

std::string Agent::NextCoordinator() {
  const std::vector<std::string> known = KnownCoordinators();
  if (!failed_addresses_.empty() &&
      known[next_coordinator_ % known.size()] == failed_addresses_.back())
    ++next_coordinator_;
  return known[next_coordinator_++ % known.size()];
}

void Agent::Connect() {
  if (address_.empty()) address_ = NextCoordinator();
  registration_ = Open(
      is_relayed_ ? kRelayRegister : kRegister, options_.call_timeout,
      {.message = [](Agent& agent, const std::string& message) { agent.TakeRegistration(message); },
       .end =
           [](Agent& agent, const absl::Status& status) {
             if (agent.attendance_ == nullptr) agent.GiveUpOn(status.ToString());
           }});
  coordinator::v1::RegisterRequest request = host_.introduce();
  request.set_name(options_.name);
  const coordinator::v1::MetadataCopy* const copy = host_.copy();
  if (copy != nullptr && copy->has_stamp()) {
    *request.mutable_copy()->mutable_stamp() = copy->stamp();
    if (std::exchange(sends_copy_, false)) *request.mutable_copy() = *copy;
  }
  registration_->Send(request.SerializeAsString());
  registration_->Finish(absl::OkStatus());
}

void Agent::TakeRegistration(const std::string& message) {
  coordinator::v1::RegisterResponse response;
  if (!response.ParseFromString(message)) return BeginAgain("an answer that can't be read");
  const coordinator::v1::Outcome& outcome = response.outcome();
  if (outcome.error() != coordinator::v1::ERROR_NONE) {
    if (outcome.error() == coordinator::v1::ERROR_CONFLICT && refused_ != outcome.message()) {
      refused_ = outcome.message();
      LogError("coordinator ", address_, " refuses this node: ", refused_);
    }
    if (response.removed()) host_.removed();
    if (response.lost()) host_.lost();
    if (response.may_be_old_copy()) host_.doubted();
    if (outcome.error() == coordinator::v1::ERROR_NOT_LEADER) host_.answered();
    if (outcome.error() == coordinator::v1::ERROR_VERSION || response.is_final()) {
      stopped_ = true;
      const bool is_old = outcome.error() == coordinator::v1::ERROR_VERSION &&
                          response.cluster_version() < kClusterVersionOldest;
      refused_ = is_old ? OldClusterAdvice(kClusterVersionOldest) : outcome.message();
      return host_.outdated(refused_);
    }
    const std::string asked = address_;
    const bool was_relayed = is_relayed_;
    BeginAgain(outcome.message());
    sends_copy_ = response.wants_copy();
    // A leader that refuses this node may belong to another cluster, so the others get their turn.
    if (outcome.error() != coordinator::v1::ERROR_CONFLICT) address_ = outcome.leader_address();
    // A failure from before an election says nothing about the link to its winner.
    if (outcome.leader_address().empty()) failed_addresses_.clear();
    const bool needs_relay = outcome.error() == coordinator::v1::ERROR_NOT_LEADER &&
                             std::ranges::count(failed_addresses_, address_) > 0 && !was_relayed &&
                             !MUTANT("no-relayed-reports");
    if (sends_copy_ || needs_relay) address_ = asked;
    is_relayed_ = needs_relay || (sends_copy_ && was_relayed);
    return;
  }
  if (!host_.registered(response)) {
    stopped_ = true;
    return;
  }
  if (is_relayed_) {
    RARE_BRANCH("node: its reports are relayed");
    LogInfo("this node reports through the coordinator ", address_);
  }
  refused_.clear();
  formation_ = response.formation();
  if (std::exchange(node_, response.node()) == 0)
    LogInfo("registered as ", ServerLabel("node", node_, options_.name));
  Attend();
  Watch();
}

void Agent::Attend() {
  reported_.Clear();
  attended_ticks_ = last_directive_tick_ = 0;
  first_directive_tick_ = -1;
  attendance_ =
      Open(is_relayed_ ? kRelayAttend : kAttend, Duration(0),
           {.message = [](Agent& agent, const std::string& message) { agent.TakeOrders(message); },
            .end =
                [](Agent& agent, const absl::Status& status) {
                  agent.GiveUpOn(absl::StrCat("the report stream ended: ", status.ToString()));
                }});
  SendReport(true);
}

void Agent::TakeOrders(const std::string& message) {
  coordinator::v1::NodeOrders orders;
  if (!orders.ParseFromString(message)) return;
  retry_.Reset();
  last_directive_tick_ = attended_ticks_;
  if (first_directive_tick_ < 0) first_directive_tick_ = attended_ticks_;
  if (ContactLasted() >= options_.silence_max) {
    directive_silence_max_ = options_.directive_silence_min;
    failed_addresses_.clear();
  }
  host_.carry_out(orders);
}

Duration Agent::ContactLasted() const {
  const Duration silence = (attended_ticks_ - last_directive_tick_) * options_.report_period;
  if (attendance_ == nullptr || first_directive_tick_ < 0 || silence >= kContactEndsAfter)
    return Duration(0);
  return (last_directive_tick_ - first_directive_tick_) * options_.report_period;
}

void Agent::Watch() {
  silent_ticks_ = 0;
  watch_ = Open(kWatch, Duration(0),
                {.message =
                     [](Agent& agent, const std::string& message) {
                       agent.silent_ticks_ = 0;
                       coordinator::v1::MapUpdate update;
                       if (!update.ParseFromString(message)) return;
                       if (update.formation() != agent.formation_) return;
                       agent.map_version_ = update.version();
                       agent.retry_.Reset();
                       agent.host_.map(update);
                       agent.FollowOwnRecord(update);
                     },
                 .end =
                     [](Agent& agent, const absl::Status& status) {
                       agent.GiveUpOn(absl::StrCat("the map ended: ", status.ToString()));
                     }});
  coordinator::v1::WatchRequest request;
  request.set_takes_splits(true);
  request.set_formation(formation_);
  request.set_have_version(map_version_);
  watch_->Send(request.SerializeAsString());
  watch_->Finish(absl::OkStatus());
}

void Agent::GiveUpOn(absl::string_view why) {
  if (!is_relayed_) {  // a relayed stream also ends with its leader
    std::erase(failed_addresses_, address_);
    failed_addresses_.push_back(address_);
  }
  BeginAgain(why);
}

void Agent::FollowOwnRecord(const coordinator::v1::MapUpdate& update) {
  for (const coordinator::v1::Node& node : update.nodes()) {
    if (node.id() != node_ || node.state() != coordinator::v1::NODE_STATE_REMOVED) continue;
    if (refused_.empty()) LogWarning("this node was removed from its cluster; stop it");
    refused_ = "this node was removed; it can return with an empty disk";
  }
}

void Agent::BeginAgain(absl::string_view why) {
  if (stopped_) return;
  const Duration pause = retry_.Next();
  LogInfo("coordinator ", address_, ": ", why, "; again in ", pause / std::chrono::milliseconds(1),
          " ms");
  const uint64_t generation = ++generation_;  // whatever comes from the old calls is nobody's
  address_.clear();
  is_relayed_ = false;
  for (auto* call : {&registration_, &attendance_, &watch_}) {
    if (*call != nullptr) (*call)->Cancel();  // also those that have nothing more to say
    *call = nullptr;
  }
  executor_->PostAfter(pause, [self = self_, generation] {
    if (*self != nullptr && (*self)->generation_ == generation) (*self)->Connect();
  });
}

void Agent::Tick() {
  const int complete_every = static_cast<int>(
      std::max<int64_t>(1, options_.complete_report_period / options_.report_period));
  if (watch_ != nullptr && ++silent_ticks_ * options_.report_period >= options_.silence_max) {
    GiveUpOn("the coordinator has been unresponsive for too long");
  }
  if (attendance_ != nullptr &&
      (++attended_ticks_ - last_directive_tick_) * options_.report_period >=
          directive_silence_max_) {
    directive_silence_max_ = std::min(2 * directive_silence_max_, options_.silence_max);
    GiveUpOn("the metadata leader's directives have ceased");
  }
  if (attendance_ != nullptr) SendReport(++ticks_ % complete_every == 0);
  executor_->PostAfter(options_.report_period, [self = self_] {
    if (*self != nullptr) (*self)->Tick();
  });
}

void Agent::ReportNow() {
  if (attendance_ != nullptr) SendReport(true);
}

void Agent::ReportChanges() {
  if (attendance_ != nullptr) SendReport(false);
}

void Agent::SendReport(bool complete) {
  coordinator::v1::NodeReport now = host_.report();
  // Only a complete report shows that a replica is gone.
  complete = complete || now.replicas_size() < reported_.replicas_size();
  coordinator::v1::NodeReport out = now;
  out.set_complete(complete);
  if (!complete) {
    std::map<uint64_t, std::string> before;
    for (const auto& replica : reported_.replicas()) {
      before[replica.partition()] = replica.SerializeAsString();
    }
    out.clear_replicas();
    for (const auto& replica : now.replicas()) {
      const auto known = before.find(replica.partition());
      if (known != before.end() && known->second == replica.SerializeAsString()) continue;
      *out.add_replicas() = replica;
    }
    const auto is_same = [](const auto& a, const auto& b) {
      return a.SerializeAsString() == b.SerializeAsString();
    };
    if (out.replicas_size() == 0 && is_same(now.process(), reported_.process()) &&
        std::ranges::equal(now.demands(), reported_.demands(), is_same) &&
        now.progress() == reported_.progress() && now.draining() == reported_.draining() &&
        now.disk_stalled() == reported_.disk_stalled() &&
        now.disk_full() == reported_.disk_full()) {
      return;
    }
  }
  out.set_sequence(++report_sequence_);
  host_.sending(report_sequence_);
  reported_ = std::move(now);
  attendance_->Send(out.SerializeAsString());  // refused only when the stream has ended: OnEnd
}

}  // namespace ringleader
