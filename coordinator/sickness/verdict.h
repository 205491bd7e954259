// Verdict decides which servers are sick, and which nodes may lead. It is a pure function of the
// reports and their recent history. The balancer, health and the metrics all read it.
//
// A wrong verdict is cheap. It bars at most a minority of the nodes, it moves only leaderships, and
// a barred node still leads where no other replica can. A node stays barred for a while after its
// symptom has ended, so that leaderships do not go back and forth.
//
// Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_SICKNESS_VERDICT_H_
#define RINGLEADER_COORDINATOR_SICKNESS_VERDICT_H_

#include <map>
#include <set>
#include <vector>

#include "coordinator/sickness/link_faults.h"
#include "coordinator/sickness/outage_history.h"

namespace ringleader::coordinator {

class Verdict {
 public:
  // `outage_wait` is the time for which a node leads nothing after its first outage.
  explicit Verdict(Duration outage_wait) : outages_(outage_wait) {}

  // Also sets NodeSeen::disk_slow, is_barred and is_unreached.
  void Update(const Servers& servers, const Instant& now, Observations& seen);

  const std::vector<v1::Sickness>& sicknesses() const { return sicknesses_; }
  const std::set<uint64_t>& barred() const { return barred_; }
  // Returns the coordinators that reach the servers which a sick metadata leader does not. It is
  // empty if that leader is healthy.
  const std::set<uint64_t>& better_leaders() const { return better_leaders_; }

 private:
  struct Recovery {
    v1::Sickness::Symptom symptom = v1::Sickness::SYMPTOM_NONE;
    Instant blamed;  // last
  };

  void TakeBlames(const Servers& servers, const std::vector<Blame>& blames, const Instant& now);
  // Returns the nodes that should not lead, the most urgent first.
  std::vector<uint64_t> FindUnfitNodes(const Servers& servers, const Observations& seen,
                                       const Instant& now);
  void FindBetterLeaders(const Servers& servers, const std::vector<Blame>& blames);
  void LogChanges(const std::vector<v1::Sickness>& before) const;

  LinkFaults links_;
  OutageHistory outages_;
  std::map<ServerId, Recovery> recoveries_;
  std::vector<v1::Sickness> sicknesses_;
  std::set<uint64_t> barred_;
  std::set<uint64_t> better_leaders_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SICKNESS_VERDICT_H_
