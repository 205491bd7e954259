// Destinations owns a router's channels, and remembers which nodes to avoid.
//
// A node whose link has gone silent is left alone: its requests go through a coordinator. Only a
// probe ends that, so no request waits for the link again. The pause before a probe doubles while
// the link keeps failing.
//
// Eventually consistent reads also avoid a node that was slow or stale, for a pause that doubles.
// They do not return while that node is barred.
//
// Threads: the router's executor, which is stopped before the object is destroyed.
#ifndef RINGLEADER_CLIENT_ROUTING_DESTINATIONS_H_
#define RINGLEADER_CLIENT_ROUTING_DESTINATIONS_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/routing/channel.h"
#include "client/routing/map.h"
#include "common/async/backoff.h"
#include "common/net/unary_client.h"

namespace ringleader::client {

inline constexpr absl::string_view kDetourMethod = "/ringleader.coordinator.v1.Detours/Exchange";

// How a router inside a gateway or a coordinator reaches a node that it leaves alone. The
// coordinator passes the frames on unchanged, so a write keeps its session and applies once.
struct DetourOptions {
  bool is_allowed = false;
  std::vector<std::string> coordinators = {};  // besides those of the map
  std::string own_address = {};                // of this coordinator
};

struct DestinationOptions {
  ChannelOptions channel;
  bool leaves_nodes_alone = false;  // there is another way to them
  Duration probe_pause_min{0};
  Duration probe_pause_max{0};
  DetourOptions detours;
};

class Destinations {
 public:
  // The references outlive the object. `now` is the router's clock.
  Destinations(DestinationOptions options, const ClusterMap& map, Network& network,
               Executor& executor, std::function<Duration()> now);

  std::shared_ptr<Channel> ChannelTo(const std::string& address);
  // Returns a channel to the node through a coordinator, or null if the node needs or has none.
  std::shared_ptr<Channel> DetourTo(const std::string& address);
  void CloseAll(const absl::Status& status);

  // These take the end of an attempt at a node. `channel` has carried it.
  void NoteAnswer(const std::string& address, const Channel& channel);
  // Returns true if the node's own link is silent, and not only this request is slow.
  bool NoteSilence(const std::string& address, const Channel& channel, Duration sent);
  // Takes the verdict of another router in this process, which has found the node's link silent.
  void AdoptSilence(const std::string& address);
  // Takes the time of a read that any replica could have served.
  void NoteReadTime(const std::string& address, Duration time);
  void AvoidForReads(const std::string& address);

  bool IsLeftAlone(const std::string& address) const;
  // Returns true if the last probe through a coordinator has reached the node.
  bool HasProvenDetour(const std::string& address) const;
  bool IsAvoidedForReads(const std::string& address) const;

 private:
  // Trouble gives the pauses after a kind of failure, and forgets them after a quiet minute.
  class Trouble {
   public:
    Trouble(Duration first, Duration longest) : backoff_(first, longest) {}
    bool IsNew(Duration now) const;
    // Returns the pause that begins now.
    Duration Next(Duration now);
    Duration until() const { return until_; }

   private:
    async::Backoff backoff_;
    Duration until_{0};
  };
  struct Destination {
    Trouble silence;
    Trouble reads;
    std::shared_ptr<Channel> channel = nullptr;
    std::shared_ptr<Channel> detour = nullptr;
    Duration answered{0};
    Duration next_detour_probe{0};
    Duration read_time{0};  // a moving average
    bool is_left_alone = false;
    bool is_detour_proven = false;
    bool is_probed = false;  // a probe is under way or due
  };

  Destination& DestinationOf(const std::string& address);
  uint64_t NodeAt(const std::string& address) const;
  void LeaveAlone(const std::string& address, bool has_failed);
  void Probe(const std::string& address);
  void ProbeDetours(const std::string& address);
  void ProbeLater(const std::string& address, Duration pause);

  const DestinationOptions options_;
  const ClusterMap& map_;
  Network& network_;
  Executor& executor_;
  const std::function<Duration()> now_;
  UnaryClient probes_;
  std::map<std::string, Destination> destinations_;  // ordered, so that equal seeds give equal runs
  size_t failed_detours_ = 0;
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_DESTINATIONS_H_
