// Cluster versions: which behaviour all processes of a cluster have, and so may count on.
//
// The metadata holds one number, the cluster's version, which an administrator raises once every
// process can run it, and which never falls (docs/operations/upgrading.md). What an older
// build can't understand is done only from the version on that says all do.
#ifndef RINGLEADER_COMMON_PROCESS_CLUSTER_VERSION_H_
#define RINGLEADER_COMMON_PROCESS_CLUSTER_VERSION_H_

#include <cstdint>
#include <string>

namespace ringleader {

// features.h lists the features of each version. Numbers are never reused.
inline constexpr uint32_t kClusterVersionFirst = 1;
// The version of the last release. Older data is raised to it when it opens
// (coordinator/control/opening.h).
inline constexpr uint32_t kClusterVersionOldest = 13;
inline constexpr uint32_t kClusterVersionNewest = 14;

// Both included.
struct VersionRange {
  uint32_t oldest = kClusterVersionOldest;
  uint32_t newest = kClusterVersionNewest;

  bool Holds(uint32_t version) const { return oldest <= version && version <= newest; }
  // "1 to 2"
  std::string Text() const;
};

// What this build can run. Programs made for tests (ringleader_claimed_versions in
// cmake/targets.cmake) claim what the environment variable RINGLEADER_CLAIMED_VERSIONS says
// instead ("1-3"), and end at once if it makes no sense.
VersionRange BuildVersions();

// Returns the message for a process that meets a running cluster below the version `oldest`.
std::string OldClusterAdvice(uint32_t oldest);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_CLUSTER_VERSION_H_
