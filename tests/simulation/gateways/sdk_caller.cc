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
  bool is_counted = true;
  bool may_collide = false;

  // A batch reports a refused statement as not applied, unless its count shows a retry.
  bool MayBeResent() const { return !may_collide && operation != "BatchExecuteStatement"; }
};

void SdkCaller::Call(std::string operation, std::string body, GatewayClients::Done done,
                     std::string retried) {
  const auto call = std::make_shared<Pending>(
      Pending{std::move(operation), std::move(body), std::move(done), std::move(retried),
              ++last_id_, world_.simulation().now() + kSdkCallMax});
  call->may_collide = call->operation != "TransactWriteItems" && random_.Chance(0.3);
  call->is_counted = !call->MayBeResent() || random_.Chance(0.7);
  Attempt(call);
}

void SdkCaller::CallOnce(const std::string& operation, std::string body, uint64_t id,
                         GatewayClients::Done done) {
  Send({.operation = operation, .body = std::move(body), .id = id, .may_collide = true}, 1,
       std::move(done));
}

void SdkCaller::Send(const Pending& call, int attempt, GatewayClients::Done done) {
  HttpHeaders headers = {{"amz-sdk-invocation-id", absl::StrCat(std::string(32, '0'), call.id)},
                         {"user-agent", call.may_collide ? "aws-sdk-cpp/1.11" : "aws-sdk-php/3"}};
  if (call.is_counted)
    headers.emplace_back("amz-sdk-request", absl::StrCat("attempt=", attempt, "; max=100"));
  clients_.DynamoDb(call.operation, call.body, std::move(done), call.retried, std::move(headers));
}

void SdkCaller::AttemptAfter(const std::shared_ptr<Pending>& call, Duration pause_max) {
  world_.simulation().At(Duration(random_.Between(0, pause_max.count())),
                         [this, call] { Attempt(call); });
}

void SdkCaller::Attempt(const std::shared_ptr<Pending>& call) {
  using std::chrono::milliseconds;
  if (world_.simulation().now() >= call->deadline) return call->done({});
  // An HTTP library or a proxy sends the same attempt again.
  const bool resends = call->attempts > 0 && call->MayBeResent() && random_.Chance(0.4);
  const int attempt = resends ? call->attempts : ++call->attempts;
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
