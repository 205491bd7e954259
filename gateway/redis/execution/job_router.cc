#include "gateway/redis/execution/job_router.h"

#include <optional>
#include <utility>

namespace ringleader::redis {
namespace {

constexpr size_t kBulkArgumentsMin = 4096;

}  // namespace

const JobRouter::Destination& JobRouter::Choose(const Destination& origin, const Job& job) const {
  std::optional<uint32_t> contended;
  size_t arguments = 0;
  for (const Request& request : job.requests) {
    arguments += request.arguments.size();
    if (request.IsBlind()) continue;
    for (const size_t at : request.KeyArguments()) {
      const Key key{job.database, request.arguments[at]};
      if (origin.engine->store.IsLarge(key)) return bulk_[HashOf(key) % bulk_.size()];
      if (!contended.has_value() && request.command->Has(kWrites)) contended = HashOf(key);
    }
  }
  if (arguments >= kBulkArgumentsMin) return bulk_[contended.value_or(arguments) % bulk_.size()];
  return contended.has_value() ? regular_[*contended % regular_.size()] : origin;
}

void JobRouter::Submit(const Destination& origin, JobPtr job) const {
  const Destination& chosen = Choose(origin, *job);
  if (chosen.scheduler == origin.scheduler) return origin.scheduler->Submit(std::move(job));
  job->done = [&home = origin.engine->executor, done = std::move(job->done)](Job& ended) mutable {
    home.Post([then = std::move(done), result = std::move(ended)]() mutable { then(result); });
  };
  chosen.engine->executor.Post([scheduler = chosen.scheduler, sent = std::move(job)]() mutable {
    scheduler->Submit(std::move(sent));
  });
}

}  // namespace ringleader::redis
