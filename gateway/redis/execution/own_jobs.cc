#include "gateway/redis/execution/own_jobs.h"

#include <utility>

#include "absl/strings/str_split.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {

Request RequestOf(Arguments arguments) {
  const Command* const command = FindCommand(arguments[0]);
  CHECK(command != nullptr) << arguments[0];
  return {command, std::move(arguments)};
}

void RunOwnJob(Scheduler& scheduler, int database, std::vector<Request> requests,
               Callback<int64_t> done) {
  Job job{.requests = std::move(requests), .is_exec = true, .database = database};
  job.done = [then = std::move(done)](Job& ended) mutable {
    const std::vector<absl::string_view> lines = absl::StrSplit(ended.output, "\r\n");
    for (const absl::string_view line : lines) {
      if (absl::StartsWith(line, "-")) return then(absl::UnavailableError(line.substr(1)));
    }
    then(lines[1] == "+OK"    ? 1
         : lines[1][0] == ':' ? ParseInteger(lines[1].substr(1)).value_or(0)
                              : 0);
  };
  scheduler.Submit(std::make_shared<Job>(std::move(job)));
}

}  // namespace ringleader::redis
