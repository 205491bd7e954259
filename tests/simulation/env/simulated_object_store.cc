#include "tests/simulation/env/simulated_object_store.h"

#include <set>

#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "tests/simulation/env/fiber.h"

namespace ringleader::simulation {
namespace {

constexpr Duration kTravelMax = std::chrono::milliseconds(2);
constexpr Duration kStallPoll = std::chrono::milliseconds(250);

void SleepOnFiber(Simulation& simulation, Duration span) {
  Fiber* const fiber = Fiber::Current();
  bool has_passed = false;
  const uint64_t event = simulation.At(span, [fiber, &has_passed] {
    has_passed = true;
    fiber->Wake();
  });
  while (!has_passed && !fiber->is_ending()) fiber->Suspend();
  simulation.Cancel(event);
}

}  // namespace

void SimulatedObjectStore::Fail(double chance, Duration span) {
  failure_chance_ = chance;
  failing_until_ = simulation_.now() + span;
}

absl::Status SimulatedObjectStore::Travel() {
  CHECK(Fiber::Current() != nullptr) << "the store blocks, on a thread that must not";
  SleepOnFiber(simulation_, Duration(random_.Between(1, kTravelMax.count())));
  while (simulation_.now() < stalled_until_ && !Fiber::Current()->is_ending())
    SleepOnFiber(simulation_, kStallPoll);
  if (simulation_.now() < failing_until_ && random_.Chance(failure_chance_))
    return absl::InternalError("injected failure");
  return absl::OkStatus();
}

absl::Status SimulatedObjectStore::Put(const std::string& name, absl::string_view content) {
  pending_write_ = name;
  RETURN_IF_ERROR(Travel());
  pending_write_.clear();
  if (refuses_overwrites_ && Current().contains(name)) return absl::PermissionDeniedError(name);
  Current()[name] = std::string(content);
  simulation_.Trace(content.size());
  return Travel();
}

absl::StatusOr<std::string> SimulatedObjectStore::Get(const std::string& name, uint64_t bytes_max) {
  RETURN_IF_ERROR(Travel());
  const auto found = Current().find(name);
  if (found == Current().end()) return absl::NotFoundError(name);
  if (found->second.size() > bytes_max) return absl::OutOfRangeError(name);
  return found->second;
}

absl::StatusOr<std::vector<std::string>> SimulatedObjectStore::List(const std::string& folder) {
  RETURN_IF_ERROR(Travel());
  const std::string prefix = folder.empty() ? "" : folder + "/";
  std::set<std::string> parts;
  for (auto each = Current().lower_bound(prefix); each != Current().end(); ++each) {
    absl::string_view name = each->first;
    if (!absl::ConsumePrefix(&name, prefix)) break;
    parts.emplace(name.substr(0, name.find('/')));
  }
  return std::vector<std::string>(parts.begin(), parts.end());
}

absl::Status SimulatedObjectStore::Delete(const std::string& name) {
  RETURN_IF_ERROR(Travel());
  Current().erase(name);
  return Travel();
}

}  // namespace ringleader::simulation
