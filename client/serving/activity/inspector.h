// Inspector gives the metadata leader one server's activity, metrics and time. Thread-safe.
#ifndef RINGLEADER_CLIENT_SERVING_ACTIVITY_INSPECTOR_H_
#define RINGLEADER_CLIENT_SERVING_ACTIVITY_INSPECTOR_H_

#include <functional>
#include <memory>
#include <utility>

#include "client/serving/activity/activity.h"
#include "common/net/network.h"
#include "common/server/process_probes.h"

namespace ringleader::serving {

class Inspector : public Service {
 public:
  static constexpr const char* kPrefix = "/ringleader.node.v1.Inspector/";
  static constexpr const char* kMethod = "/ringleader.node.v1.Inspector/Describe";

  // `activity` outlives the inspector.
  Inspector(Activity& activity, ProcessProbes probes)
      : activity_(activity), probes_(std::move(probes)) {}

  // `done` runs on any thread, at most once.
  void Describe(const coordinator::v1::InspectRequest& request,
                std::function<void(coordinator::v1::ProcessReport)> done);
  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  Activity& activity_;
  const ProcessProbes probes_;
};

}  // namespace ringleader::serving

#endif  // RINGLEADER_CLIENT_SERVING_ACTIVITY_INSPECTOR_H_
