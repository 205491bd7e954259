#include "tests/simulation/gateways/sdk_caller.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ringleader::simulation {

struct SdkCaller::Pending {
  std::string operation;
  std::string body;
  GatewayClients::Done done;
  std::string retried;
  uint64_t id = 0;
  Duration deadline{0};
  int attempts = 0;
};

void SdkCaller::Call(std::string operation, std::string body, GatewayClients::Done done,
                     std::string retried) {
  Attempt(std::make_shared<Pending>(Pending{std::move(operation), std::move(body), std::move(done),
                                            std::move(retried), ++last_id_,
                                            world_.simulation().now() + kSdkCallMax}));
}

void SdkCaller::CallOnce(const std::string& operation, std::string body, uint64_t id,
                         GatewayClients::Done done) {
  Send({.operation = operation, .body = std::move(body), .id = id}, 1, std::move(done));
}

void SdkCaller::Send(const Pending& call, int attempt, GatewayClients::Done done) {
  clients_.DynamoDb(call.operation, call.body, std::move(done), call.retried,
                    {{"amz-sdk-invocation-id", absl::StrCat(call.id)},
                     {"amz-sdk-request", absl::StrCat("attempt=", attempt, "; max=100")}});
}

void SdkCaller::AttemptAfter(const std::shared_ptr<Pending>& call, Duration pause_max) {
  world_.simulation().At(Duration(random_.Between(0, pause_max.count())),
                         [this, call] { Attempt(call); });
}

void SdkCaller::Attempt(const std::shared_ptr<Pending>& call) {
  using std::chrono::milliseconds;
  if (world_.simulation().now() >= call->deadline) return call->done({});
  const int attempt = ++call->attempts;
  const uint64_t percent = random_.Below(attempt == 1 ? 100 : 400);
  if (percent < 20) {  // The response is lost.
    return Send(*call, attempt,
                [this, call](const GatewayReply&) { AttemptAfter(call, milliseconds(1500)); });
  }
  if (percent < 55) {  // The SDK gives up while the request is on its way or being executed.
    const Duration delay_max = percent < 35 ? milliseconds(1) : milliseconds(1000);
    ++late_;
    world_.simulation().At(Duration(random_.Between(0, delay_max.count())), [this, call, attempt] {
      Send(*call, attempt, [this](const GatewayReply&) { --late_; });
    });
    return AttemptAfter(call, milliseconds(1));
  }
  Send(*call, attempt, [this, call](GatewayReply reply) {
    if (absl::StrContains(reply.text, "[ConditionalCheckFailed")) {  // of a transaction
      reply.outcome = GatewayReply::kDone;
      reply.has_failed_condition = true;
    }
    if (reply.outcome != GatewayReply::kDone) return AttemptAfter(call, milliseconds(200));
    call->done(world_.simulation().now() < call->deadline ? reply : GatewayReply());
  });
}

}  // namespace ringleader::simulation
