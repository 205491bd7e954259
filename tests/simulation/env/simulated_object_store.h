// SimulatedObjectStore is a backup location in memory that fails, stalls, or is swapped for an
// empty one. Each call takes virtual time before and after its effect, so its caller can be paused
// or killed in between. Its ObjectStore methods may be called only on a fiber.
#ifndef RINGLEADER_TESTS_SIMULATION_ENV_SIMULATED_OBJECT_STORE_H_
#define RINGLEADER_TESTS_SIMULATION_ENV_SIMULATED_OBJECT_STORE_H_

#include <map>
#include <string>
#include <vector>

#include "common/object_store/object_store.h"
#include "tests/simulation/env/simulation.h"

namespace ringleader::simulation {

class SimulatedObjectStore : public ObjectStore {
 public:
  using Objects = std::map<std::string, std::string>;

  explicit SimulatedObjectStore(Simulation& simulation)
      : simulation_(simulation), random_(simulation.random().Fork()) {}

  absl::Status Put(const std::string& name, absl::string_view content) override;
  absl::StatusOr<std::string> Get(const std::string& name, uint64_t bytes_max) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override;
  absl::Status Delete(const std::string& name) override;

  // Each fault lasts for `span` from now. A call that fails may have had its effect.
  void Fail(double chance, Duration span);
  void Stall(Duration span) { stalled_until_ = simulation_.now() + span; }
  void Swap(Duration span) { swapped_until_ = simulation_.now() + span; }
  // From now on no object can be replaced, as under a retention policy.
  void RefuseOverwrites() { refuses_overwrites_ = true; }
  void Heal() { failing_until_ = stalled_until_ = swapped_until_ = Duration(0); }

  // Returns the name of the latest write that has begun, or "" once a write has had its effect.
  const std::string& pending_write() const { return pending_write_; }
  // Returns the objects of the real store, whether it is swapped or not.
  Objects& objects() { return real_; }

 private:
  // Waits, and then decides whether the call fails.
  absl::Status Travel();
  Objects& Current() { return simulation_.now() < swapped_until_ ? other_ : real_; }

  Simulation& simulation_;
  Random random_;
  Objects real_;
  Objects other_;
  std::string pending_write_;
  bool refuses_overwrites_ = false;
  double failure_chance_ = 0;
  Duration failing_until_{0};
  Duration stalled_until_{0};
  Duration swapped_until_{0};
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_ENV_SIMULATED_OBJECT_STORE_H_
