// What leaves a replica for its peers: messages, heartbeats, snapshots, and entries that a peer
// lacks and the core has no longer in memory.
#include <string>
#include <utility>

#include "common/base/logging.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "replication/raft/message_codec.h"
#include "replication/replica/refills.h"
#include "replication/replica/replica.h"
#include "replication/replica/snapshot_sender.h"

namespace ringleader::replication {
namespace {

// A larger append costs more than the packet and the sync that it could share.
constexpr size_t kLateAppendBytesMax = 64 << 10;

Lane LaneOf(MessageKind kind) {
  return kind == MessageKind::kAppend ? Lane::kAppend : Lane::kControl;
}

}  // namespace

NodeId Replica::NodeOf(ReplicaId replica) const {
  const Configuration& configuration = core_.configuration();
  for (const auto* list :
       {&configuration.voters, &configuration.outgoing, &configuration.learners}) {
    for (const Member& member : *list) {
      if (member.replica == replica) return member.node;
    }
  }
  const auto heard = heard_from_.find(replica);
  return heard == heard_from_.end() ? 0 : heard->second;
}

void Replica::SendMessage(const Message& message) {
  const NodeId node = NodeOf(message.to);
  if (node == 0) return;
  if (!message.entries.empty()) NoteBusy();
  std::string bytes;
  if (message.kind == MessageKind::kHeartbeatAnswer) {
    if (place_.promises.MayPromise()) {
      confirmed_at_ = place_.clock.Now();
      EncodeMessage(message, &bytes);
    } else {
      RARE_BRANCH("replica: a promise is withheld");
      place_.counters.promises_withheld.Add();
      Message unpromised = message;
      unpromised.round = 0;
      EncodeMessage(unpromised, &bytes);
    }
  } else {
    if (message.kind == MessageKind::kVoteAnswer && !message.rejected) TellQuiet(message, node);
    EncodeMessage(message, &bytes);
  }
  if (bytes.size() > kLateAppendBytesMax || !MayWait(message)) {
    place_.transport.Send(node, LaneOf(message.kind), bytes);
  } else if (place_.transport.SendLate(node, bytes)) {
    RARE_BRANCH("leader: an append to the second follower waits");
    place_.worker.PostAfter(place_.options.late_append_wait,
                            [&transport = place_.transport] { transport.FlushLate(); });
  }
}

bool Replica::MayWait(const Message& message) {
  const Configuration& configuration = core_.configuration();
  return !message.entries.empty() && place_.options.late_append_wait > Duration(0) &&
         configuration.voters.size() == 3 && configuration.learners.empty() &&
         !configuration.joint() &&
         prompt_.MayWait(message.to, message.entries.back().index, place_.clock.Now());
}

// Since it voted it confirms nothing to earlier leaders, so that this holds whenever it arrives.
void Replica::TellQuiet(const Message& vote, NodeId node) {
  const Duration quiet = WaiterElapsed(confirmed_at_, place_.clock.Now());
  if (quiet < std::chrono::microseconds(1)) return;
  Message message;
  message.kind = MessageKind::kQuiet;
  message.group = group_;
  message.from = id_;
  message.to = vote.to;
  message.term = vote.term;
  message.quiet_us = static_cast<uint64_t>(quiet / std::chrono::microseconds(1));
  std::string bytes;
  EncodeMessage(message, &bytes);
  place_.transport.Send(node, Lane::kControl, bytes);
}

void Replica::SendHeartbeats(const HeartbeatRound& round) {
  const Instant now = place_.clock.Now();
  // What its voters have told it, it passes on with its own vote.
  if (std::exchange(quiet_term_, round.term) != round.term) {
    quiet_since_ = QuietSince(now);
    if (!MUTANT("forgets-what-voters-told")) confirmed_at_ = quiet_since_;
  }
  rounds_.Sent(round.term, round.round, now);
  if (hold_heartbeats_) return;
  for (const HeartbeatRound::Peer& peer : round.peers) {
    SendMessage({.kind = MessageKind::kHeartbeat,
                 .group = group_,
                 .from = id_,
                 .to = peer.replica,
                 .term = round.term,
                 .commit = peer.commit,
                 .round = round.round});
  }
}

// Just elected: since when no quorum has confirmed anything to an earlier leader.
Instant Replica::QuietSince(const Instant& now) const {
  const Duration own = std::max(Duration(0), WaiterElapsed(confirmed_at_, now));
  const auto own_us = static_cast<uint64_t>(own / std::chrono::microseconds(1));
  const uint64_t quiet_us =
      MUTANT("asks-no-voter") ? own_us : std::min(core_.voters_quiet_us(), own_us);
  const Duration quiet = std::chrono::microseconds(static_cast<int64_t>(quiet_us));
  return {.raw = now.raw - quiet, .boot = now.boot - quiet};
}

// As long as this node itself would promise, if nobody has promised less. An older build does not
// tell: it is taken to have the same options.
Duration Replica::LeaseOf(uint64_t promised_us) const {
  const ReplicaOptions& options = place_.options;
  const Duration own = PromiseLength(options.core.election_ticks, options.tick_period);
  const uint64_t own_us = static_cast<uint64_t>(own / std::chrono::microseconds(1));
  const Duration promised =
      promised_us < own_us ? std::chrono::microseconds(static_cast<int64_t>(promised_us)) : own;
  return LeaseLength(promised, options.clock_drift_max);
}

void Replica::SendAll(Effects& effects) {
  for (const HeartbeatRound& round : effects.heartbeats) SendHeartbeats(round);
  for (const Message& message : effects.messages) SendMessage(message);
  if (effects.confirmed_round.has_value()) {
    const auto sent =
        rounds_.Confirmed(effects.confirmed_round->term, effects.confirmed_round->round);
    if (sent.has_value()) {
      if (!MUTANT("forgets-own-rounds")) confirmed_at_ = *sent;
      const Duration length = LeaseOf(effects.confirmed_round->promised_us);
      MutexLock lock(view_mutex_);
      view_.lease_from = MUTANT("lease-from-receipt") ? place_.clock.Now() : *sent;
      view_.lease_length = length;
      view_.has_lease = true;
    }
  }
  for (SnapshotRequest& request : effects.snapshots) {
    const NodeId node = NodeOf(request.message.to);
    if (refills_->SnapshotRequested(request.message.to, core_.applied_index())) {
      RARE_BRANCH("leader: writes have outrun a snapshot");
      place_.counters.snapshots_outrun.Add();
      LogWarning("group ", group_, ": writes have outrun the snapshot for node ", node,
                 "; they are slowed until that replica has caught up");
    }
    place_.snapshots.Send(shared_from_this(), node, std::move(request));
  }
  for (const FetchRequest& request : effects.fetches) Fetch(request);
}

void Replica::Fetch(const FetchRequest& request) {
  place_.files.Post([self = shared_from_this(), request] {
    auto entries =
        self->place_.log.Read(self->group_, request.first, request.last, request.bytes_max);
    self->place_.worker.Post([self, request, entries = std::move(entries)]() mutable {
      if (self->closed_) return;
      if (absl::IsDataLoss(entries.status())) {
        self->NoteUnreadable(request.first, entries.status());
      }
      if (entries.ok()) {
        for (const Entry& entry : *entries)
          self->refills_->EntriesFetched(request.replica, CostBytes(entry));
      }
      self->core_.EntriesFetched(request.replica, request.first, std::move(entries));
      self->TurnAndSend();
    });
  });
}

}  // namespace ringleader::replication
