#include "jobs/backup/capture.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "client/routing/reads/paged_scan.h"
#include "client/routing/request_key.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "common/process/recovery_margin.h"
#include "jobs/backup/restorable_times.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;
using coordinator::v1::Table;

constexpr uint32_t kScanTimeoutMs = 3000;
// The part of the progress that the scan stands for.
constexpr double kScanShare = 0.95;
constexpr int kInexactSpansMax = 256;
constexpr int kLeapsMax = 16;
constexpr Duration kSetbackPollPause = std::chrono::milliseconds(50);
constexpr Duration kSetbackDecidedWithin = std::chrono::seconds(30);

int64_t LeapMicros(const JobLimits& limits) { return 2 * MicrosOf(limits.archive_period); }

// Returns 0 for a scan without segments.
size_t CountSegments(const ClusterView& view, const JobLimits& limits) {
  std::set<uint64_t> leaders;
  for (const coordinator::v1::Partition& partition : view.partitions)
    leaders.insert(partition.leader_node());
  const size_t count = std::min(leaders.size(), limits.scan_segments_max);
  return count > 1 ? count : 0;
}

std::vector<client::PagedScan> ResumeScans(const v1::Manifest& manifest, const JobLimits& limits) {
  std::vector<client::PagedScan> scans(
      std::max(manifest.segments_size(), 1),
      {manifest.backup().table().id(), manifest.scanned_to(), limits.page_items, kScanTimeoutMs});
  for (int i = 0; i < manifest.segments_size(); ++i) {
    scans[i].after = manifest.segments(i).scanned_to();
    scans[i].is_done = manifest.segments(i).is_scanned();
    scans[i].segment = i;
    scans[i].segments = manifest.segments_size();
  }
  return scans;
}

void StoreScans(const std::vector<client::PagedScan>& scans, v1::Manifest& manifest) {
  if (manifest.segments().empty()) manifest.set_scanned_to(scans[0].after);
  for (int i = 0; i < manifest.segments_size(); ++i) {
    manifest.mutable_segments(i)->set_scanned_to(scans[i].after);
    manifest.mutable_segments(i)->set_is_scanned(scans[i].is_done);
  }
}

bool HasScanBegun(const client::PagedScan& scan) { return scan.is_done || !scan.after.empty(); }

double ScannedPart(const std::vector<client::PagedScan>& scans, const Table& table) {
  const double width = 1 / static_cast<double>(scans.size());
  double part = 0;
  for (const client::PagedScan& scan : scans) {
    data::v1::Request get;
    get.mutable_get()->set_key(scan.after);
    const auto token = client::TokenOfRequest(get, client::SchemaOf(table));
    const double reached =
        token.ok() ? static_cast<double>(token->value_or(0)) / static_cast<double>(UINT64_MAX) : 0;
    part += scan.is_done ? width : std::clamp(reached - scan.segment * width, 0.0, width);
  }
  return part;
}

bool IsClosedUnsplit(const data::v1::Response& end) {
  return end.changes().closed() && !end.changes().split();
}

absl::Status BeingRecovered() { return absl::UnavailableError("a partition is being recovered"); }

// A time falls behind the partition's elapsed time if a clock is set back. Returns true if it has.
bool FallsBehind(int64_t time_us, int64_t elapsed_us, v1::Manifest::Shard& shard) {
  if (elapsed_us == 0) return false;
  shard.set_time_base_us(std::max(shard.time_base_us(), time_us - elapsed_us));
  return shard.time_base_us() - (time_us - elapsed_us) > kExactWithinMicros;
}

// Such a backup cannot redo a change, so its scan must see every change up to its time.
bool OnlyUndoes(const Backup& backup) {
  return !backup.continuous() &&
         backup.table().schema().archive().view() == coordinator::v1::STREAM_VIEW_OLD_IMAGE;
}

// A restore would take a missing image for a deletion.
absl::Status CheckImages(const Backup& backup, const data::v1::ChangeRecord& record,
                         bool overlaps_scan) {
  using data::v1::ChangeRecord;
  const bool is_later = record.time_us() > backup.time_us();
  const bool lacks_new = record.new_item().empty() && record.kind() != ChangeRecord::KIND_REMOVE;
  const bool lacks_old = record.old_item().empty() && record.kind() != ChangeRecord::KIND_INSERT;
  if ((lacks_new && (backup.continuous() || !is_later)) || (lacks_old && is_later && overlaps_scan))
    return absl::DataLossError("a change in the table's archive lacks an image of its item");
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<v1::Manifest>> BeginCaptures(const JobContext& context,
                                                        const std::vector<Table>& tables) {
  ASSIGN_OR_RETURN(const ClusterView view, context.catalog.View({.partitions = true}));
  if (view.is_recovering) return BeingRecovered();
  std::vector<v1::Manifest> manifests;
  int64_t moment_us = 0;
  for (const Table& table : tables) {
    v1::Manifest& manifest = manifests.emplace_back();
    manifest.set_formation(view.formation);
    *manifest.mutable_backup()->mutable_table() = table;
    manifest.mutable_backup()->set_recording(true);
    for (size_t left = CountSegments(view, context.limits); left > 0; --left)
      manifest.add_segments();
    for (const coordinator::v1::Partition& partition : view.partitions) {
      v1::Manifest::Shard& shard = *manifest.add_shards();
      shard.set_id(partition.id());
      shard.set_epoch(partition.epoch());
      shard.set_first_token(partition.first_token());
    }
    ArchiveReader archive(context.router, context.catalog, context.waits, table);
    ASSIGN_OR_RETURN(const ShardEnds ends, archive.ReadEnds(*manifest.mutable_shards()));
    for (int i = 0; i < manifest.shards_size(); ++i)
      manifest.mutable_shards(i)->set_next(ends[i].changes().next());
    moment_us = std::max(moment_us, MomentOf(ends));
  }
  if (tables.empty()) return manifests;
  // All tables share the partitions, and so their times.
  Shards shards = manifests[0].shards();
  ArchiveReader archive(context.router, context.catalog, context.waits, tables[0]);
  RETURN_IF_ERROR(
      archive.ReadEndsAfter(shards, moment_us, ArchiveReader::Barrier::kEntries).status());
  for (v1::Manifest& manifest : manifests) manifest.mutable_backup()->set_time_us(moment_us);
  return manifests;
}

// A recovery may lose changes that the backup has, and reuse their positions. It shows as a jump of
// the partition's epoch.
absl::Status CheckNotRecovered(const ClusterView& view, Shards& shards) {
  if (view.is_recovering) return BeingRecovered();
  std::map<uint64_t, uint64_t> epochs;
  for (const coordinator::v1::Partition& partition : view.partitions)
    epochs[partition.id()] = partition.epoch();
  for (const coordinator::v1::Split& split : view.splits) epochs[split.parent()] = split.epoch();
  for (v1::Manifest::Shard& shard : shards) {
    if (epochs[shard.id()] >= shard.epoch() + coordinator::kRecoveryMargin) {
      return absl::DataLossError(
          absl::StrCat("partition ", shard.id(), " was recovered and may have lost changes"));
    }
    shard.set_epoch(std::max(shard.epoch(), epochs[shard.id()]));
  }
  return absl::OkStatus();
}

Capture::Capture(const JobContext& context, v1::Manifest manifest, std::string stored_as)
    : context_(context),
      manifest_(std::move(manifest)),
      archive_(context.router, context.catalog, context.waits, manifest_.backup().table()),
      stored_as_(std::move(stored_as)),
      stored_at_(context.clock.Now()) {}

absl::StatusOr<std::unique_ptr<Capture>> Capture::Open(const JobContext& context,
                                                       const std::string& id, std::string name) {
  absl::StatusOr<v1::Manifest> manifest = context.files.ReadManifest(id, name);
  if (absl::IsNotFound(manifest.status()))
    return absl::DataLossError(absl::StrCat("the manifest of backup ", id, " is missing"));
  RETURN_IF_ERROR(manifest.status());
  return std::make_unique<Capture>(context, *std::move(manifest), std::move(name));
}

bool Capture::is_checkpoint_due() const {
  return !pass_.has_value() &&
         WaiterElapsed(stored_at_, context_.clock.Now()) >= context_.limits.checkpoint_period;
}

absl::StatusOr<v1::CapturePosition> Capture::Store() {
  v1::CapturePosition position;
  position.set_backup(backup().id());
  ASSIGN_OR_RETURN(*position.mutable_manifest(),
                   context_.files.WriteManifest(manifest_, stored_as_));
  if (backup().state() == Backup::STATE_AVAILABLE) position.set_latest_us(backup().latest_us());
  return position;
}

void Capture::Committed(const v1::CapturePosition& position) {
  const std::string replaced = std::exchange(stored_as_, position.manifest());
  stored_at_ = context_.clock.Now();
  context_.files.DropManifest(backup().id(), replaced, stored_as_);
}

absl::StatusOr<bool> Capture::Step() {
  if (!manifest_.is_scanned()) {
    RETURN_IF_ERROR(ScanStep());
    return false;
  }
  if (!pass_.has_value()) RETURN_IF_ERROR(BeginPass());
  RETURN_IF_ERROR(CopyChanges());
  if (pass_->shard < manifest_.shards_size()) return false;
  if (pass_->setback.has_value() && !pass_->setback->is_decided()) {
    RETURN_IF_ERROR(ObserveClocks(*pass_->setback, pass_->clocks_read));
    return false;
  }
  RETURN_IF_ERROR(EndPass());
  return true;
}

// Pauses first, because the job does not rest between the steps of a pass.
absl::Status Capture::ObserveClocks(ClockSetback& setback, const Instant& suspected) {
  RETURN_IF_ERROR(context_.waits.Pause(kSetbackPollPause));
  const Duration elapsed = WaiterElapsed(suspected, context_.clock.Now());
  ASSIGN_OR_RETURN(const ClusterView view, context_.catalog.View());
  if (view.nodes_us.has_value()) setback.Observe(*view.nodes_us, MicrosOf(elapsed));
  if (setback.is_decided() || elapsed < kSetbackDecidedWithin) return absl::OkStatus();
  return absl::UnavailableError(
      "the metadata leader's clock is behind the history, and the nodes do not report theirs");
}

absl::Status Capture::ScanStep() {
  std::vector<client::PagedScan> scans = ResumeScans(manifest_, context_.limits);
  if (OnlyUndoes(backup()) && std::ranges::none_of(scans, HasScanBegun)) {
    RETURN_IF_ERROR(archive_
                        .ReadEndsAfter(*manifest_.mutable_shards(), backup().time_us(),
                                       ArchiveReader::Barrier::kRecords)
                        .status());
  }
  v1::DataFile data;
  size_t bytes = 0;
  bool is_done = false;
  do {
    absl::StatusOr<client::PagedScan::Items> items = context_.router.NextPages(scans);
    if (!items.ok()) return FinalIfGone(items.status());
    is_done = std::ranges::all_of(scans, &client::PagedScan::is_done);
    for (std::string& item : *items) {
      bytes += item.size();
      data.add_items(std::move(item));
    }
  } while (!is_done && bytes < context_.limits.file_bytes);
  if (is_done) {
    // The scan may also have seen changes of the children of a shard that has split meanwhile.
    ASSIGN_OR_RETURN(const ShardEnds ends, archive_.ReadEnds(*manifest_.mutable_shards()));
    if (std::ranges::any_of(ends, IsClosedUnsplit))
      return absl::DataLossError("the table or its archive was removed during the scan");
    for (int i = 0; i < manifest_.shards_size(); ++i)
      manifest_.mutable_shards(i)->set_scan_end(ends[i].changes().end());
  }
  if (!data.items().empty()) RETURN_IF_ERROR(context_.files.AddData(data, manifest_));
  StoreScans(scans, manifest_);
  manifest_.set_is_scanned(is_done);
  mutable_backup().set_items(backup().items() + data.items_size());
  mutable_backup().set_progress(kScanShare * ScannedPart(scans, backup().table()));
  return absl::OkStatus();
}

absl::Status Capture::BeginPass() {
  Shards& shards = *manifest_.mutable_shards();
  const Instant began = context_.clock.Now();
  ASSIGN_OR_RETURN(const ClusterView before, context_.catalog.View({.partitions = true}));
  RETURN_IF_ERROR(CheckNotRecovered(before, shards));
  ASSIGN_OR_RETURN(const ShardEnds first, archive_.ReadEnds(shards));
  Pass pass{.moment_us = std::max({MomentOf(first), backup().time_us(), backup().latest_us()})};
  ASSIGN_OR_RETURN(
      pass.ends, archive_.ReadEndsAfter(shards, pass.moment_us, ArchiveReader::Barrier::kRecords));
  ASSIGN_OR_RETURN(const ClusterView after, context_.catalog.View());
  pass.clocks_read = context_.clock.Now();
  pass.setback = ClockSetback::Suspect(manifest_, after.now_us, LeapMicros(context_.limits));
  PassClocks clocks{.leader_before_us = before.now_us,
                    .leader_after_us = after.now_us,
                    .elapsed_us = MicrosOf(HolderElapsed(began, context_.clock.Now())),
                    .moment_us = pass.moment_us};
  for (int i = 0; i < shards.size(); ++i) {
    const data::v1::Changes& end = pass.ends[i].changes();
    // A recovered partition reuses the positions that it lost, so the cursor would skip changes.
    if (!end.closed() && end.end() < shards[i].next()) {
      return absl::DataLossError(
          absl::StrCat("partition ", shards[i].id(),
                       " was recovered without changes that this backup has passed"));
    }
    if (end.clock_us() != 0)
      clocks.slowest_node_us = std::min(clocks.slowest_node_us, end.clock_us());
  }
  pass.is_inexact = ClocksDisagree(clocks);
  pass_ = std::move(pass);
  return absl::OkStatus();
}

// The cursors in the manifest advance only after the file is durable.
absl::Status Capture::CopyChanges() {
  Shards shards = manifest_.shards();
  int index = pass_->shard;
  bool is_inexact = false;
  v1::DataFile data;
  for (size_t bytes = 0; index < shards.size() && bytes < context_.limits.file_bytes;) {
    v1::Manifest::Shard& shard = shards[index];
    if (shard.next() >= pass_->ends[index].changes().end()) {
      ++index;
      continue;
    }
    ASSIGN_OR_RETURN(data::v1::Changes changes, archive_.ReadPage(shard));
    bytes += changes.ByteSizeLong();
    if (changes.next() <= shard.next()) {
      return absl::DataLossError(
          absl::StrCat("partition ", shard.id(), " has lost changes that it has reported"));
    }
    for (data::v1::ChangeRecord& record : *changes.mutable_records()) {
      is_inexact |= FallsBehind(record.time_us(), record.elapsed_us(), shard);
      record.clear_elapsed_us();
      if (OnlyUndoes(backup()) && record.time_us() <= backup().time_us()) continue;
      RETURN_IF_ERROR(CheckImages(backup(), record, record.sequence() < shard.scan_end()));
      v1::DataFile::Change& change = *data.add_changes();
      change.set_overlaps_scan(record.sequence() < shard.scan_end());
      if (!change.overlaps_scan())
        record.clear_old_item();  // a restore undoes only what the scan may have seen
      *change.mutable_record() = std::move(record);
    }
    shard.set_next(changes.next());
  }
  if (!data.changes().empty()) RETURN_IF_ERROR(context_.files.AddData(data, manifest_));
  manifest_.mutable_shards()->Swap(&shards);
  pass_->shard = index;
  pass_->is_inexact |= is_inexact;
  return absl::OkStatus();
}

// The first exact pass still belongs to the span, because it holds records from before the repair.
void Capture::NoteExactness(const Pass& pass, int64_t latest_us) {
  const bool is_inexact = pass.is_inexact;
  const int64_t previous_us = std::max(backup().time_us(), backup().latest_us());
  const int64_t exact_us =
      pass.setback.has_value() ? pass.setback->WithdrawsAfter().value_or(previous_us) : previous_us;
  if (latest_us - previous_us > LeapMicros(context_.limits)) {
    if (manifest_.leaps_size() >= kLeapsMax) manifest_.mutable_leaps()->DeleteSubrange(0, 1);
    coordinator::v1::TimeSpan& leap = *manifest_.add_leaps();
    leap.set_after_us(previous_us);
    leap.set_before_us(latest_us);
  }
  auto& spans = *mutable_backup().mutable_inexact();
  const bool is_open = !spans.empty() && spans.rbegin()->before_us() == kOpenSpanEnd;
  if (is_open && !is_inexact) spans.rbegin()->set_before_us(latest_us);
  if (!is_inexact || MUTANT("times-always-exact")) return;
  if (!is_open && spans.size() < kInexactSpansMax) spans.Add()->set_after_us(exact_us);
  spans.rbegin()->set_after_us(std::min(spans.rbegin()->after_us(), exact_us));
  spans.rbegin()->set_before_us(kOpenSpanEnd);
}

// A shard also closes when the archive is disabled. The partitions then stop recording at different
// times, so only the metadata can tell that nothing follows the last change.
absl::Status Capture::EndPass() {
  ASSIGN_OR_RETURN(const ClusterView view,
                   context_.catalog.View({.table = backup().table().name(), .partitions = true}));
  RETURN_IF_ERROR(CheckNotRecovered(view, *manifest_.mutable_shards()));
  const Table* const table = !view.tables.empty() && view.tables[0].id() == backup().table().id() &&
                                     view.tables[0].state() == coordinator::v1::TABLE_STATE_ACTIVE
                                 ? &view.tables[0]
                                 : nullptr;
  if (table != nullptr &&
      (table->schema().archive().id() != backup().table().schema().archive().id() ||
       std::ranges::any_of(pass_->ends, IsClosedUnsplit))) {
    return absl::DataLossError("the table's archive was disabled, so changes are missing");
  }
  const Pass pass = *std::exchange(pass_, std::nullopt);
  const bool is_over = std::ranges::all_of(
      pass.ends, [](const data::v1::Response& end) { return end.changes().closed(); });
  int64_t latest_us = pass.moment_us;
  // From its creation on, the name means the table's successor.
  if (!view.tables.empty() && view.tables[0].id() != backup().table().id() && is_over) {
    latest_us = std::max({std::min(latest_us, view.tables[0].created_ms() * 1000 - 1),
                          backup().time_us(), backup().latest_us()});
  }
  for (const v1::Manifest::File& file : manifest_.files())
    latest_us = is_over ? std::max(latest_us, file.last_us()) : latest_us;
  Shards open;
  for (int i = 0; i < manifest_.shards_size(); ++i) {
    const data::v1::Response& end = pass.ends[i];
    if (end.changes().split()) continue;
    *open.Add() = manifest_.shards(i);
    open.rbegin()->set_time_base_us(end.time_us() - end.changes().elapsed_us());
    if (end.changes().elapsed_us() == 0) open.rbegin()->clear_time_base_us();
  }
  manifest_.mutable_shards()->Swap(&open);
  Backup& updated = mutable_backup();
  if (updated.continuous()) NoteExactness(pass, latest_us);
  // A restore to any time uses the newest indexes and settings, as in DynamoDB.
  if (updated.continuous() && table != nullptr) *updated.mutable_table() = *table;
  updated.set_state(Backup::STATE_AVAILABLE);
  updated.set_progress(1);
  updated.set_latest_us(updated.continuous() ? latest_us : updated.time_us());
  updated.set_recording(updated.continuous() && !is_over);
  return absl::OkStatus();
}

}  // namespace ringleader::backup
