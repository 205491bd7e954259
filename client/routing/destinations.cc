#include "client/routing/destinations.h"

#include <algorithm>
#include <utility>

#include "client/protocol/cache_frames.h"
#include "client/routing/coordinator_order.h"
#include "client/routing/marking_network.h"
#include "common/net/probe_call.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"

namespace ringleader::client {
namespace {

constexpr Duration kTroubleForgottenAfter = std::chrono::minutes(1);
constexpr Duration kLinkSilentAfter = std::chrono::seconds(1);
constexpr Duration kDetourProbePause = std::chrono::milliseconds(500);
constexpr Duration kReadsAvoidMin = std::chrono::seconds(5);
constexpr Duration kReadsAvoidMax = std::chrono::minutes(1);
// A read is slow if it exceeds both this time and this multiple of the other nodes' median.
constexpr Duration kSlowReadMin = std::chrono::milliseconds(50);
constexpr int kSlowReadFactor = 8;
constexpr int kReadTimeSmoothing = 8;

// Returns each coordinator's address, with a number of failures after which it has its turn.
std::map<std::string, size_t> ListDetours(const DetourOptions& detours, const ClusterMap& map) {
  std::vector<std::string> advertised = map.coordinators();
  std::erase(advertised, detours.own_address);
  std::map<std::string, size_t> turns;
  const size_t named = detours.coordinators.size();
  for (size_t turn = 0; turn < std::max(named, (named + 1) * advertised.size()); ++turn)
    turns.try_emplace(CoordinatorAfter(turn, detours.coordinators, advertised), turn);
  return turns;
}

}  // namespace

bool Destinations::Trouble::IsNew(Duration now) const {
  return !backoff_.is_failing() || now >= until_ + kTroubleForgottenAfter;
}

Duration Destinations::Trouble::Next(Duration now) {
  if (IsNew(now)) backoff_.Reset();
  const Duration pause = backoff_.Next();
  until_ = now + pause;
  return pause;
}

Destinations::Destinations(DestinationOptions options, const ClusterMap& map, Network& network,
                           Executor& executor, std::function<Duration()> now)
    : options_(std::move(options)),
      map_(map),
      network_(network),
      executor_(executor),
      now_(std::move(now)),
      probes_(network, executor) {}

Destinations::Destination& Destinations::DestinationOf(const std::string& address) {
  const auto found = destinations_.find(address);
  if (found != destinations_.end()) return found->second;
  Destination added{
      .silence = {options_.probe_pause_min, options_.probe_pause_max},
      .reads = {kReadsAvoidMin, kReadsAvoidMax},
      .channel = MakeMarking<Channel>(network_, map_, executor_, address, options_.channel)};
  return destinations_.emplace(address, std::move(added)).first->second;
}

// A node with a replaced disk has a new id at the same address.
uint64_t Destinations::NodeAt(const std::string& address) const {
  uint64_t newest = 0;
  for (const auto& [id, node] : map_.nodes()) {
    if (node.address() == address && node.state() != coordinator::v1::NODE_STATE_REMOVED)
      newest = std::max(newest, id);
  }
  return newest;
}

std::shared_ptr<Channel> Destinations::ChannelTo(const std::string& address) {
  return DestinationOf(address).channel;
}

std::shared_ptr<Channel> Destinations::DetourTo(const std::string& address) {
  const DetourOptions& detours = options_.detours;
  if (!detours.is_allowed || !IsLeftAlone(address) || MUTANT("no-detours")) return nullptr;
  std::shared_ptr<Channel>& detour = DestinationOf(address).detour;
  if (detour != nullptr) return detour;
  std::vector<std::string> advertised = map_.coordinators();
  std::erase(advertised, detours.own_address);
  const uint64_t node = NodeAt(address);
  if (node == 0 || (detours.coordinators.empty() && advertised.empty())) return nullptr;
  RARE_BRANCH("client: a gateway takes a detour");
  DestinationOf(address).is_detour_proven = false;
  ChannelOptions channel = options_.channel;
  channel.method = std::string(kDetourMethod);
  channel.metadata = {{std::string(kRelayNodeMetadata), std::to_string(node)}};
  return detour = MakeMarking<Channel>(
             network_, map_, executor_,
             CoordinatorAfter(failed_detours_, detours.coordinators, advertised), channel);
}

void Destinations::CloseAll(const absl::Status& status) {
  for (auto& [address, destination] : destinations_) {
    destination.channel->Close(status);
    if (destination.detour != nullptr) destination.detour->Close(status);
  }
}

void Destinations::NoteAnswer(const std::string& address, const Channel& channel) {
  Destination& destination = DestinationOf(address);
  if (&channel != destination.channel.get()) return;
  destination.answered = now_();
  destination.is_left_alone = false;
  destination.detour = nullptr;
}

bool Destinations::NoteSilence(const std::string& address, const Channel& channel, Duration sent) {
  Destination& destination = DestinationOf(address);
  if (&channel == destination.detour.get()) {
    // A request that waits at the node says nothing against its detour.
    if (!destination.is_detour_proven || channel.failures() > 0) {
      ++failed_detours_;
      destination.detour = nullptr;
    }
    ProbeDetours(address);
  }
  const Duration now = now_();
  const bool is_silent =
      channel.failures() > 0 || now - std::max(sent, destination.answered) >= kLinkSilentAfter;
  if (&channel != destination.channel.get() || !is_silent) return false;
  LeaveAlone(address, channel.failures() > 0);
  return true;
}

void Destinations::AdoptSilence(const std::string& address) {
  const Duration answered = DestinationOf(address).answered;
  if (IsLeftAlone(address) || (answered != Duration(0) && now_() - answered < kLinkSilentAfter))
    return;
  LeaveAlone(address, /*has_failed=*/false);
}

void Destinations::LeaveAlone(const std::string& address, bool has_failed) {
  AvoidForReads(address);
  if (!options_.leaves_nodes_alone) return;
  Destination& destination = DestinationOf(address);
  destination.is_left_alone = true;
  if (std::exchange(destination.is_probed, true)) return;
  ProbeDetours(address);
  const Duration now = now_();
  // A lone request that waits for a lease looks like a silent link, so the first probe is prompt.
  const bool is_prompt = destination.silence.IsNew(now) && !has_failed;
  ProbeLater(address, is_prompt ? Duration(0) : destination.silence.Next(now));
}

void Destinations::ProbeLater(const std::string& address, Duration pause) {
  executor_.PostAfter(pause, [this, address] { Probe(address); });
}

// The probe is large and shares the requests' connection, so it passes only if they would.
void Destinations::Probe(const std::string& address) {
  const auto end = [this, address] {
    Destination& destination = DestinationOf(address);
    destination.is_left_alone = destination.is_probed = false;
    destination.detour = nullptr;
  };
  if (!IsLeftAlone(address) || NodeAt(address) == 0) return end();
  probes_.Call(address, kProbeMethod, ProbeRequest(/*is_large=*/true),
               {.timeout = 2 * kProbeTimeout, .connection = "data"},
               [this, address, end](const absl::StatusOr<std::string>& answer) {
                 if (IsProbeAnswer(answer.status())) return end();
                 ProbeLater(address, DestinationOf(address).silence.Next(now_()));
               });
  ProbeDetours(address);
}

// If the link between two zones is cut, only the third zone's coordinator is a way. Requests would
// need seconds to try each, so the first that carries a probe to the node gets the detour. The node
// answers by refusing the probe as a malformed frame.
void Destinations::ProbeDetours(const std::string& address) {
  Destination& destination = DestinationOf(address);
  if (now_() < destination.next_detour_probe || DetourTo(address) == nullptr) return;
  destination.next_detour_probe = now_() + kDetourProbePause;
  const auto is_chosen = std::make_shared<bool>();
  for (const auto& way : ListDetours(options_.detours, map_)) {
    const auto take = [this, &destination, address, way,
                       is_chosen](const absl::StatusOr<std::string>& answer) {
      const bool is_used =
          destination.detour != nullptr && destination.detour->address() == way.first;
      if (!IsProbeAnswer(answer.status())) {
        destination.is_detour_proven &= !is_used;
      } else if (!std::exchange(*is_chosen, true)) {
        failed_detours_ = way.second;
        if (!is_used) destination.detour = nullptr;
        destination.is_detour_proven = DetourTo(address) != nullptr;
      }
    };
    probes_.Call(way.first, kDetourMethod, ProbeRequest(/*is_large=*/true),
                 {.metadata = {{std::string(kRelayNodeMetadata), std::to_string(NodeAt(address))}},
                  .timeout = kProbeTimeout,
                  .connection = "detour-probes"},
                 take);
  }
}

void Destinations::NoteReadTime(const std::string& address, Duration time) {
  Duration& average = DestinationOf(address).read_time;
  average += average == Duration(0) ? time : (time - average) / kReadTimeSmoothing;
  if (time < kSlowReadMin) return;
  std::vector<Duration> others;
  for (const auto& [other_address, other] : destinations_) {
    if (other_address != address && other.read_time != Duration(0))
      others.push_back(other.read_time);
  }
  if (others.empty()) return;
  // With a mean, the nodes of a slow zone would excuse each other.
  const auto median = others.begin() + (std::ssize(others) - 1) / 2;
  std::ranges::nth_element(others, median);
  if (time > kSlowReadFactor * *median) AvoidForReads(address);
}

void Destinations::AvoidForReads(const std::string& address) {
  Trouble& reads = DestinationOf(address).reads;
  const Duration now = now_();
  if (now >= reads.until()) reads.Next(now);
}

bool Destinations::IsLeftAlone(const std::string& address) const {
  const auto found = destinations_.find(address);
  return found != destinations_.end() && found->second.is_left_alone;
}

bool Destinations::HasProvenDetour(const std::string& address) const {
  const auto found = destinations_.find(address);
  return found != destinations_.end() && found->second.detour != nullptr &&
         found->second.is_detour_proven;
}

bool Destinations::IsAvoidedForReads(const std::string& address) const {
  const auto found = destinations_.find(address);
  if (found == destinations_.end()) return false;
  const Destination& destination = found->second;
  // Each trial of a node that is still sick would delay the reads that make it. The nodes of a zone
  // fail together, so trouble with one barred node counts against all of them.
  const auto was_trouble = [this](const auto& each) {
    return each.second.reads.until() > Duration(0) && map_.IsBarred(each.first);
  };
  const bool is_avoided =
      (destination.reads.until() > Duration(0) && now_() < destination.reads.until()) ||
      (map_.IsBarred(address) && std::ranges::any_of(destinations_, was_trouble) &&
       !MUTANT("reads-return-to-barred"));
  return (destination.is_left_alone || is_avoided) && !MUTANT("reads-from-any-replica");
}

}  // namespace ringleader::client
