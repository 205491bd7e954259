// What a runtime does when its process starts: the log, the executors, the replicas.
#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/turn.h"
#include "replication/runtime/runtime.h"

namespace ringleader::replication {
namespace {

int64_t Milliseconds(Instant from, Instant to) {
  return WaiterElapsed(from, to) / std::chrono::milliseconds(1);
}

// Since when certainly nobody acts as a replica here, by what is known from either.
std::optional<Instant> Earlier(const std::optional<Instant>& one,
                               const std::optional<Instant>& other) {
  if (!one.has_value() || !other.has_value()) return one.has_value() ? one : other;
  return WaiterElapsed(*one, *other) > Duration(0) ? one : other;
}

std::vector<std::unique_ptr<Executor>> StartPool(Threads& threads, absl::string_view prefix,
                                                 int size, TurnPolicy policy) {
  std::vector<std::unique_ptr<Executor>> pool;
  for (int i = 0; i < size; ++i)
    SetTurnPolicy(*pool.emplace_back(threads.Start(absl::StrCat(prefix, i))), policy);
  return pool;
}

}  // namespace

absl::Status Runtime::OpenLog() {
  RETURN_IF_ERROR(bans_.Load());
  LogOptions options = options_.log;
  options.cluster = options_.cluster;
  options.node = options_.node;
  options.clock = &seams_.clock;
  options.witness = &witness_;
  options.on_lost_end = std::bind_front(&Runtime::MarkOutdated, this);
  ASSIGN_OR_RETURN(log_,
                   Log::Open(seams_.file_system, JoinPath(options_.directory, "log"), options));
  return absl::OkStatus();
}

absl::Status Runtime::OpenAll(Random random) {
  FileSystem& file_system = seams_.file_system;
  const std::string outgoing = JoinPath(options_.directory, "outgoing");
  RETURN_IF_ERROR(CreateDirectories(file_system, options_.directory));
  const std::string record = JoinPath(outgoing, "promised-until");
  const std::optional<Instant> promised = PromiseRecord::Read(file_system, seams_.clock, record);
  const std::optional<Instant> away_since = Earlier(promised, options_.alone_since);
  const Instant began = seams_.clock.Now();
  absl::Status opened = OpenLog();
  // The log's new segment may need the inodes of the files that are removed below in any case.
  if (absl::IsResourceExhausted(opened) && RemoveRecursively(file_system, outgoing).ok())
    opened = OpenLog();
  RETURN_IF_ERROR(opened);
  const Instant read = seams_.clock.Now();
  progress_ = std::make_unique<ProgressRecord>(file_system, options_.directory);
  promise_lengths_ = NotePromiseLength(
      file_system, promise_length_path(),
      PromiseLength(options_.replica.core.election_ticks, options_.replica.tick_period));
  RETURN_IF_ERROR(RemoveRecursively(file_system, outgoing));
  // They are links to the replicas' files, whose directory may be a disk of its own.
  const std::string snapshots = JoinPath(options_.groups_directory(), "outgoing");
  const absl::Status emptied = RemoveRecursively(file_system, snapshots);
  if (!emptied.ok()) LogWarning(snapshots, " can't be emptied: ", emptied.ToString());
  for (const std::string& note : log_->report().notes) LogWarning("log: ", note);

  for (auto& executor :
       StartPool(seams_.threads, "raft-", options_.workers, TurnPolicy::kNeverBlocks))
    workers_.push_back({.executor = std::move(executor), .is_checked = !options_.needs_checks});
  appliers_ = StartPool(seams_.threads, "apply-", options_.appliers, TurnPolicy::kMayBlock);
  files_ = seams_.threads.Start("files");
  file_system.CreateDirectory(outgoing).IgnoreError();  // without it there is no record
  promises_ = std::make_unique<PromiseRecord>(file_system, seams_.clock, record);
  promises_executor_ = seams_.threads.Start("promises");
  promises_executor_->Post([this] { ExtendPromises(); });
  files_->PostAfter(PromiseRecord::kSyncEvery, [this] { SyncRecords(); });
  if (promise_lengths_.before > promise_lengths_.own) {
    files_->PostAfter(promise_lengths_.before, [this, began] { ForgetPromises(began); });
  }
  TransportOptions transport_options = options_.transport;
  transport_options.cluster = options_.cluster;
  transport_options.node = options_.node;
  transport_options.promise_us =
      static_cast<uint64_t>(promise_lengths_.own / std::chrono::microseconds(1));
  transport_ = std::make_unique<Transport>(seams_.network, seams_.clock, *this, transport_options);
  writer_ = std::make_unique<LogWriter>(*log_, seams_.threads.Start("log"), seams_.clock,
                                        options_.writer);
  // Numbers of an earlier life of this process must not be taken for this one's.
  const uint64_t first_transfer = random.Fork().Next() >> 16;
  sender_ =
      std::make_unique<SnapshotSender>(file_system, snapshots, *files_, *transport_, seams_.clock,
                                       counters_, first_transfer, options_.snapshots);
  receiver_ = std::make_unique<SnapshotReceiver>(
      file_system, *files_, *transport_, seams_.clock, counters_,
      [this](NodeId from, const Message& message) {
        if (bans_.Ignores(message.group, message.from)) return std::shared_ptr<Replica>();
        std::shared_ptr<Replica> replica = Find(message.group);
        if (replica == nullptr) host_->ConsiderLearner(from, message);
        return replica != nullptr && replica->id() == message.to ? replica : nullptr;
      });
  host_ = std::make_unique<ReplicaHost>(
      ReplicaHost::Parts{options_, seams_, *log_, *writer_, *files_, bans_, counters_,
                         std::bind_front(&Runtime::PlaceOf, this),
                         std::bind_front(&Runtime::SetRunning, this)},
      std::move(random));
  RETURN_IF_ERROR(host_->OpenAll(*progress_, away_since));
  LogInfo("log: ", log_->report().segments, " segments read in ", Milliseconds(began, read),
          " ms, replicas opened in ", Milliseconds(read, seams_.clock.Now()), " ms");
  files_->Post([this] { RecordProgress(); });
  if (options_.replica.history_bytes_min != 0) files_->Post([this] { TrimHistory(); });
  return absl::OkStatus();
}

}  // namespace ringleader::replication
