// StopReservations is the list of the nodes that have passed `ringctl node stop-check` and may be
// about to stop. The cluster's status does not show such a node as missing yet, so without the list
// two nodes of one partition could both pass.
//
// The list is the value of one lock in the default table of locks, and changes by compare-and-set.
// It is a stored format, with one line for each node: its id, the end of its reservation in
// milliseconds since 1970, and the start time of its process, separated by spaces.
//
// Methods block. Thread-compatible.
#ifndef RINGLEADER_CTL_CLUSTER_STOP_RESERVATIONS_H_
#define RINGLEADER_CTL_CLUSTER_STOP_RESERVATIONS_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "client/connection/connection.h"
#include "client/key_value/locks/lock_records.h"

namespace ringleader::ctl {

inline constexpr std::chrono::seconds kStopReservationTerm{120};

class StopReservations {
 public:
  struct Reservation {
    int64_t until_ms = 0;
    std::string process;  // differs after a restart
  };

  // `connection` must have a map, and outlive the object.
  explicit StopReservations(client::Connection& connection) : connection_(connection) {}

  // Reads the reservations that have not ended.
  absl::Status Read();
  const std::map<uint64_t, Reservation>& by_node() const { return by_node_; }

  // Both return kConditionFailed if the list has changed since Read.
  absl::Status Reserve(uint64_t node, const std::string& process);
  absl::Status Release(uint64_t node);

 private:
  absl::Status Write();

  client::Connection& connection_;
  key_value::LockRecord lock_;
  ReadVersion version_;
  std::map<uint64_t, Reservation> by_node_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_CLUSTER_STOP_RESERVATIONS_H_
