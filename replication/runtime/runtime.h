// Runtime runs the replicas of one process: it owns their shared log, the transport and the
// executors, and gives them ticks and messages. Its ReplicaHost decides which replicas exist and
// are open. A storage node has one runtime, and so has a coordinator.
//
//   data directory
//     log/                         the shared log
//     log-witness                  log_witness.h
//     groups/                      may be a disk of its own
//       <group>.<replica>/         one directory a generation of state
//       outgoing/<number>/         snapshots on their way to others; emptied at every start
//     promise-length               promise_length.h
//     progress, bans               progress_record.h, replica_bans.h
//     outgoing/                    emptied at every start, before anything is said
//       promised-until             promise_record.h
//
// Executors: `workers` carry cores (a group stays on one), `appliers` state machines, `files` reads
// of old log entries and snapshot data, `promises` the record of them, the log writer has its own;
// while the process starts, `openers` open the replicas that are there.
// Nothing on a worker waits for a disk.
//
// Thread-safe, but for Open and the destructor.
#ifndef RINGLEADER_REPLICATION_RUNTIME_RUNTIME_H_
#define RINGLEADER_REPLICATION_RUNTIME_RUNTIME_H_

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "replication/replica/snapshot_receiver.h"
#include "replication/runtime/replica_host.h"

namespace ringleader::replication {

class Runtime : public TransportHandler {
 public:
  using Done = Replica::Done;

  // Opens the log and every replica in it. Errors as Log::Open; a replica that can't be opened is
  // reported by damaged() and keeps the others from nothing.
  static absl::StatusOr<std::unique_ptr<Runtime>> Open(const RuntimeOptions& options,
                                                       const RuntimeSeams& seams,
                                                       StateMachineFactory& factory, Random random);
  // Stops everything at once, as a crash would, but for what is durable. The Listener that serves
  // transport() is destroyed before.
  ~Runtime() override;

  Transport& transport() { return *transport_; }
  TransportStatistics transport_statistics() const { return transport_->statistics(); }

  // ReplicaHost has the contracts of these.
  std::shared_ptr<Replica> Find(GroupId group) const { return host_->Find(group); }
  std::vector<std::shared_ptr<Replica>> Replicas() const { return host_->Replicas(); }
  std::map<GroupId, absl::Status> damaged() const { return host_->Damaged(); }
  std::string DirectoryOf(GroupId group, ReplicaId replica) const {
    return host_->DirectoryOf(group, replica);
  }
  void CreateGroup(NewGroup group, Done done) { host_->Create(std::move(group), std::move(done)); }
  void ExpectGroup(GroupId group, bool is_expected) { host_->Expect(group, is_expected); }
  void DestroyReplica(GroupId group, ReplicaId replica, Done done) {
    host_->Destroy(group, replica, /*only_if_unfit=*/false, std::move(done));
  }
  void DestroyUnfitReplica(GroupId group, ReplicaId replica, Done done) {
    host_->Destroy(group, replica, /*only_if_unfit=*/true, std::move(done));
  }
  void ReopenReplica(GroupId group, ReplicaId replica, const absl::Status& why) {
    host_->Reopen(group, replica, why, {});
  }
  // Reopens the replica without its state, as if its disk had lost it.
  void RebuildReplica(GroupId group, ReplicaId replica, const absl::Status& why,
                      absl::string_view set_aside = Replica::kQuarantined) {
    host_->Reopen(group, replica, why, {.set_aside = set_aside});
  }
  // Reopens the replica from a StagingDirectory that holds its durable state at `index`.
  void ReplaceState(GroupId group, ReplicaId replica, std::string directory, Index index) {
    host_->Reopen(group, replica, absl::UnavailableError("its state is replaced by an intact one"),
                  {.replacement = std::move(directory), .replacement_index = index});
  }
  void KeepState(GroupId group) { host_->KeepState(group); }
  bool CloseOutdated() { return host_->CloseOutdated(); }
  absl::Status FenceFormerMembers(const ForcedRecovery& recovery) {
    return host_->FenceFormerMembers(recovery);
  }
  void ForceSoleVoter(ForcedRecovery recovery) { host_->ForceSoleVoter(std::move(recovery)); }

  // Returns a path on the replicas' file system that is removed at the next start.
  std::string StagingDirectory(absl::string_view name) const {
    return JoinPath(JoinPath(options_.groups_directory(), "outgoing"), name);
  }
  // Durably bans all replicas that are here as outdated. CloseOutdated must follow.
  absl::Status MarkAllOutdated() { return MarkOutdated(log_->Groups()); }
  const ReplicaBans& bans() const { return bans_; }
  const ProgressRecord& progress() const { return *progress_; }
  // Soon makes the progress counter higher than `counter` and than it is now.
  void RaiseProgress(uint64_t counter);
  // Counts the times that the process may have been resumed from an older image of its memory.
  uint64_t suspensions() const { return suspensions_; }
  // Makes all replicas checked, unless suspensions() has passed the value from before the check.
  void Confirm(uint64_t suspensions);
  // Makes all replicas unchecked, and counts as a suspension.
  void RevokeConfirmation();

  // Lets followers keep history too (MessageKind::kRelease). Otherwise only leaders do.
  void EnableReleases() { sends_releases_ = true; }
  // See SnapshotSender::set_pressure.
  void PaceSnapshots(double pressure) { sender_->set_pressure(pressure); }

  // Log::Scrub, and ScrubNewest after the last sealed segment; one thread at a time. What is found
  // bad is written anew at once.
  absl::StatusOr<LogScrub> ScrubLog(uint64_t after);

  const Log& log() const { return *log_; }
  LogProgress log_progress() const { return writer_->progress(); }
  Duration sync_time() const { return writer_->sync_time(); }
  const LogWriterMeters& log_meters() const { return writer_->meters(); }
  const ReplicationCounters& counters() const { return counters_; }
  // Those whose standstill is the process's, with their threads' names; not the log writer, whose
  // disk may stall.
  std::vector<std::pair<std::string, Executor*>> Executors() const;
  std::vector<Duration> BusyTimesOfAppliers() const;

  void OnFrame(const Sender& from, Lane lane,
               const std::vector<absl::string_view>& messages) override;
  void OnUnreachable(NodeId node, Lane lane) override;

 private:
  struct Worker {
    std::unique_ptr<Executor> executor;
    std::map<GroupId, std::shared_ptr<Replica>> replicas;  // the worker's own
    Instant last_tick;
    bool flush_posted = false;  // the worker's own, as are the following
    bool is_checked = true;
    Instant last_awake = {};
    int64_t last_awake_us = 0;  // by the time of day
  };

  Runtime(const RuntimeOptions& options, const RuntimeSeams& seams, StateMachineFactory& factory);

  absl::Status OpenAll(Random random);
  absl::Status OpenLog();
  absl::Status MarkOutdated(const std::vector<GroupState>& groups);
  void RecordProgress();
  void SaveProgress();
  void StartTicking();
  void Tick(size_t worker);
  void DetectSuspension(Worker& worker);
  void ExtendPromises();
  void SyncRecords();
  void ForgetPromises(const Instant& began);
  void WatchLog();
  void TrimHistory();
  void DivideBuffers(Worker& worker) const;
  void Deliver(size_t worker, NodeId from, std::vector<Message> messages);
  void FlushSoon(size_t worker);
  void SetRunning(GroupId group, std::shared_ptr<Replica> replica);
  ReplicaPlace PlaceOf(GroupId group);
  std::string promise_length_path() const { return JoinPath(options_.directory, "promise-length"); }
  size_t WorkerOf(GroupId group) const { return group % workers_.size(); }

  const RuntimeOptions options_;
  const RuntimeSeams seams_;
  StateMachineFactory& factory_;
  ReplicationCounters counters_;
  std::atomic<bool> sends_releases_ = false;
  std::atomic<uint64_t> suspensions_ = 0;
  std::atomic<uint64_t> confirmed_suspensions_ = UINT64_MAX;  // of the last Confirm

  ReplicaBans bans_{seams_.file_system, JoinPath(options_.directory, "bans")};
  std::unique_ptr<ProgressRecord> progress_;
  uint64_t progress_min_ = 0;  // the files executor's
  LogWitness witness_{seams_.file_system, JoinPath(options_.directory, "log-witness"),
                      options_.cluster, options_.node};
  std::unique_ptr<Log> log_;
  std::vector<Worker> workers_;
  std::vector<std::unique_ptr<Executor>> appliers_;
  std::unique_ptr<Executor> files_;
  PromiseLengths promise_lengths_;
  std::unique_ptr<PromiseRecord> promises_;
  std::unique_ptr<Executor> promises_executor_;
  bool told_withheld_ = false;  // that executor's
  std::unique_ptr<Transport> transport_;
  std::unique_ptr<LogWriter> writer_;
  std::unique_ptr<SnapshotSender> sender_;
  std::unique_ptr<SnapshotReceiver> receiver_;
  bool told_fatal_ = false;  // the first worker's, as is the next
  size_t next_pin_ = 0;
  std::unique_ptr<ReplicaHost> host_;
};

}  // namespace ringleader::replication

#endif  // RINGLEADER_REPLICATION_RUNTIME_RUNTIME_H_
