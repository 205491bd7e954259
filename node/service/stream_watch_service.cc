#include "node/service/stream_watch_service.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "ringleader/node/v1/stream_watch.pb.h"

namespace ringleader {
namespace {

constexpr int kWatchedPositionsMax = 4096;
constexpr size_t kWatchRequestBytesMax = size_t{kWatchedPositionsMax} * 40;
constexpr uint32_t kWatchWaitMaxMs = 10'000;

}  // namespace

class StreamWatchService::Handler : public CallHandler {
 public:
  Handler(const StreamWatchService& service, std::shared_ptr<Call> call)
      : service_(service), call_(std::move(call)) {}

  void OnMessage(std::string message) override {
    node::v1::AwaitRecordsRequest request;
    if (std::exchange(was_asked_, true) || message.size() > kWatchRequestBytesMax ||
        !request.ParseFromString(message) || request.positions_size() > kWatchedPositionsMax ||
        request.wait_ms() > kWatchWaitMaxMs) {
      return call_->Finish(absl::InvalidArgumentError("one request within the limits is expected"));
    }
    StreamWatch watch{{}, std::chrono::milliseconds(request.wait_ms()), call_};
    for (const auto& position : request.positions())
      watch.positions.push_back({position.table(), position.stream(), position.next()});
    const ReplicaPointer replica = service_.find_(request.partition());
    if (replica == nullptr) return Refuse(*call_);
    replica->applier().Post([&registry = service_.registry_, group = replica->group(),
                             asked = std::move(watch)]() mutable {
      Partition* const partition = registry.Open(group);
      StreamWatches* const watches = partition == nullptr ? nullptr : partition->stream_watches();
      if (watches == nullptr) return Refuse(*asked.call);
      watches->Add(std::move(asked));
    });
  }
  void OnPeerFinished() override {
    if (!was_asked_) call_->Finish(absl::InvalidArgumentError("one request is expected"));
  }
  void OnEnd(const absl::Status& /*status*/) override {}

 private:
  static void Refuse(Call& call) {
    call.Finish(absl::UnavailableError("this node does not lead the partition"));
  }

  const StreamWatchService& service_;
  const std::shared_ptr<Call> call_;
  bool was_asked_ = false;
};

absl::StatusOr<std::unique_ptr<CallHandler>> StreamWatchService::Accept(
    const IncomingCall& incoming) {
  if (incoming.method != absl::StrCat(kStreamWatchPrefix, "AwaitRecords"))
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  return std::make_unique<Handler>(*this, incoming.call);
}

}  // namespace ringleader
