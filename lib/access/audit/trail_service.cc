#include "access/audit/trail_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "access/audit/search.h"

namespace ringleader::access {

class TrailService::Handler : public CallHandler {
 public:
  Handler(TrailService& service, std::shared_ptr<Call> call)
      : service_(service), call_(std::move(call)) {}

  void OnMessage(std::string message) override {
    constexpr int kWaitingMax = 8;
    if (service_.waiting_ >= kWaitingMax) {
      return call_->Finish(absl::ResourceExhaustedError("too many audit searches are waiting"));
    }
    ++service_.waiting_;
    service_.executor_->Post([&service = service_, call = call_, message = std::move(message)] {
      service.Search(*call, message);
      --service.waiting_;
    });
  }
  void OnEnd(const absl::Status&) override {}

 private:
  TrailService& service_;
  const std::shared_ptr<Call> call_;
};

TrailService::TrailService(FileSystem& file_system, std::string directory, Threads& threads)
    : file_system_(file_system),
      directory_(std::move(directory)),
      executor_(threads.Start("audit-search")) {}

absl::StatusOr<std::unique_ptr<CallHandler>> TrailService::Accept(const IncomingCall& incoming) {
  if (incoming.role != PeerRole::kCoordinator) {
    return absl::PermissionDeniedError("only coordinators may search a process's audit trail");
  }
  if (incoming.method != kTrailSearchMethod) {
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  }
  return std::make_unique<Handler>(*this, incoming.call);
}

void TrailService::Search(Call& call, const std::string& message) {
  audit::v1::SearchRequest request;
  if (!request.ParseFromString(message)) {
    return call.Finish(absl::InvalidArgumentError("malformed request"));
  }
  const auto response = SearchTrail(file_system_, directory_, request);
  if (response.ok()) call.Send(response->SerializeAsString());
  call.Finish(response.status());
}

}  // namespace ringleader::access
