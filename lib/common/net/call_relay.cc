#include "common/net/call_relay.h"

#include <utility>

namespace ringleader {
namespace {

// Passes the messages and the end of one call on to the other.
class CallForwarder final : public CallHandler {
 public:
  CallForwarder(std::shared_ptr<Call> other, bool is_to_caller)
      : other_(std::move(other)), is_to_caller_(is_to_caller) {}

  void OnMessage(std::string message) override {
    if (!other_->Send(std::move(message))) other_->Cancel();
  }
  void OnPeerFinished() override { other_->Finish(absl::OkStatus()); }
  void OnEnd(const absl::Status& status) override {
    is_to_caller_ ? other_->Finish(status) : other_->Cancel();
  }

 private:
  const std::shared_ptr<Call> other_;
  const bool is_to_caller_;
};

}  // namespace

std::unique_ptr<CallHandler> RelayCall(Network& network, absl::string_view address,
                                       absl::string_view method, const CallOptions& options,
                                       std::shared_ptr<Call> caller) {
  auto to_caller = std::make_unique<CallForwarder>(std::move(caller), /*is_to_caller=*/true);
  return std::make_unique<CallForwarder>(
      network.Start(address, method, options, std::move(to_caller)), /*is_to_caller=*/false);
}

}  // namespace ringleader
