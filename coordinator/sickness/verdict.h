// Verdict decides which servers are sick, and which nodes may lead. It is a pure function of the
// reports and their recent history. The balancer, health and the metrics all read it.
//
// A wrong verdict is cheap. It bars at most a minority of the nodes, it moves only leaderships, and
// a barred node still leads where no other replica can. A node stays barred for a while after its
// symptom has ended, so that leaderships do not go back and forth.
//
// The metadata leader updates it. The other coordinators adopt its barred nodes and its outages,
// for their maps and for their own time as the leader.
//
// Not thread-safe.
#ifndef RINGLEADER_COORDINATOR_SICKNESS_VERDICT_H_
#define RINGLEADER_COORDINATOR_SICKNESS_VERDICT_H_

#include <map>
#include <set>
#include <vector>

#include "coordinator/health/slow_disks.h"
#include "coordinator/sickness/link_faults.h"
#include "coordinator/sickness/outage_history.h"

namespace ringleader::coordinator {

class Verdict {
 public:
  // `outage_wait` is the time for which a node leads nothing after its first outage.
  explicit Verdict(Duration outage_wait) : outages_(outage_wait) {}

  // Also sets NodeSeen::disk_slow, is_barred, is_unreached and cut_off_from.
  void Update(const Servers& servers, const Instant& now, Observations& seen);
  // Forgets all but the shared part. This coordinator now leads in `term`, or with 0 not at all.
  void Restart(uint64_t term, const Instant& now);

  v1::SharedVerdict Share(const Instant& now) const;
  // Ignores a verdict that is not newer than this one.
  void Adopt(const v1::SharedVerdict& shared, const Instant& now);
  // Clears the barred nodes if no leader has confirmed them for some time. An older one never does.
  void Expire(const Instant& now);

  const std::vector<v1::Sickness>& sicknesses() const { return sicknesses_; }
  const std::set<uint64_t>& barred() const { return barred_; }
  // Returns the coordinators that do not have the symptom of a sick metadata leader. It is
  // empty if that leader is healthy.
  const std::set<uint64_t>& better_leaders() const { return better_leaders_; }

 private:
  struct Recovery {
    v1::Sickness::Symptom symptom =
        v1::Sickness::SYMPTOM_NONE;  // none: an earlier leader barred it
    Instant blamed;                  // last
  };

  void TakeBlames(const Servers& servers, const std::vector<Blame>& blames, const Instant& now);
  // Returns the nodes that should not lead, the most urgent first.
  std::vector<uint64_t> FindUnfitNodes(const Servers& servers, const Observations& seen,
                                       const Instant& now);
  void NameRecoveringNodes(const Servers& servers, const Instant& now);
  void JudgeCoordinatorDisks(const Servers& servers, const Instant& now);
  void FindBetterLeaders(const Servers& servers, const std::vector<Blame>& blames,
                         const Instant& now);
  void LogChanges(const std::vector<v1::Sickness>& before) const;

  std::pair<uint64_t, uint64_t> stamp_;  // the term and the sequence
  Instant stamped_;
  Instant leader_fast_;  // when the metadata leader's network last was
  std::map<uint64_t, CoordinatorDisk> coordinator_disks_;
  LinkFaults links_;
  OutageHistory outages_;
  std::map<ServerId, Recovery> recoveries_;
  std::vector<v1::Sickness> sicknesses_;
  std::set<uint64_t> barred_;
  std::set<uint64_t> better_leaders_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SICKNESS_VERDICT_H_
