// Ledger adds numbered items to a table of its own, and remembers the true time of each write. It
// tells whether a restored copy holds the writes that it must, and none that it must not.
#ifndef RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_LEDGER_H_
#define RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_LEDGER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/cluster/workloads/cluster_bank.h"

namespace ringleader::simulation {

class Ledger {
 public:
  static constexpr const char* kTable = "ledger";

  explicit Ledger(ClusterWorld& world) : world_(world), true_clock_(world.simulation(), 1) {}

  // Waits. Returns false, and the reason in `why_not`, if the table cannot be used yet.
  bool CreateTable(std::string* why_not);
  // Writes until Stop.
  void Start() { WriteNext(); }
  void Stop() { is_stopped_ = true; }

  int64_t TrueMicros() const { return true_clock_.WallMicros(); }
  // Returns a complaint unless `items` has every write that was acknowledged by `through_us`, and
  // none that was sent after `before_us`.
  std::string Compare(const Bank::Items& items, int64_t through_us, int64_t before_us) const;

 private:
  struct Write {
    int64_t sent_us = 0;
    int64_t acknowledged_us = INT64_MAX;
  };

  void WriteNext();

  ClusterWorld& world_;
  SimulatedClock true_clock_;
  std::optional<NativeClient> client_;
  std::vector<Write> writes_;
  bool is_stopped_ = false;
};

}  // namespace ringleader::simulation

#endif  // RINGLEADER_TESTS_SIMULATION_CLUSTER_WORKLOADS_CLUSTER_LEDGER_H_
