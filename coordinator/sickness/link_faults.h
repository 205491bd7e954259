// LinkFaults finds the links that are broken, drop large packets or are slow, and blames one server
// for each. It takes the site, and there the server, with the most bad links first, so a sick
// machine explains all of its links. For a single link it blames one end, and keeps that choice.
//
// Pure, and not thread-safe.
#ifndef RINGLEADER_COORDINATOR_SICKNESS_LINK_FAULTS_H_
#define RINGLEADER_COORDINATOR_SICKNESS_LINK_FAULTS_H_

#include <map>
#include <set>
#include <vector>

#include "coordinator/sickness/servers.h"

namespace ringleader::coordinator {

struct Blame {
  ServerId server;
  v1::Sickness::Symptom symptom = v1::Sickness::SYMPTOM_NONE;
  std::set<ServerId> reporters = {};  // their probes of the server have the symptom
  std::set<ServerId> targets = {};    // the server's probes of them have it

  std::set<ServerId> Peers() const;
  // Counts the peers but the gateways, which are not registered and so never move a leadership.
  size_t CountOwnLinks() const;
};

class LinkFaults {
 public:
  // Returns at most one blame for each server, the worst symptoms first. Of two ends that are
  // otherwise equal, it blames the one in `suspects`.
  std::vector<Blame> Update(const Servers& servers, const std::set<ServerId>& suspects,
                            const Instant& now);

 private:
  struct Fault {
    v1::Sickness::Symptom symptom = v1::Sickness::SYMPTOM_NONE;
    ServerId from;
    ServerId to;

    friend auto operator<=>(const Fault&, const Fault&) = default;  // NOLINT(*-nullptr)
  };

  // Returns each fault with the time for which it must last.
  static std::map<Fault, Duration> FindReported(const Servers& servers);
  // Returns the faults that have lasted while both ends were known to run.
  std::vector<Fault> Confirm(const Servers& servers, const Instant& now);

  std::map<Fault, Instant> since_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_SICKNESS_LINK_FAULTS_H_
