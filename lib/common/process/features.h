// The features that the last release would misread, each with the cluster version that turns it on.
// Other code asks for a feature by name, and compares no version numbers:
//
//   if (!HasFeature(metadata.cluster_version(), feature::kName)) return;
// Each release deletes the features of the one before, because it runs only beside that one.
#ifndef RINGLEADER_COMMON_PROCESS_FEATURES_H_
#define RINGLEADER_COMMON_PROCESS_FEATURES_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace ringleader {

struct Feature {
  uint32_t version;
};

// A process that has not learned the cluster's version passes 0, which has no feature.
constexpr bool HasFeature(uint32_t cluster_version, const Feature& needed) {
  return cluster_version >= needed.version;
}

// Returns an InvalidArgument error with the next step, unless the cluster has the feature.
// `subjects` names the refused things in the plural, such as "snapshots".
absl::Status RequireFeature(uint32_t cluster_version, const Feature& needed,
                            absl::string_view subjects);

namespace feature {

// `unchanged` on a plain write, and a transaction that only its call's receipt recognizes. Nodes
// accept both at any version, so the senders ask for this feature.
inline constexpr Feature kUnchangedWrites{13};
inline constexpr Feature kFirstImages{13};  // an archive that keeps one old image of each item
// The waiters of a lock are only in its line, which the tools of 0.12 do not show.
inline constexpr Feature kLockLines{13};
// List validates the scan of a hashed bucket. A server of 0.12 takes its page token for a key.
inline constexpr Feature kScanStamps{13};
// A transaction's home stages a record while it prepares, and may answer before it commits.
inline constexpr Feature kStagedTransactions{13};
// The request for a bucket's lease also returns its changes. A node of 0.12 would send all keys.
inline constexpr Feature kLeasedChanges{13};

}  // namespace feature
}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_FEATURES_H_
