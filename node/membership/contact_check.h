// ContactCheck moves the leaderships away from a node that reaches no coordinator while its peers
// do. Its partitions could otherwise take no change of a table, and no directive could move them.
// If no peer has contact either, the coordinators are gone, and nothing changes.
//
// It also finds out whether any coordinator runs while the one that the node reports to hangs.
//
// Threads: the node's executor, which is stopped before the object is destroyed. Accept runs on
// the network's threads.
#ifndef RINGLEADER_NODE_MEMBERSHIP_CONTACT_CHECK_H_
#define RINGLEADER_NODE_MEMBERSHIP_CONTACT_CHECK_H_

#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/async/backoff.h"
#include "common/net/unary_client.h"
#include "node/background/checked_time.h"
#include "node/membership/drainer.h"
#include "node/membership/peers.h"

namespace ringleader {

class ContactCheck : public Service {
 public:
  static constexpr absl::string_view kPrefix = "/ringleader.node.v1.Contact/";

  // The references outlive the executor's tasks.
  ContactCheck(Network& network, Executor& executor, const Clock& clock, const PeerAddresses& peers,
               Drainer& drainer)
      : executor_(executor),
        clock_(clock),
        peers_(peers),
        drainer_(drainer),
        client_(network, executor) {}

  // The owner calls it several times a second. `contact` is Agent::ContactLasted.
  void Maintain(Duration contact);
  // Probes all coordinators if `time` has had no recent contact, and notes their answers in it.
  // `time` outlives the executor's tasks.
  void RenewContact(CheckedTime& time, absl::FunctionRef<std::vector<std::string>()> coordinators);
  // Takes PeerLinks::MajorityWithSmallPackets. Such a node gets no directive from a metadata leader
  // outside its zone, and one inside hears of no target, so it does not wait for either.
  void YieldTo(const std::set<uint64_t>& majority);

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  void AskPeers();
  void Transfer();

  Executor& executor_;
  const Clock& clock_;
  const PeerAddresses& peers_;
  Drainer& drainer_;
  UnaryClient client_;
  Duration contact_{0};
  Instant had_contact_ = clock_.Now();
  Instant probed_ = clock_.Now();
  Instant asked_ = clock_.Now();
  Duration pause_{0};  // from then until the next question
  // A transfer that fails costs a second of writes.
  async::Backoff backoff_{std::chrono::seconds(3), std::chrono::seconds(60)};
  // If all links drop large packets, no transfer helps.
  async::Backoff yields_{std::chrono::seconds(3), std::chrono::hours(1)};
  Instant yielded_ = clock_.Now();
  Duration yield_pause_{0};
  std::set<uint64_t> peers_with_contact_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_MEMBERSHIP_CONTACT_CHECK_H_
