// Tells the calls of the Regions service from those of the Cluster service, which share one handler
// and one guard. Thread-safe.
#ifndef RINGLEADER_COORDINATOR_METADATA_REGION_METHODS_H_
#define RINGLEADER_COORDINATOR_METADATA_REGION_METHODS_H_

#include <string>

#include "absl/strings/string_view.h"
#include "ringleader/coordinator/v1/regions.pb.h"

namespace ringleader::coordinator {

inline constexpr const char* kRegionsPrefix = "/ringleader.coordinator.v1.Regions/";

inline bool IsRegionMethod(absl::string_view method) {
  const auto* service = v1::RegionRequest::descriptor()->file()->FindServiceByName("Regions");
  return service->FindMethodByName(std::string(method)) != nullptr;
}

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_REGION_METHODS_H_
