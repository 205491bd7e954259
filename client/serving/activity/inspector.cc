#include "client/serving/activity/inspector.h"

#include "absl/strings/str_cat.h"

namespace ringleader::serving {
namespace {

class InspectorHandler : public CallHandler {
 public:
  InspectorHandler(Inspector& inspector, std::shared_ptr<Call> call)
      : inspector_(inspector), call_(std::move(call)) {}

  void OnMessage(std::string message) override {
    coordinator::v1::InspectRequest request;
    if (std::exchange(was_asked_, true) || !request.ParseFromString(message))
      return call_->Finish(absl::InvalidArgumentError("one valid request is expected"));
    inspector_.Describe(request, [call = call_](const coordinator::v1::ProcessReport& report) {
      call->Send(report.SerializeAsString());
      call->Finish(absl::OkStatus());
    });
  }
  void OnEnd(const absl::Status&) override {}

 private:
  Inspector& inspector_;
  const std::shared_ptr<Call> call_;
  bool was_asked_ = false;
};

}  // namespace

void Inspector::Describe(const coordinator::v1::InspectRequest& request,
                         std::function<void(coordinator::v1::ProcessReport)> done) {
  coordinator::v1::ProcessReport report;
  *report.mutable_activity() = activity_.Report(request);
  report.set_wall_time_us(activity_.clock().WallMicros());
  if (!request.metrics()) return done(std::move(report));
  probes_.read_metrics([report, done](std::string metrics) mutable {
    report.set_metrics(std::move(metrics));
    done(std::move(report));
  });
}

absl::StatusOr<std::unique_ptr<CallHandler>> Inspector::Accept(const IncomingCall& incoming) {
  if (incoming.method != kMethod)
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  return std::make_unique<InspectorHandler>(*this, incoming.call);
}

}  // namespace ringleader::serving
