// OutageHistory remembers when servers were unreachable without an orderly stop. After an outage a
// node waits before it leads again, and each further outage doubles the wait. The history survives
// a reconnection and a change of the metadata leader.
//
// Pure, and not thread-safe.
#ifndef RINGLEADER_COORDINATOR_SICKNESS_OUTAGE_HISTORY_H_
#define RINGLEADER_COORDINATOR_SICKNESS_OUTAGE_HISTORY_H_

#include <map>
#include <optional>

#include "coordinator/sickness/servers.h"

namespace ringleader::coordinator {

class OutageHistory {
 public:
  struct Wait {
    int outages = 0;  // that have followed each other closely
    Duration left{0};
  };

  // The longest wait is ten times the first.
  explicit OutageHistory(Duration first_wait) : first_wait_(first_wait) {}

  void Update(const Servers& servers, const Instant& now);
  // Returns nothing if the server need not wait.
  std::optional<Wait> WaitOf(const ServerId& server, const Instant& now) const;

  void AddTo(v1::SharedVerdict& shared, const Instant& now) const;
  // Replaces the history. No server is then known to be up.
  void Load(const v1::SharedVerdict& shared, const Instant& now);

 private:
  struct History {
    bool is_up = false;  // it was reachable and not stopping, so an outage can begin
    bool is_down = false;
    std::optional<Instant> doubted;  // when it last seemed to be cut off itself
    std::optional<Instant> stopped;  // when it was last stopping in order
    int outages = 0;
    Instant ended;  // the last outage
  };

  // Returns how many sites fail to reach each server. Those that may be cut off do not count.
  std::map<ServerId, int> CountWitnesses(const Servers& servers, const Instant& now);
  void CountOutage(History& history, const Instant& now) const;
  bool Remembers(const History& history, const Instant& now) const;
  Duration WaitAfter(int outages) const;

  Duration first_wait_;
  std::map<ServerId, History> histories_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SICKNESS_OUTAGE_HISTORY_H_
