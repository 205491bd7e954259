#include "coordinator/bootstrap/formation.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/build_info.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "coordinator/metadata/metadata.h"

namespace ringleader::coordinator {
namespace {

// The node of the same process calls this coordinator first, as soon as it has opened its data.
constexpr Duration kOwnNodeWaitMax = std::chrono::seconds(30);

}  // namespace

Formation::Formation(const FormationOptions& options, IdentityFile& identity, UnaryClient& client,
                     Executor& control, Random random, std::function<void()> placed,
                     std::function<void(const absl::Status&)> failed)
    : options_(options),
      identity_(identity),
      client_(client),
      control_(control),
      random_(random),
      placed_(std::move(placed)),
      failed_(std::move(failed)),
      members_(
          identity, options.addresses,
          options.own_address.empty() ? options.addresses.at(self() - 1) : options.own_address),
      may_found_(self() != 0 && self() <= options.addresses.size() &&
                 options.addresses[self() - 1] == members_.own_address()) {
  for (uint64_t id = 1; id <= options_.addresses.size(); ++id) {
    if (id != self() || !may_found_) peers_[id];
  }
}

void Formation::Start() {
  if (placed()) {
    const int formed_with = identity_.identity().plan().incarnations_size();
    if (members_.roster().version() == 0 &&
        static_cast<size_t>(formed_with) > options_.addresses.size()) {
      return failed_(absl::FailedPreconditionError(
          absl::StrCat("this cluster was formed with ", formed_with,
                       " coordinators, and --coordinators names ", options_.addresses.size())));
    }
    placed_();
    return;
  }
  LogInfo("this coordinator has no data: it looks for the others");
  Round();
}

void Formation::Round() {
  if (placed()) return;
  FormIfAllAgree();
  if (placed()) return;
  for (const auto& [id, peer] : peers_) {
    if (!peer.asked) Ask(id);
  }
  const bool awaits_node = options_.join == v1::RejoinRequest::JOIN_AS_STANDBY &&
                           !node_formation_.has_value() && waited_ < kOwnNodeWaitMax &&
                           !DescribeProcess().node_address().empty();
  waited_ += options_.retry_period;
  if (foreign_plan_.formation() != 0 && !rejoining_ && !awaits_node) {
    do {
      rejoin_at_ = rejoin_at_ % options_.addresses.size() + 1;
    } while (!peers_.contains(rejoin_at_));
    Rejoin(leader_address_.empty() ? options_.addresses[rejoin_at_ - 1]
                                   : std::exchange(leader_address_, {}));
  }
  control_.PostAfter(options_.retry_period, [this] { Round(); });
}

// --- Hello --------------------------------------------------------------------------------------

v1::HelloResponse Formation::Hello(const v1::HelloRequest& request) {
  const v1::CoordinatorIdentity& identity = identity_.identity();
  if (request.from() == 1 && !placed()) first_incarnation_ = request.incarnation();
  v1::HelloResponse response;
  response.set_coordinator(placed() || may_found_ ? self() : 0);
  response.set_address(members_.own_address());
  response.set_name(options_.name);
  response.set_admin_address(options_.admin_address);
  response.set_commit(std::string(BuildRevision()));
  *response.mutable_process() = DescribeProcess();
  if (members_.roster().version() != 0) *response.mutable_roster() = members_.roster();
  response.set_cluster(identity.cluster());
  response.set_incarnation(identity.incarnation());
  response.set_version(std::string(BuildVersion()));
  *response.mutable_versions() = VersionsMessage(options_.versions);
  response.set_formed(identity.plan().formation() != 0);
  if (response.formed()) *response.mutable_plan() = identity.plan();
  return response;
}

v1::HelloRequest Formation::Greeting() const {
  v1::HelloRequest request;
  request.set_from(placed() || may_found_ ? self() : 0);
  request.set_incarnation(identity_.identity().incarnation());
  if (members_.roster().version() != 0) *request.mutable_roster() = members_.roster();
  if (placed()) request.set_address(members_.own_address());
  return request;
}

bool Formation::IsClaimedBy(const v1::HelloRequest& request) const {
  return request.roster().group() != identity_.identity().plan().formation() &&
         !request.address().empty() &&
         std::ranges::count(request.roster().members(), members_.own_address(),
                            &v1::Roster::Member::address) > 0;
}

void Formation::NodeCalled(const std::string& address, uint64_t formation) {
  if (!placed() && address == DescribeProcess().node_address()) node_formation_ = formation;
}

void Formation::Greeted(const v1::HelloRequest& request) {
  if (peers_.empty() && IsClaimedBy(request)) {
    if (placed()) {
      claimant_ = request.address();
    } else {
      LogWarning("this process has lost its data, and rejoins the cluster of ", request.address());
      may_found_ = false;
      options_.addresses = {request.address()};
      peers_[1];
    }
  }
  if (!placed()) return;
  members_.Learn(request.roster());
  CheckMove(request.from(), request.address(), request.incarnation());
}

// The known address wins while the member answers there, so a copy of its directory cannot displace
// it. Without a roster, neither can another name of its host.
void Formation::CheckMove(uint64_t id, const std::string& address, uint64_t incarnation) {
  const std::string known = members_.AddressOf(id);
  if (!placed() || id == self() || address.empty() || known.empty() || known == address) return;
  if (!checked_moves_.insert(id).second) return;
  FindMember(id, known, [this, id, address, known, incarnation](const auto& stayed) {
    const bool is_renamed = stayed == address && members_.roster().version() != 0;
    if (stayed.has_value() && !is_renamed) return static_cast<void>(checked_moves_.erase(id));
    FindMember(id, address, [this, id, address, known, incarnation](const auto& moved) {
      checked_moves_.erase(id);
      if (!moved.has_value()) return;
      LogInfo("coordinator ", id - 1, " has moved from ", known, " to ", address);
      members_.Move(id, address);
      members_.Locate(id, incarnation, address);
    });
  });
}

// The request is empty, so that it starts no check on the other side.
void Formation::FindMember(uint64_t id, const std::string& address,
                           std::function<void(const std::optional<std::string>&)> done) {
  client_.Call(address, kHelloMethod, "", {.timeout = options_.call_timeout / 2},
               [this, id, done = std::move(done)](const absl::StatusOr<std::string>& answer) {
                 v1::HelloResponse said;
                 const bool is_found =
                     answer.ok() && said.ParseFromString(*answer) &&
                     (id == 0 || said.coordinator() == id) &&
                     said.address() != members_.own_address() &&
                     said.plan().formation() == identity_.identity().plan().formation();
                 done(is_found ? std::optional(said.address()) : std::nullopt);
               });
}

// Within the time of whoever asked because of it.
void Formation::Greet(const std::string& address,
                      std::function<void(const absl::StatusOr<v1::HelloResponse>&)> done) {
  client_.Call(address, kHelloMethod, Greeting().SerializeAsString(),
               {.timeout = options_.call_timeout / 2},
               [this, done = std::move(done)](const absl::StatusOr<std::string>& answer) {
                 if (!answer.ok()) return done(answer.status());
                 v1::HelloResponse said;
                 if (!said.ParseFromString(*answer))
                   return done(absl::DataLossError("its answer is malformed"));
                 members_.Learn(said.roster());
                 CheckMove(said.coordinator(), said.address(), said.incarnation());
                 done(said);
               });
}

void Formation::GreetAll(const std::vector<std::string>& addresses,
                         const std::function<void(const Greetings&)>& done) {
  if (addresses.empty()) return done({});
  const auto greetings = std::make_shared<Greetings>();
  const auto unanswered = std::make_shared<size_t>(addresses.size());
  for (const std::string& address : addresses) {
    Greet(address, [address, greetings, unanswered, done](const auto& said) {
      if (said.ok()) (*greetings)[address] = *said;
      if (--*unanswered == 0) done(*greetings);
    });
  }
}

void Formation::Ask(uint64_t coordinator) {
  peers_.at(coordinator).asked = true;
  client_.Call(
      options_.addresses[coordinator - 1], kHelloMethod, Greeting().SerializeAsString(),
      {.timeout = options_.call_timeout}, [this, coordinator](absl::StatusOr<std::string> answer) {
        Peer& peer = peers_.at(coordinator);
        peer.asked = peer.unformed = false;
        v1::HelloResponse response;
        if (!answer.ok() && !may_found_ && foreign_plan_.formation() == 0) {
          refusal_ = absl::StrCat("no coordinator answers at ", options_.addresses[coordinator - 1],
                                  ": ", answer.status().message());
        }
        if (!answer.ok() || !response.ParseFromString(*answer)) return;
        Answered(coordinator, response);
      });
}

void Formation::Answered(uint64_t coordinator, const v1::HelloResponse& response) {
  if (placed()) return;
  if (!may_found_ && !response.formed()) return;
  // Once the members have changed, the list only says where to look.
  if (may_found_ && !response.has_roster() && response.coordinator() != coordinator) {
    LogError(options_.addresses[coordinator - 1], " is coordinator ", response.coordinator() - 1,
             ", not ", coordinator - 1, ": --coordinators must list the same addresses everywhere");
    return;
  }
  if (!response.formed()) {
    Peer& peer = peers_.at(coordinator);
    peer.unformed = true;
    peer.incarnation = response.incarnation();
    peer.versions = VersionsOf(response.versions());
    FormIfAllAgree();
    return;
  }
  if (VersionsOf(response.versions()).newest < options_.versions.oldest)
    return failed_(absl::FailedPreconditionError(OldClusterAdvice(options_.versions.oldest)));
  if (const absl::Status status = ValidatePlan(response.plan()); !status.ok()) {
    LogError("coordinator ", coordinator - 1,
             " sent an invalid bootstrap plan: ", status.ToString());
    return;
  }
  // An answer from before the first coordinator lost its disk: what it formed is gone with it.
  if (response.coordinator() == 1 && first_incarnation_ != 0 &&
      first_incarnation_ != response.incarnation()) {
    return;
  }
  Adopt(response.plan());
}

void Formation::FormIfAllAgree() {
  if (self() != 1 || !may_found_ || waited_ < options_.found_delay) return;
  for (const auto& [id, peer] : peers_) {
    if (!peer.unformed) return;
  }
  VersionRange versions = options_.versions;  // that all can run
  for (const auto& [id, peer] : peers_) {
    versions.oldest = std::max(versions.oldest, peer.versions.oldest);
    versions.newest = std::min(versions.newest, peer.versions.newest);
  }
  if (versions.oldest > versions.newest) {
    LogError(
        "cannot create the cluster: the coordinators support no common cluster version. Install "
        "the same release on all of them");
    return;
  }
  v1::FormationPlan plan;
  plan.set_formation(random_.Next() | 1);
  plan.add_incarnations(identity_.identity().incarnation());
  for (const auto& [id, peer] : peers_) plan.add_incarnations(peer.incarnation);
  plan.set_splits_for_nodes(options_.partitions == 0);
  plan.set_partitions(std::max(options_.partitions, 1U));
  plan.set_replicas(options_.replicas);
  plan.set_cluster_version(versions.newest);
  CHECK_OK(ValidatePlan(plan));
  LogInfo("all ", options_.addresses.size(), " coordinators are here: forming cluster ",
          plan.formation(), " at version ", plan.cluster_version());
  PlaceAsFounder(plan);
}

// The plan wants the most replicas, so that a few empty nodes cannot turn the group into a cluster
// of its own.
void Formation::FoundForRestore() {
  v1::FormationPlan plan;
  plan.set_formation(random_.Next() | 1);
  plan.add_incarnations(identity_.identity().incarnation());
  plan.set_partitions(1);
  plan.set_replicas(kReplicasMax);
  plan.set_cluster_version(options_.versions.newest);  // the restore sets that of the copy
  v1::RejoinResponse place;
  place.set_coordinator(1);
  place.set_replica(1);
  members_.ListOnlySelf();
  Place(plan, place, false);
}

void Formation::Adopt(const v1::FormationPlan& plan) {
  const auto founders = static_cast<size_t>(plan.incarnations_size());
  if (may_found_ && self() <= founders &&
      plan.incarnations(static_cast<int>(self()) - 1) == identity_.identity().incarnation()) {
    if (founders <= options_.addresses.size()) return PlaceAsFounder(plan);
    LogError("the cluster was formed by ", founders, " coordinators; --coordinators lists ",
             options_.addresses.size());
    return;
  }
  if (foreign_plan_.formation() == 0) {
    LogInfo("cluster ", plan.formation(),
            " is formed; this coordinator is new or has lost its data, and asks for a replica");
  }
  foreign_plan_ = plan;
}

// --- Rejoin -------------------------------------------------------------------------------------

void Formation::Rejoin(const std::string& address) {
  rejoining_ = true;
  v1::RejoinRequest request;
  request.set_coordinator(may_found_ ? self() : 0);
  request.set_incarnation(identity_.identity().incarnation());
  request.set_address(members_.own_address());
  request.set_join(options_.join);
  request.set_unencrypted(DescribeProcess().unencrypted());
  request.set_node_formation(node_formation());
  request.set_cluster(identity_.identity().cluster());
  client_.Call(address, kRejoinMethod, request.SerializeAsString(),
               {.timeout = options_.call_timeout}, [this](absl::StatusOr<std::string> answer) {
                 rejoining_ = false;
                 v1::RejoinResponse response;
                 if (answer.ok() && response.ParseFromString(*answer)) Rejoined(response);
               });
}

void Formation::Rejoined(const v1::RejoinResponse& response) {
  if (placed()) return;
  const v1::Outcome& outcome = response.outcome();
  if (outcome.error() == v1::ERROR_NONE && response.replica() != 0) {
    Place(foreign_plan_, response, true);
  } else if (response.is_final()) {
    failed_(absl::FailedPreconditionError(outcome.message()));
  } else if (outcome.error() == v1::ERROR_NOT_LEADER) {
    leader_address_ = outcome.leader_address();
  } else if (std::exchange(refusal_, outcome.message()) != outcome.message()) {
    LogWarning("this coordinator cannot join yet: ", refusal_);
  }
}

void Formation::PlaceAsFounder(const v1::FormationPlan& plan) {
  v1::RejoinResponse place;
  place.set_replica(self());
  Place(plan, place, false);
}

void Formation::Place(const v1::FormationPlan& plan, const v1::RejoinResponse& place, bool made) {
  CHECK(!placed());
  v1::CoordinatorIdentity identity = identity_.identity();
  *identity.mutable_plan() = plan;
  identity.set_replica(place.replica());
  if (place.coordinator() != 0) identity.set_coordinator(place.coordinator());
  if (place.has_roster()) *identity.mutable_roster() = place.roster();
  identity.set_replica_made(made);
  identity.set_address(members_.own_address());
  if (const absl::Status status = identity_.Replace(std::move(identity)); !status.ok()) {
    failed_(status);
    return;
  }
  members_.Learn(place.roster());
  placed_();
}

}  // namespace ringleader::coordinator
