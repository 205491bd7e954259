#include "node/membership/contact_check.h"

#include "common/base/logging.h"
#include "common/net/probe_call.h"
#include "common/net/unary_server.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "ringleader/node/v1/contact.pb.h"

namespace ringleader {
namespace {

// After an election of the coordinators, the nodes get contact again at slightly different times.
// A peer's contact must therefore have lasted clearly longer than the node's own has to.
constexpr Duration kOwnContactMin = std::chrono::seconds(1);
constexpr Duration kPeerContactMin = std::chrono::seconds(4);
// A relay through another coordinator takes less time than this to set up.
constexpr Duration kCutOffAfter = std::chrono::seconds(5);
constexpr Duration kContactQuestionPeriod = std::chrono::seconds(1);
constexpr Duration kContactAnswersAwaited = std::chrono::milliseconds(300);
// Directives arrive every second, and KeptKeyReaper takes 1.75 s without news for an outage.
constexpr Duration kCoordinatorsProbedAfter = std::chrono::milliseconds(1200);
constexpr Duration kCoordinatorProbePause = std::chrono::milliseconds(500);

}  // namespace

void ContactCheck::Maintain(Duration contact) {
  const Instant now = clock_.Now();
  contact_ = contact;
  if (contact >= kOwnContactMin) had_contact_ = now;
  if (WaiterElapsed(had_contact_, now) < kCutOffAfter || !drainer_.HasLeaderships()) {
    backoff_.Reset();
    pause_ = Duration(0);
  } else if (WaiterElapsed(asked_, now) >= pause_ && !MUTANT("leads-without-contact")) {
    asked_ = now;
    pause_ = kContactQuestionPeriod;
    AskPeers();
  }
}

void ContactCheck::RenewContact(CheckedTime& time,
                                absl::FunctionRef<std::vector<std::string>()> coordinators) {
  const Instant now = clock_.Now();
  if (time.HadContactWithin(kCoordinatorsProbedAfter) ||
      WaiterElapsed(probed_, now) < kCoordinatorProbePause) {
    return;
  }
  probed_ = now;
  for (const std::string& address : coordinators()) {
    client_.Call(address, kProbeMethod, ProbeRequest(/*is_large=*/false),
                 {.timeout = kProbeTimeout, .connection = kQuietProbeConnection},
                 [&time](const absl::StatusOr<std::string>& answer) {
                   if (IsProbeAnswer(answer.status())) time.NoteContact();
                 });
  }
}

void ContactCheck::YieldTo(const std::set<uint64_t>& majority) {
  if (WaiterElapsed(yielded_, clock_.Now()) < yield_pause_) return;
  if (majority.empty()) return yields_.Reset();
  if (!drainer_.HasLeaderships()) return;
  LogWarning("this node's large packets reach few peers, so it transfers its leaderships");
  yielded_ = clock_.Now();
  yield_pause_ = yields_.Next();
  drainer_.TransferAllTo(majority);
}

// A late answer counts in the next round.
void ContactCheck::AskPeers() {
  for (const auto& [node, address] : peers_) {
    client_.Call(address, absl::StrCat(kPrefix, "Check"), "",
                 {.timeout = kContactQuestionPeriod,
                  .connection = "raft-control",
                  .server_role = PeerRole::kNode},
                 [this, peer = node](const absl::StatusOr<std::string>& answer) {
                   node::v1::ContactResponse response;
                   if (answer.ok() && response.ParseFromString(*answer) && response.has_contact()) {
                     peers_with_contact_.insert(peer);
                   } else {
                     peers_with_contact_.erase(peer);
                   }
                 });
  }
  executor_.PostAfter(kContactAnswersAwaited, [this] { Transfer(); });
}

void ContactCheck::Transfer() {
  const std::set<uint64_t> targets = std::exchange(peers_with_contact_, {});
  if (targets.empty() || contact_ >= kOwnContactMin) return;
  RARE_BRANCH("node: it reaches no coordinator, and transfers its leaderships");
  LogWarning("this node reaches no coordinator, but its peers do, so it transfers its leaderships");
  pause_ = backoff_.Next();
  drainer_.TransferAllTo(targets);
}

absl::StatusOr<std::unique_ptr<CallHandler>> ContactCheck::Accept(const IncomingCall& incoming) {
  if (incoming.method != absl::StrCat(kPrefix, "Check"))
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  return ServeUnary<node::v1::ContactRequest, node::v1::ContactResponse>(
      executor_, incoming.call,
      [this](const node::v1::ContactRequest& /*request*/,
             const std::function<void(const node::v1::ContactResponse&)>& done) {
        node::v1::ContactResponse response;
        response.set_has_contact(contact_ >= kPeerContactMin);
        done(response);
      });
}

}  // namespace ringleader
