#include "replication/replica/snapshot_sender.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/async/backoff.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "replication/raft/configuration.h"
#include "replication/raft/message_codec.h"
#include "replication/replica/refills.h"
#include "replication/replica/replica.h"

namespace ringleader::replication {
namespace {

constexpr Duration kSilenceCheckPeriod = std::chrono::seconds(1);
// A receiver that answers for this long without progress has missed a chunk.
constexpr Duration kResendAfter = std::chrono::seconds(5);

}  // namespace

SnapshotSender::SnapshotSender(FileSystem& file_system, const std::string& directory,
                               Executor& files, Transport& transport, Clock& clock,
                               ReplicationCounters& counters, uint64_t first_transfer,
                               const SnapshotSenderOptions& options)
    : file_system_(file_system),
      directory_(directory),
      files_(files),
      transport_(transport),
      clock_(clock),
      counters_(counters),
      options_(options),
      next_transfer_(first_transfer) {}

void SnapshotSender::Send(std::shared_ptr<Replica> replica, NodeId to, SnapshotRequest request) {
  files_.Post([this, replica = std::move(replica), to, request = std::move(request)]() mutable {
    const Duration pause = PauseBefore(*replica, request.message);
    if (pause <= Duration(0)) return Begin(std::move(replica), to, std::move(request));
    files_.PostAfter(
        pause, [this, replica = std::move(replica), to, request = std::move(request)]() mutable {
          Begin(std::move(replica), to, std::move(request));
        });
  });
}

// How long the next transfer to this replica has to wait. Meanwhile the core asks for no other.
Duration SnapshotSender::PauseBefore(const Replica& sender, const Message& offer) {
  const Instant now = clock_.Now();
  std::erase_if(earlier_, [&](const auto& each) {
    return WaiterElapsed(each.second.ended, now) >= options_.again_within;
  });
  const auto found = earlier_.find({sender.group(), offer.to});
  if (found == earlier_.end()) return Duration(0);
  Earlier& earlier = found->second;
  const Duration pause =
      async::Backoff(options_.pause_min, options_.pause_max).After(++earlier.repeats);
  if (std::exchange(earlier.term, offer.term) != offer.term) earlier.short_pauses = 0;
  const bool is_short = !sender.view().serving && !earlier.took_data &&
                        earlier.short_pauses < options_.short_pauses_max;
  earlier.short_pauses += is_short;
  return (is_short ? options_.pause_min : pause) - WaiterElapsed(earlier.ended, now);
}

void SnapshotSender::Begin(std::shared_ptr<Replica> replica, NodeId to, SnapshotRequest request) {
  if (std::cmp_greater_equal(transfers_.size(), options_.transfers_max)) {
    const auto stuck = std::ranges::find_if(transfers_, [to](const auto& each) {
      return each.second.is_interrupted && each.second.to != to;
    });
    if (stuck != transfers_.end())
      Finish(stuck->first, absl::UnavailableError("the snapshot stream broke"));
  }
  const uint64_t number = next_transfer_++;
  const std::string directory = JoinPath(directory_, absl::StrCat(number));
  Transfer& transfer = transfers_[number];
  transfer.replica = replica;
  transfer.to = to;
  transfer.request = std::move(request);
  transfer.directory = directory;
  transfer.heard = clock_.Now();
  counters_.snapshots_sending = static_cast<int64_t>(transfers_.size());
  transfer.counts = transfers_.size() <= static_cast<size_t>(options_.transfers_max);
  if (!transfer.counts) {
    return Finish(number, absl::ResourceExhaustedError("enough snapshots are under way"));
  }
  if (absl::Status made = CreateDirectories(file_system_, directory); !made.ok()) {
    return Finish(number, made);
  }
  if (!std::exchange(watching_, true)) {
    files_.PostAfter(kSilenceCheckPeriod, [this] { CheckSilence(); });
  }
  replica->applier().Post([this, replica, number, directory] {
    replica->Capture(directory, [this, number](const absl::StatusOr<AppliedState>& state) {
      files_.Post([this, number, state] { Captured(number, state); });
    });
  });
}

void SnapshotSender::Captured(uint64_t number, absl::StatusOr<AppliedState> state) {
  const auto found = transfers_.find(number);
  if (found == transfers_.end()) {  // given up meanwhile
    RemoveRecursively(file_system_, JoinPath(directory_, absl::StrCat(number))).IgnoreError();
    return;
  }
  Transfer& transfer = found->second;
  if (!state.ok()) return Finish(number, state.status());
  if (state->last.index < transfer.request.index_min) {
    return Finish(number, absl::UnavailableError("the state is not yet at the index asked for"));
  }
  if (absl::Status listed = ListFiles(transfer); !listed.ok()) return Finish(number, listed);
  transfer.last = state->last;
  uint64_t bytes = 0;
  for (const SnapshotFile& file : transfer.files) bytes += file.size;
  transfer.write_share =
      Refills::WriteShare(bytes, file_system_.FreeBytes(directory_).value_or(UINT64_MAX));
  Message& message = transfer.request.message;
  message.snapshot = SnapshotMeta{.last = state->last, .configuration = state->configuration};
  SnapshotChunk begin{.kind = SnapshotChunkKind::kBegin, .transfer = number};
  EncodeMessage(message, &begin.message);
  begin.files = transfer.files;
  if (!transport_.Send(transfer.to, Lane::kSnapshot, EncodeSnapshotChunk(begin))) {
    return Finish(number, absl::UnavailableError("the snapshot stream is full or closed"));
  }
  transfer.begun = true;
  transfer.progressed = transfer.heard = clock_.Now();
  Pump(number);
}

absl::Status SnapshotSender::ListFiles(Transfer& transfer) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, file_system_.List(transfer.directory));
  if (names.size() > kSnapshotFilesMax) {
    return absl::OutOfRangeError(
        absl::StrCat(names.size(), " files are more than a snapshot holds"));
  }
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const uint64_t size,
                     file_system_.FileSize(JoinPath(transfer.directory, name)));
    transfer.files.push_back({name, size});
  }
  return absl::OkStatus();
}

// Sends until the window is full or everything is out.
void SnapshotSender::Pump(uint64_t number) {
  const auto found = transfers_.find(number);
  if (found == transfers_.end()) return;
  Transfer& transfer = found->second;
  while (!transfer.ended && !transfer.is_pausing && !transfer.is_interrupted &&
         transfer.sent - transfer.acknowledged < options_.window_bytes) {
    if (absl::Status sent = SendNextChunk(number, transfer); !sent.ok()) {
      return Finish(number, sent);
    }
  }
  transport_.Flush();
}

void SnapshotSender::PauseAfter(uint64_t bytes, uint64_t number, Transfer& transfer) {
  const Message& offer = transfer.request.message;
  const std::chrono::duration<double> pause(pressure_ * static_cast<double>(bytes) /
                                            static_cast<double>(options_.paced_bytes_per_second));
  if (pause.count() == 0 || IsVoter(offer.snapshot.configuration, offer.to)) return;
  RARE_BRANCH("snapshot: a transfer yields to requests");
  transfer.is_pausing = true;
  files_.PostAfter(std::chrono::duration_cast<Duration>(pause), [this, number] {
    if (const auto found = transfers_.find(number); found != transfers_.end())
      found->second.is_pausing = false;
    Pump(number);
  });
}

absl::Status SnapshotSender::SendNextChunk(uint64_t number, Transfer& transfer) {
  while (transfer.file < transfer.files.size() &&
         transfer.offset == transfer.files[transfer.file].size) {
    ++transfer.file;
    transfer.offset = 0;
    transfer.open = nullptr;
  }
  SnapshotChunk chunk{.kind = SnapshotChunkKind::kData, .transfer = number};
  if (transfer.file == transfer.files.size()) {
    chunk.kind = SnapshotChunkKind::kEnd;
    transfer.ended = true;
  } else {
    const SnapshotFile& file = transfer.files[transfer.file];
    if (transfer.open == nullptr) {
      const std::string path = JoinPath(transfer.directory, file.name);
      // A bad block that nobody has read must not take the place of a peer's good state.
      RETURN_IF_ERROR(transfer.replica->CheckCaptured(path));
      ASSIGN_OR_RETURN(transfer.open, file_system_.OpenForRead(path));
    }
    chunk.file = transfer.file;
    chunk.offset = transfer.offset;
    chunk.bytes.resize(std::min(options_.chunk_bytes, file.size - transfer.offset));
    ASSIGN_OR_RETURN(const size_t got,
                     transfer.open->Read(transfer.offset, absl::MakeSpan(chunk.bytes)));
    if (got != chunk.bytes.size()) return absl::DataLossError(file.name + " became shorter");
    chunk.crc = crc32c::Value(chunk.bytes);
    transfer.offset += got;
    transfer.sent += got;
    counters_.snapshot_bytes_sent.Add(got);
    PauseAfter(got, number, transfer);
  }
  transfer.is_interrupted =
      !transport_.Send(transfer.to, Lane::kSnapshot, EncodeSnapshotChunk(chunk));
  return absl::OkStatus();
}

// A late acknowledgement makes the sender repeat some chunks, which the receiver ignores.
void SnapshotSender::Acknowledged(uint64_t number, Transfer& transfer, uint64_t received) {
  const Instant now = clock_.Now();
  received = std::clamp(received, transfer.acknowledged, transfer.sent);
  if (const uint64_t news = received - std::exchange(transfer.acknowledged, received); news > 0) {
    transfer.progressed = now;
    const auto earned = static_cast<uint64_t>(transfer.write_share * static_cast<double>(news));
    transfer.replica->PostToWorker([replica = transfer.replica, to = transfer.request.message.to,
                                    earned] { replica->SnapshotProgressed(to, earned); });
  }
  if (std::exchange(transfer.is_interrupted, false) ||
      WaiterElapsed(transfer.progressed, now) > kResendAfter) {
    RARE_BRANCH("snapshot: a transfer resumes");
    transfer.progressed = now;
    transfer.ended = false;
    transfer.open = nullptr;
    transfer.offset = transfer.sent = received;
    for (transfer.file = 0; transfer.file < transfer.files.size() &&
                            transfer.offset >= transfer.files[transfer.file].size;
         ++transfer.file) {
      transfer.offset -= transfer.files[transfer.file].size;
    }
  }
  Pump(number);
}

void SnapshotSender::OnChunk(NodeId from, SnapshotChunk chunk) {
  files_.Post([this, from, chunk = std::move(chunk)] {
    const auto found = transfers_.find(chunk.transfer);
    if (found == transfers_.end() || found->second.to != from) return;
    found->second.heard = clock_.Now();
    if (chunk.kind == SnapshotChunkKind::kAck) {
      Acknowledged(chunk.transfer, found->second, chunk.received);
    } else {
      Finish(chunk.transfer,
             chunk.error.empty() ? absl::OkStatus() : absl::UnavailableError(chunk.error));
    }
  });
}

void SnapshotSender::OnUnreachable(NodeId node) {
  files_.Post([this, node] {
    for (auto& [number, transfer] : transfers_) {
      if (transfer.to == node && transfer.begun) transfer.is_interrupted = true;
    }
  });
}

// What the receiver sent last may be lost with its lane, and it may have dropped the transfer.
void SnapshotSender::CheckSilence() {
  std::vector<uint64_t> silent;
  const Instant now = clock_.Now();
  for (const auto& [number, transfer] : transfers_) {
    const Duration silence = HolderElapsed(transfer.heard, now);
    if (silence > options_.silence_max) {
      silent.push_back(number);
    } else if (transfer.is_interrupted || (transfer.begun && silence > kSilenceCheckPeriod)) {
      transport_.Send(transfer.to, Lane::kSnapshot,
                      EncodeSnapshotChunk({.kind = SnapshotChunkKind::kAsk, .transfer = number}));
    }
  }
  transport_.Flush();
  for (const uint64_t number : silent) {
    Finish(number, absl::DeadlineExceededError("the receiver stopped responding"));
  }
  watching_ = !transfers_.empty();
  if (watching_) files_.PostAfter(kSilenceCheckPeriod, [this] { CheckSilence(); });
}

void SnapshotSender::Finish(uint64_t number, const absl::Status& status) {
  auto node = transfers_.extract(number);
  CHECK(!node.empty());
  Transfer& transfer = node.mapped();
  (status.ok() ? counters_.snapshots_sent : counters_.snapshots_not_sent).Add();
  counters_.snapshots_sending = static_cast<int64_t>(transfers_.size());
  // Those that find no place are asked for again with every heartbeat.
  if (!status.ok() && transfer.counts) {
    LogInfo("group ", transfer.replica->group(), ": snapshot to node ", transfer.to,
            " failed: ", status.ToString());
  }
  // Only what was read here says so: what the receiver reports comes as UNAVAILABLE.
  if (absl::IsDataLoss(status)) {
    transfer.replica->StateDamaged(Annotate(status, "reading its state for a snapshot"));
  }
  if (transfer.counts) {
    Earlier& earlier = earlier_[{transfer.replica->group(), transfer.request.message.to}];
    earlier.ended = clock_.Now();
    earlier.took_data = transfer.acknowledged > 0;
  }
  transfer.open = nullptr;
  RemoveRecursively(file_system_, transfer.directory).IgnoreError();  // at the next start again
  absl::StatusOr<Index> outcome = transfer.last.index;
  if (!status.ok()) outcome = status;
  const ReplicaId to = transfer.request.message.to;
  transfer.replica->PostToWorker(
      [replica = transfer.replica, to, outcome] { replica->SnapshotReported(to, outcome); });
}

}  // namespace ringleader::replication
