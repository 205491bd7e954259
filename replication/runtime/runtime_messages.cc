// The runtime's handling of the transport: it passes messages to the workers of their groups.
#include <utility>
#include <vector>

#include "replication/raft/message_codec.h"
#include "replication/runtime/runtime.h"
#include "replication/transport/snapshot_chunk.h"

namespace ringleader::replication {

void Runtime::OnFrame(const Sender& sender, Lane lane,
                      const std::vector<absl::string_view>& frame) {
  const NodeId from = sender.node;
  if (lane == Lane::kSnapshot) {
    for (const absl::string_view bytes : frame) {
      auto chunk = DecodeSnapshotChunk(bytes);
      if (!chunk.ok()) continue;  // counted as nothing: the transfer stalls and comes again
      if (chunk->kind == SnapshotChunkKind::kAck || chunk->kind == SnapshotChunkKind::kDone) {
        sender_->OnChunk(from, *std::move(chunk));
      } else {
        receiver_->OnChunk(from, *std::move(chunk));
      }
    }
    return;
  }
  std::vector<std::vector<Message>> by_worker(workers_.size());
  for (const absl::string_view bytes : frame) {
    auto message = DecodeMessage(bytes);
    // A snapshot is announced by its data only, never as a bare message.
    if (!message.ok() || message->kind == MessageKind::kSnapshot) continue;
    if (bans_.Ignores(message->group, message->from)) continue;
    message->promised_us = sender.promised_us;
    std::vector<Message>& messages = by_worker[WorkerOf(message->group)];
    messages.push_back(*std::move(message));
  }
  for (size_t i = 0; i < by_worker.size(); ++i) {
    if (by_worker[i].empty()) continue;
    workers_[i].executor->Post([this, i, from, messages = std::move(by_worker[i])]() mutable {
      Deliver(i, from, std::move(messages));
    });
  }
}

void Runtime::Deliver(size_t worker, NodeId from, std::vector<Message> messages) {
  DetectSuspension(workers_[worker]);
  for (Message& message : messages) {
    const auto found = workers_[worker].replicas.find(message.group);
    if (found != workers_[worker].replicas.end() && found->second->id() == message.to) {
      found->second->Step(from, std::move(message));
    } else if (found == workers_[worker].replicas.end()) {
      host_->ConsiderLearner(from, message);
    }
  }
  FlushSoon(worker);
}

void Runtime::FlushSoon(size_t worker) {
  if (std::exchange(workers_[worker].flush_posted, true)) return;
  workers_[worker].executor->Post([this, worker] {
    workers_[worker].flush_posted = false;
    transport_->Flush();
  });
}

void Runtime::OnUnreachable(NodeId node, Lane lane) {
  if (lane == Lane::kSnapshot) {
    sender_->OnUnreachable(node);
    receiver_->OnUnreachable(node);
    return;
  }
  for (size_t i = 0; i < workers_.size(); ++i) {
    workers_[i].executor->Post([this, i, node] {
      for (const auto& [group, replica] : workers_[i].replicas) replica->Unreachable(node);
      transport_->Flush();
    });
  }
}

}  // namespace ringleader::replication
