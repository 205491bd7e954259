// PeerLinks probes a node's links to the other live nodes, for its reports. It also keeps Raft's
// streams open to those that answer.
//
// Threads: the node's executor, which is stopped before the object is destroyed.
#ifndef RINGLEADER_NODE_MEMBERSHIP_PEER_LINKS_H_
#define RINGLEADER_NODE_MEMBERSHIP_PEER_LINKS_H_

#include <map>
#include <string>
#include <vector>

#include "common/net/link_probes.h"
#include "replication/transport/transport.h"
#include "ringleader/coordinator/v1/map.pb.h"
#include "ringleader/coordinator/v1/process_state.pb.h"

namespace ringleader {

class PeerLinks {
 public:
  // The references outlive the executor's tasks.
  PeerLinks(uint64_t own_id, Network& network, replication::Transport& transport,
            Executor& executor, const Clock& clock, Random random);

  void TakeMap(const coordinator::v1::MapUpdate& update);
  // See LinkProbes::Suspect. Any thread may call it.
  void Suspect(const std::string& address) { probes_.Suspect(address); }
  // Each change sends a report, so the times of healthy links change only every few seconds.
  const coordinator::v1::ProcessState& report() const { return report_; }
  // Returns the peers that get no large packets from here, if they are several and the majority.
  std::set<uint64_t> MajorityWithSmallPackets() const;

 private:
  void Maintain();

  const uint64_t own_id_;
  replication::Transport& transport_;
  Executor& executor_;
  LinkProbes probes_;
  std::map<uint64_t, std::string> peers_;
  coordinator::v1::ProcessState report_;
  bool was_notable_ = false;
  uint64_t rounds_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_PEER_LINKS_H_
