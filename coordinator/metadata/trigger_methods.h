// Tells the calls of the Triggers service from those of the Cluster service, which share one
// handler and one guard. Thread-safe.
#ifndef RINGLEADER_COORDINATOR_METADATA_TRIGGER_METHODS_H_
#define RINGLEADER_COORDINATOR_METADATA_TRIGGER_METHODS_H_

#include <string>

#include "absl/strings/string_view.h"
#include "ringleader/coordinator/v1/triggers.pb.h"

namespace ringleader::coordinator {

inline constexpr const char* kTriggersPrefix = "/ringleader.coordinator.v1.Triggers/";

inline bool IsTriggerMethod(absl::string_view method) {
  const auto* service = v1::TriggerRequest::descriptor()->file()->FindServiceByName("Triggers");
  return service->FindMethodByName(std::string(method)) != nullptr;
}

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_TRIGGER_METHODS_H_
