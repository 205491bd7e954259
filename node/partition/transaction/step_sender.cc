#include "node/partition/transaction/step_sender.h"

#include <memory>
#include <utility>

#include "common/base/check.h"
#include "node/partition/transaction/steps.h"

namespace ringleader {

void SendStep(const LeaderParts& leader, node::v1::TransactionStep step, Duration timeout,
              StepResponses done) {
  const model::TokenRange range = *leader.context.state.stored().range;
  auto parts = SplitStep(std::move(step),
                         [&range](model::Token token) { return range.Contains(token) ? 1 : 0; });
  CHECK(!parts.empty()) << "the step would never be answered";
  struct Gathered {
    size_t unanswered = 0;
    StepResponses done;
    std::vector<data::v1::Response> responses = {};
  };
  const auto gathered = std::make_shared<Gathered>(Gathered{parts.size(), std::move(done)});
  const auto gather = [gathered,
                       post = leader.make_poster()](std::vector<data::v1::Response> answers) {
    post([gathered, responses = std::move(answers)]() mutable {
      CHECK_GT(gathered->unanswered, size_t{0}) << "a part was answered twice";
      for (data::v1::Response& response : responses)
        gathered->responses.push_back(std::move(response));
      if (--gathered->unanswered == 0) gathered->done(std::move(gathered->responses));
    });
  };
  BackgroundWork* const background = leader.context.place.background;
  for (const auto& [is_local, part] : parts) {
    if (is_local != 0) {
      leader.submit({RequestOfStep(part, timeout), leader.context.Now(),
                     [gather](data::v1::Response response) { gather({std::move(response)}); }});
    } else if (background != nullptr) {
      background->send_step(part.SerializeAsString(), timeout, gather);
    } else {
      gather(
          {ErrorResponse(data::v1::ERROR_UNAVAILABLE, "this node cannot reach other partitions")});
    }
  }
}

}  // namespace ringleader
