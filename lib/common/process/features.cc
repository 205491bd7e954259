#include "common/process/features.h"

#include "absl/strings/str_cat.h"

namespace ringleader {

absl::Status RequireFeature(uint32_t cluster_version, const Feature& needed,
                            absl::string_view subjects) {
  if (HasFeature(cluster_version, needed)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      subjects, " need cluster version ", needed.version, ", and the cluster is at version ",
      cluster_version, ": upgrade every process, then run `ringctl cluster version --raise`"));
}

}  // namespace ringleader
