// LinkProbes measures the links from this process to other servers: whether they answer, how fast,
// and whether large packets pass.
//
// Each turn probes one server, and every fourth turn sends a large probe too. The cost of a healthy
// cluster therefore does not grow with its size. Any sign of a change gets more probes:
//
//   a failure         The link is probed again until it answers. All other links are probed once,
//                     because links often break together.
//   an unusual time   The link gets a burst of probes, so that its percentiles follow in seconds.
//
// Threads: one executor, which is stopped before the object is destroyed.
#ifndef RINGLEADER_COMMON_NET_LINK_PROBES_H_
#define RINGLEADER_COMMON_NET_LINK_PROBES_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/async/loop.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/env/random.h"
#include "common/net/network.h"

namespace ringleader {

struct LinkProbeOptions {
  Duration turn = std::chrono::seconds(1);  // on average
  std::string connection;                   // of the small probes; the large ones have their own
  PeerRole server_role = PeerRole::kNone;
};

struct LinkState {
  std::string address;
  Duration round_trip{0};       // the median of the recent probes; 0: none was answered
  Duration slow_round_trip{0};  // their 97th percentile
  bool is_failing = false;      // the last probe has failed, or one in the last second
  bool drops_large_packets = false;
  bool has_failed_lately = false;  // a probe has failed in the last ten seconds

  // Returns whether a report of this link should not wait.
  bool IsNotable() const {
    return is_failing || drops_large_packets || slow_round_trip >= std::chrono::milliseconds(20);
  }
};

class LinkProbes {
 public:
  // A link is broken once its probes have failed for this long, so that a restart or a short pause
  // does not count.
  static constexpr Duration kBrokenAfter = std::chrono::seconds(5);
  static constexpr size_t kReportedMax = 8;

  // The references outlive the object.
  LinkProbes(LinkProbeOptions options, Network& network, Executor& executor, const Clock& clock,
             Random random);
  ~LinkProbes();

  // `changed` runs after each probe, and after SetTargets.
  void Observe(std::function<void()> changed) { changed_ = std::move(changed); }
  // Probes the new servers at once, and forgets all others.
  void SetTargets(const std::set<std::string>& addresses);
  // Probes a server at once, because real traffic to it has timed out. Any thread may call it.
  void Suspect(std::string address);

  // Returns whether the server has answered before, and its link is not broken.
  bool Reaches(const std::string& address) const;
  // Returns the addresses of up to kReportedMax broken links.
  std::vector<std::string> Broken() const;
  // Returns all links, the worst first.
  std::vector<LinkState> States() const;

 private:
  class Handler;
  struct Probing {
    bool is_under_way = false;
    uint64_t failures = 0;  // in a row
  };
  struct Link {
    Probing small;
    Probing large;
    bool has_answered = false;
    bool is_broken = false;
    Instant failing_since;
    std::optional<Instant> failed;  // when a small probe last did
    std::deque<Duration> round_trips;
    Duration median{0};
    Duration slow{0};
    int burst = 0;  // probes that are left of it
  };
  using Links = std::map<std::string, Link>;

  void TakeTurn();
  void ContinueBursts();
  // Moves `cursor` to the next link, and returns it. There must be a link.
  Links::iterator Advance(std::string& cursor);
  void Probe(Links::iterator link, bool is_large);
  void ProbeLater(Duration delay, const std::string& address, bool is_large);
  void Ended(const std::string& address, bool is_large, std::optional<Duration> round_trip);
  void TakeFailure(Links::iterator found);
  void TakeRoundTrip(Link& link, Duration round_trip);

  const LinkProbeOptions options_;
  Network& network_;
  Executor& executor_;
  const Clock& clock_;
  Random random_;
  async::Loop loop_{executor_};  // a probe can end after this object is destroyed
  std::function<void()> changed_ = [] {};
  Links links_;
  std::string small_cursor_;
  std::string large_cursor_;
  std::string burst_cursor_;
  uint64_t turns_ = 0;
  bool is_bursting_ = false;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_LINK_PROBES_H_
