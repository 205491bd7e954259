// LostMetadata notices that the nodes know more than the metadata does, and restores it from their
// newest copy (docs/operations/recovery.md). There are two cases, and both suspend the store:
//
//   old directory    A node of this cluster has a copy that the metadata does not include. The
//                    suspension lasts as long as the leadership. The nodes without such a copy may
//                    be as old, so they are told to stop voting and leading.
//   empty directory  This cluster has no partitions, and nodes of another one try to register. The
//                    suspension ends when they stop, or when this cluster gets partitions.
//
// Threads: the control executor.
#ifndef RINGLEADER_COORDINATOR_RECOVERY_LOST_METADATA_H_
#define RINGLEADER_COORDINATOR_RECOVERY_LOST_METADATA_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/bootstrap/formation.h"
#include "coordinator/control/director.h"

namespace ringleader::coordinator {

class LostMetadata {
 public:
  // Gets the response for a node that is refused, or nothing if the node may register.
  using Checked = std::function<void(const std::optional<v1::RegisterResponse>&)>;
  using Recovered = std::function<void(const v1::RecoverResponse&)>;

  // The references outlive the object. A recovery waits up to `nodes_wait` for missing nodes.
  LostMetadata(Director& director, Formation& formation, Clock& clock, CopyKeys keys,
               Duration nodes_wait);

  // Must be called several times a second.
  void Maintain();
  void Check(const v1::RegisterRequest& request, const Checked& done);
  bool NeedsRestore() const;
  // Plans the restore, and executes it if the request confirms the plan. Requires NeedsRestore.
  void Recover(const v1::RecoverRequest& request, const Recovered& done);
  // Serves a recovery at a coordinator without a replica. If the processes of a cluster wait for
  // each other because all have lost their metadata, it founds the group into which Recover can
  // restore it.
  void FoundGroup(const v1::RecoverRequest& request, const Recovered& done);

 private:
  struct RefusedNode {
    uint64_t formation = 0;
    std::string address;
    uint64_t revision = 0;  // of its copy; 0: it has none
    std::string trouble;    // why its copy cannot be used
    Instant heard;
    Instant offered;  // when it last sent its copy
  };
  struct Offer {
    uint64_t formation = 0;
    uint64_t revision = 0;
    std::shared_ptr<const std::string> contents;  // a serialized CopyContents
    std::vector<std::string> coordinators;
  };

  void Clear();
  v1::RegisterResponse Refuse(const v1::RegisterRequest& request);
  absl::Status TakeCopy(const v1::RegisterRequest& request);
  absl::StatusOr<v1::MetadataRestore> Plan() const;
  // Fails if a coordinator that the copy names still serves, because there would be two clusters.
  absl::Status CheckOldCoordinators(const Greetings& greetings) const;
  absl::StatusOr<std::shared_ptr<const std::string>> ContentsToRestore() const;
  void ProposeFrom(size_t offset, const std::shared_ptr<const std::string>& contents,
                   const MetadataStore::Proposed& done);

  Director& director_;
  MetadataStore& store_;
  Formation& formation_;
  Clock& clock_;
  const CopyKeys keys_;
  const Duration nodes_wait_;
  std::map<uint64_t, RefusedNode> refused_;  // by incarnation
  Instant first_refused_;
  Offer offer_;             // the newest copy that has arrived
  bool is_behind_ = false;  // the case of the old directory
  bool is_restoring_ = false;
  bool awaits_restore_ = false;  // FoundGroup has run
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_RECOVERY_LOST_METADATA_H_
