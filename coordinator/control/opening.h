// Opening takes a cluster whose version is older than this build's oldest to that version
// (docs/operations/upgrading.md).
//
// Such a cluster is outdated (MetadataStore::is_outdated). Its nodes open no log, and its
// coordinators only record builds and serve the calls that repair it. The leader raises the version
// once every coordinator and node has reported a build that runs it. A majority is not enough,
// because Raft's transport carries no version, and an old node serves without coordinators.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_CONTROL_OPENING_H_
#define RINGLEADER_COORDINATOR_CONTROL_OPENING_H_

#include <string>

#include "coordinator/control/director.h"

namespace ringleader::coordinator {

class Opening {
 public:
  // The director and the clock outlive it.
  Opening(Director& director, const Clock& clock)
      : director_(director), store_(director.store()), clock_(clock) {}

  // Raises the version when that is possible. It must be called at every tick.
  void Maintain();
  // Returns an error, with which the process must end, if the cluster is outdated and `said` comes
  // from one of its coordinators that runs an older release.
  absl::Status CheckPeer(const v1::HelloResponse& said) const;

 private:
  Director& director_;
  MetadataStore& store_;
  const Clock& clock_;
  // Every start replays the log from a checkpoint, which may be older than a raise. The store
  // follows the replica with a delay, so it counts as current one tick after the replica.
  bool has_replica_caught_up_ = false;
  bool is_current_ = false;
  int led_ticks_ = 0;
  bool is_raising_ = false;
};

// Returns why an outdated cluster does not serve, with the servers that it waits for.
std::string OutdatedReason(const MetadataStore& store);

// Returns the refusal to remove a node of an outdated cluster. No node reports its replicas then,
// so the nodes that have registered stand for them.
CommandOutcome CheckOutdatedRemoval(Director& director, const v1::NodeRequest& request,
                                    const Instant& now);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_CONTROL_OPENING_H_
