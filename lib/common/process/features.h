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

// A coordinator stores its directory's birth time. Release 0.13 would take that for a copy's id.
inline constexpr Feature kBirthTimes{14};
// Nodes sort the keys of buckets, lease prefixes, filter changes by prefix and reserve keys for
// updates. Release 0.13 would leave the sorted keys behind, and write past such a lease.
inline constexpr Feature kPrefixes{14};

}  // namespace feature
}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_FEATURES_H_
