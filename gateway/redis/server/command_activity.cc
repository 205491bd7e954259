#include "gateway/redis/server/command_activity.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace ringleader::redis {
namespace {

// Returns the entry's id, or nothing if the command is below SLOWLOG's threshold.
std::string AddToSlowLog(Server& server, const ClientState& state, const Request& request,
                         Duration elapsed) {
  SlowLog& log = server.counters.slow_log;
  const int64_t duration_us = elapsed / std::chrono::microseconds(1);
  if (log.threshold_us() < 0 || duration_us < log.threshold_us()) return "";
  Arguments words = {std::string(request.command->name)};
  if (const std::vector<size_t> keys = request.KeyArguments(); !keys.empty())
    words.push_back(request.arguments[keys[0]].substr(0, serving::Subjects::kKeyBytesMax));
  if (request.arguments.size() > words.size())
    words.push_back(
        absl::StrCat("... (", request.arguments.size() - words.size(), " more arguments)"));
  const int64_t now_us = server.engine.clock.WallMicros();
  return absl::StrCat(log.Add({static_cast<uint64_t>(now_us), now_us / 1'000'000, duration_us,
                               state.database, std::move(words), state.address, state.name}));
}

}  // namespace

void CountKeysOfCommand(Server& server, int database, const Request& request) {
  constexpr size_t kCountedKeysMax = 100;
  const uint64_t weight = server.activity.Sample();
  if (weight == 0) return;
  const bool writes = request.command->Has(kWrites);
  std::vector<size_t> keys = request.KeyArguments();
  keys.resize(std::min(keys.size(), kCountedKeysMax));
  for (const size_t at : keys) {
    server.activity.Count(serving::Subjects::OfRedisKey(database, request.arguments[at]),
                          {.reads = writes ? 0 : weight, .writes = writes ? weight : 0});
  }
}

void NoteIfSlow(Server& server, const ClientState& state, const Request& request,
                const Instant& began, const data::v1::Timing* timing) {
  const Duration elapsed = WaiterElapsed(began, server.engine.clock.Now());
  const std::string id = AddToSlowLog(server, state, request, elapsed);
  if (!server.activity.IsSlow(elapsed)) return;
  coordinator::v1::SlowRequest slow;
  slow.set_protocol("redis");
  slow.set_operation(std::string(request.command->name));
  slow.set_request_id(id);
  if (timing != nullptr) *slow.mutable_timing() = *timing;
  const std::vector<size_t> keys = request.KeyArguments();
  *slow.mutable_timing()->mutable_subject() =
      serving::Subjects::OfRedisKey(state.database, keys.empty() ? "" : request.arguments[keys[0]]);
  server.activity.AddSlow(elapsed, std::move(slow));
}

}  // namespace ringleader::redis
