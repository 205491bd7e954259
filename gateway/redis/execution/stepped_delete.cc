#include "gateway/redis/execution/stepped_delete.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "gateway/redis/execution/own_jobs.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

// A larger transaction holds its locks for seconds, and can time out on a busy cluster.
constexpr size_t kAtomicDeleteKeysMax = 10'000;
constexpr size_t kAtomicDeleteBytesMax = 2 << 20;
constexpr size_t kDeleteStepKeysMax = 1000;
constexpr size_t kDeleteStepBytesMax = 256 << 10;
constexpr size_t kDeleteStepsAtOnceMax = 4;
// Several slower steps would delay a node's answers until routers repeat their requests.
constexpr Duration kQuickDeleteStepMax = std::chrono::seconds(1);

struct SteppedDelete {
  const JobRouter& router;
  JobRouter::Destination origin;
  int database = 0;
  const Arguments& arguments;
  Callback<int64_t> done;
  size_t next = 1;  // among the arguments
  size_t running = 0;
  size_t running_max = 1;
  int64_t deleted = 0;
  absl::Status outage = {};
  std::string error = {};

  void AdaptToStep(Instant began) {
    const bool was_quick = WaiterElapsed(began, origin.engine->clock.Now()) < kQuickDeleteStepMax;
    running_max = was_quick ? std::min(running_max + 1, kDeleteStepsAtOnceMax) : 1;
  }

  void TakeOutcome(const Job& step) {
    absl::string_view reply = absl::StripSuffix(step.output, "\r\n");
    outage.Update(step.outage);
    if (absl::ConsumePrefix(&reply, ":")) {
      deleted += ParseInteger(reply).value_or(0);
    } else {
      error =
          std::string(absl::StripSuffix(absl::StripPrefix(reply, "-"), "; nothing was changed"));
    }
  }

  void Finish() {
    if (!outage.ok()) return done(outage);
    if (error.empty()) return done(deleted);
    done(absl::OutOfRangeError(
        absl::StrCat(error, "; the command has stopped after it deleted ", deleted, " keys")));
  }
};

void StartDeleteSteps(const std::shared_ptr<SteppedDelete>& all) {
  const Arguments& arguments = all->arguments;
  while (all->running < all->running_max && all->next < arguments.size() && all->outage.ok() &&
         all->error.empty()) {
    Arguments words = {arguments[0]};
    for (size_t bytes = 0; all->next < arguments.size() && words.size() <= kDeleteStepKeysMax &&
                           bytes < kDeleteStepBytesMax;) {
      bytes += words.emplace_back(arguments[all->next++]).size();
    }
    auto step = std::make_shared<Job>();
    step->requests.push_back(RequestOf(std::move(words)));
    step->database = all->database;
    step->done = [all, began = all->origin.engine->clock.Now()](const Job& ended) {
      --all->running;
      all->AdaptToStep(began);
      all->TakeOutcome(ended);
      StartDeleteSteps(all);
    };
    ++all->running;
    all->router.Submit(all->origin, std::move(step));
  }
  if (all->running == 0) all->Finish();
}

}  // namespace

bool DeletesInSteps(const Request& request) {
  return request.command->Has(kIgnoresValues) && request.command->Has(kWrites) &&
         (request.arguments.size() - 1 > kAtomicDeleteKeysMax ||
          BytesOf(request.arguments) > kAtomicDeleteBytesMax);
}

void DeleteInSteps(const JobRouter& router, const JobRouter::Destination& origin, int database,
                   const Arguments& arguments, Callback<int64_t> done) {
  StartDeleteSteps(std::make_shared<SteppedDelete>(
      SteppedDelete{router, origin, database, arguments, std::move(done)}));
}

}  // namespace ringleader::redis
