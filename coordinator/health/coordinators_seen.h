// CoordinatorsSeen keeps the last answer of each coordinator to this one's greetings.
//
// Pure, and not thread-safe.
#ifndef RINGLEADER_COORDINATOR_HEALTH_COORDINATORS_SEEN_H_
#define RINGLEADER_COORDINATOR_HEALTH_COORDINATORS_SEEN_H_

#include <map>
#include <optional>
#include <set>
#include <string>

#include "coordinator/metadata/metadata.h"
#include "replication/replica/replica.h"

namespace ringleader::coordinator {

struct CoordinatorSeen {
  Instant heard;
  std::string missing;  // why it does not serve
  std::string commit;
  std::optional<v1::ProcessState> process;
  Instant steady_since = {};  // the same process has answered without a gap since then
};

class CoordinatorsSeen {
 public:
  explicit CoordinatorsSeen(Duration alive_timeout) : alive_timeout_(alive_timeout) {}

  // Sets `steady_since` itself.
  void Take(uint64_t id, CoordinatorSeen answer);
  // Returns null if the coordinator has never answered.
  const CoordinatorSeen* Find(uint64_t id) const;
  std::set<uint64_t> Responsive(const Instant& now) const;
  // Returns the last reports of the responsive members, by id.
  std::map<uint64_t, v1::ProcessState> States(const Metadata& metadata, const Instant& now) const;
  // Returns why each responsive member does not follow `leader`, if it does not.
  std::map<uint64_t, std::string> FindLagging(const Metadata& metadata,
                                              const replication::ReplicaView& leader,
                                              const Instant& now) const;

 private:
  const Duration alive_timeout_;
  std::map<uint64_t, CoordinatorSeen> seen_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_HEALTH_COORDINATORS_SEEN_H_
