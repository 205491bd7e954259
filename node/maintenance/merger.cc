#include "node/maintenance/merger.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/net/unary_server.h"
#include "node/partition/partition.h"
#include "node/storage/key_order_records.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

using replication::GroupId;

constexpr size_t kCopyPageBytes = 256 << 10;
// The followers need their directives before the mark, and then time to capture their states.
constexpr Duration kMergeStepPause = std::chrono::seconds(1);
constexpr Duration kMergeStallMax = std::chrono::seconds(20);
// Each attempt adds a file to level 0 of databases that cannot compact, so attempts become rare.
constexpr Duration kMergePauseMin = std::chrono::seconds(10);
constexpr Duration kMergePauseMax = std::chrono::hours(6);

}  // namespace

Merger::Merger(replication::NodeId self, const StorePlace& place, replication::Runtime& runtime,
               Registry& registry, Network& network, Executor& executor)
    : self_(self),
      place_{place.file_system, place.clock, place.compactions, place.flushes, place.block_cache},
      runtime_(runtime),
      registry_(registry),
      executor_(executor),
      client_(network, executor) {}

void Merger::Follow(const coordinator::v1::MergeReplicas& directive) {
  runtime_.KeepState(directive.partition());
  executor_.Post([this, directive] { Directed(directive); });
}

void Merger::Directed(const coordinator::v1::MergeReplicas& directive) {
  const GroupId group = directive.partition();
  const ReplicaPointer replica = runtime_.Find(group);
  if (replica == nullptr) return;
  if (!merges_.contains(group)) executor_.Post([this, group] { Expire(group); });
  Merge& merge = merges_[group];
  merge.directed = place_.clock.Now();
  if (merge.attempt == nullptr && directive.target_node() == self_ &&
      directive.source_nodes_size() > 1 && !registry_.DamageOf(group).place.empty() &&
      WaiterElapsed(merge.ended, merge.directed) >= merge.pause) {
    Begin(merge, replica, directive);
  }
  // After an attempt, the log is still needed until the replica has reopened.
  const bool keeps_log =
      merge.attempt != nullptr || WaiterElapsed(merge.ended, merge.directed) < kMergePauseMin;
  replica->applier().Post([this, group, keeps_log] {
    if (Partition* const partition = registry_.Open(group))
      partition->integrity().AwaitMark(std::bind_front(&Merger::Capture, this, group), keeps_log);
  });
}

void Merger::Begin(Merge& merge, const ReplicaPointer& replica,
                   const coordinator::v1::MergeReplicas& directive) {
  merge.attempt = std::make_shared<Attempt>(Attempt{replica, {self_}, merge.directed});
  for (const uint64_t node : directive.source_nodes()) {
    if (node != self_) merge.attempt->sources.push_back(node);
  }
  replica->applier().PostAfter(kMergeStepPause, [this, replica] {
    if (Partition* const partition = registry_.Open(replica->group()))
      partition->ProposeMergeMark(replica);
  });
}

void Merger::Capture(GroupId group, Store& store) {
  const std::string directory =
      runtime_.StagingDirectory(absl::StrCat("merge-", group, "-", ++captures_));
  absl::Status captured = store.damage().is_outvoted()
                              ? absl::FailedPreconditionError("it is outvoted")
                              : CreateDirectories(place_.file_system, directory);
  if (captured.ok()) captured = store.CaptureDamaged(directory);
  executor_.Post([this, group, state = store.state(), directory, captured] {
    Captured(group, state, directory, captured);
  });
}

void Merger::Captured(GroupId group, const StoreState& state, const std::string& directory,
                      const absl::Status& captured) {
  auto copy = captured.ok() ? Store::Open(place_, directory, {}) : captured;
  if (!copy.ok()) {
    LogWarning("partition ", group,
               ": this replica gives nothing to the merge: ", copy.status().ToString());
    RemoveRecursively(place_.file_system, directory).IgnoreError();
    copy = nullptr;
  }
  const auto merge = merges_.find(group);
  if (merge == merges_.end()) return Remove(*std::move(copy));
  Remove(std::exchange(merge->second.copy, *std::move(copy)));
  const std::shared_ptr<Attempt> attempt = merge->second.attempt;
  if (attempt == nullptr) return;
  if (attempt->output != nullptr) return End(group, absl::AbortedError("a newer merge has begun"));
  const std::string path = directory + "-output";
  absl::Status prepared;
  if (place_.file_system.FreeBytes(ParentPath(path)).value_or(UINT64_MAX) <
      registry_.UsageOf(group).file_bytes)
    prepared = absl::ResourceExhaustedError("the disk has no room for a second copy");
  if (prepared.ok()) prepared = CreateDirectories(place_.file_system, path);
  auto output = prepared.ok() ? Store::Open(place_, path, {}) : prepared;
  if (!output.ok()) return End(group, output.status());
  attempt->output = *std::move(output);
  attempt->state = state;
  attempt->state.previous = 0;
  Ask(attempt);
}

// A copy opens at an older index if the end of its MANIFEST is damaged, and then serves nothing.
absl::StatusOr<node::v1::CopyPage> Merger::ReadCopy(const node::v1::ReadCopyRequest& request) {
  const auto merge = merges_.find(request.partition());
  Store* const copy = merge == merges_.end() ? nullptr : merge->second.copy.get();
  if (copy == nullptr || copy->state().applied.last.index != request.index())
    return absl::UnavailableError("this node has no copy at that index");
  node::v1::CopyPage page;
  size_t bytes = 0;
  const auto iterator = copy->NewIterator(/*fill_cache=*/false);
  for (iterator->Seek(request.start()); iterator->Valid() && bytes < kCopyPageBytes;
       iterator->Next()) {
    node::v1::CopyPage::Record& record = *page.add_records();
    record.set_key(iterator->key().ToString());
    record.set_value(iterator->value().ToString());
    bytes += record.ByteSizeLong();
  }
  if (!iterator->status().IsCorruption())
    RETURN_IF_ERROR(FromLevelDb(iterator->status(), "reading a copy"));
  page.set_is_last(!iterator->Valid() && iterator->status().ok());
  return page;
}

absl::StatusOr<std::unique_ptr<CallHandler>> Merger::Accept(const IncomingCall& incoming) {
  if (incoming.method != absl::StrCat(kPrefix, "ReadCopy"))
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  return NewUnaryHandler(executor_, incoming.call,
                         [this](const std::shared_ptr<Call>& call, const std::string& bytes) {
                           node::v1::ReadCopyRequest request;
                           const auto page = request.ParseFromString(bytes)
                                                 ? ReadCopy(request)
                                                 : absl::InvalidArgumentError("malformed request");
                           if (page.ok()) call->Send(page->SerializeAsString());
                           call->Finish(page.status());
                         });
}

void Merger::Ask(const std::weak_ptr<Attempt>& weak) {
  const std::shared_ptr<Attempt> attempt = weak.lock();
  if (attempt == nullptr) return;
  node::v1::ReadCopyRequest request;
  request.set_partition(attempt->replica->group());
  request.set_index(attempt->state.applied.last.index);
  request.set_start(attempt->cursor);
  if (attempt->source == 0) return Take(weak, ReadCopy(request));
  client_.Call(registry_.Address(attempt->sources[attempt->source]),
               absl::StrCat(kPrefix, "ReadCopy"), request.SerializeAsString(),
               {.timeout = kMergeStallMax / 4},
               [this, weak](const absl::StatusOr<std::string>& answer) {
                 node::v1::CopyPage page;
                 if (answer.ok() && page.ParseFromString(*answer)) return Take(weak, page);
                 Take(weak, absl::UnavailableError("the peer has not answered"));
               });
}

void Merger::Take(const std::weak_ptr<Attempt>& weak,
                  const absl::StatusOr<node::v1::CopyPage>& page) {
  const std::shared_ptr<Attempt> attempt = weak.lock();
  if (attempt == nullptr) return;
  const GroupId group = attempt->replica->group();
  Duration pause(0);
  if (page.ok() && (page->is_last() || !page->records().empty())) {
    const absl::Status written = Write(*attempt, *page);
    if (!written.ok() || page->is_last()) return End(group, written);
    attempt->progressed = place_.clock.Now();
    attempt->source = attempt->unreadable = 0;
  } else if (page.ok() && ++attempt->unreadable == attempt->sources.size()) {
    return End(group, absl::DataLossError("some keys are unreadable in every copy. Start the "
                                          "partition's other nodes, or restore a backup"));
  } else if (++attempt->source == attempt->sources.size()) {
    attempt->source = attempt->unreadable = 0;
    pause = kMergeStepPause;
  }
  executor_.PostAfter(pause, [this, weak] { Ask(weak); });
}

absl::Status Merger::Write(Attempt& attempt, const node::v1::CopyPage& page) {
  leveldb::WriteBatch batch;
  // The copies may have sorted different keys, so the merged replica sorts its own.
  const model::KeyRange sorted = KeyOrderRange(0, UINT64_MAX);
  for (const auto& record : page.records()) {
    if (!sorted.Contains(record.key())) batch.Put(record.key(), record.value());
  }
  if (!page.is_last()) {
    attempt.cursor = page.records().rbegin()->key() + '\0';
    return attempt.output->WriteLocal(batch);
  }
  RETURN_IF_ERROR(attempt.output->Apply(batch, attempt.state));
  return attempt.output->Flush();
}

void Merger::End(GroupId group, const absl::Status& outcome) {
  Merge& merge = merges_.at(group);
  const std::shared_ptr<Attempt> attempt = std::exchange(merge.attempt, nullptr);
  merge.ended = place_.clock.Now();
  merge.pause = std::clamp(4 * merge.pause, kMergePauseMin, kMergePauseMax);
  if (!outcome.ok()) {
    LogError("partition ", group, ": its damaged replicas were not merged: ", outcome.message());
    return Remove(std::move(attempt->output));
  }
  const std::string directory = attempt->output->directory();
  attempt->output = nullptr;
  LogInfo("partition ", group, ": its damaged replicas were merged into an intact state");
  runtime_.ReplaceState(group, attempt->replica->id(), directory,
                        attempt->state.applied.last.index);
}

void Merger::Expire(GroupId group) {
  Merge& merge = merges_.at(group);
  const Instant now = place_.clock.Now();
  const bool is_wanted = WaiterElapsed(merge.directed, now) < kDirectiveLasts;
  if (merge.attempt != nullptr &&
      (!is_wanted || WaiterElapsed(merge.attempt->progressed, now) >= kMergeStallMax))
    End(group, absl::UnavailableError("a peer or the metadata leader has not taken part"));
  if (is_wanted) {
    executor_.PostAfter(kMergeStepPause, [this, group] { Expire(group); });
    return;
  }
  Remove(std::move(merge.copy));
  merges_.erase(group);
}

// The next start removes a directory that stays.
void Merger::Remove(std::unique_ptr<Store> store) {
  if (store == nullptr) return;
  const std::string directory = store->directory();
  store = nullptr;
  RemoveRecursively(place_.file_system, directory).IgnoreError();
}

}  // namespace ringleader
