#include "jobs/backup/snapshot_scan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/table_description.h"
#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "jobs/backup/archives.h"
#include "jobs/backup/capture.h"
#include "jobs/snapshot/page_merger.h"
#include "model/codec/key_codec.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::SnapshotPage;
using coordinator::v1::Table;

constexpr uint32_t kSnapshotPageTimeoutMs = 3000;
// These bound the time and the memory of one call.
constexpr int kChangeReadsMax = 32;
constexpr int kCursorShardsMax = 1 << 16;

absl::Status ForeignCursor() {
  return absl::InvalidArgumentError("the cursor is not one of this snapshot");
}

// One call's step of the cursor. The shards of the cursor cover the rest of the ring, except that
// the children of a shard that has split follow it until it is read. A shard's `scan_end` is not 0
// while it has changes that the newest page may have seen.
class SnapshotStep {
 public:
  SnapshotStep(const JobContext& context, const Table& table, v1::SnapshotCursor cursor)
      : context_(context),
        table_(table),
        schema_(client::SchemaOf(table)),
        archive_(context.router, context.catalog, context.waits, table),
        cursor_(std::move(cursor)) {}

  absl::StatusOr<SnapshotPage> Run() {
    const bool scans = !cursor_.is_settling();
    if (scans) RETURN_IF_ERROR(Scan());
    std::string through = snapshot::kEndPosition;
    if (!cursor_.scanned_to().empty()) {
      ASSIGN_OR_RETURN(through, snapshot::PositionOf(schema_, cursor_.scanned_to()));
      reached_ = model::TokenInKey(through);
    }
    if (scans) RETURN_IF_ERROR(NoteEnds());
    ASSIGN_OR_RETURN(const bool is_settled, ReadChanges());
    RETURN_IF_ERROR(CheckRecorded());
    cursor_.set_is_settling(!is_settled);
    if (is_settled) {
      page_.set_settled_through(through);
      DropPassedShards();
    }
    if (!is_settled || !cursor_.scanned_to().empty()) page_.set_cursor(cursor_.SerializeAsString());
    return std::move(page_);
  }

  double progress() const {
    return static_cast<double>(reached_) / static_cast<double>(UINT64_MAX);
  }

 private:
  absl::Status Scan() {
    client::PagedScan scan{table_.id(), cursor_.scanned_to(), context_.limits.snapshot_page_items,
                           kSnapshotPageTimeoutMs};
    absl::StatusOr<data::v1::Response> response = context_.router.Execute(scan.Next());
    RETURN_IF_ERROR(FinalIfGone(response.status()));
    *page_.mutable_items() = scan.Take(*std::move(response));
    cursor_.set_settled_to(cursor_.scanned_to());
    cursor_.set_scanned_to(scan.after);
    return absl::OkStatus();
  }

  // The other shards are read when the scan reaches them, so their changes wait on the nodes.
  absl::Status NoteEnds() {
    Shards reached;
    Shards ahead;
    for (const v1::Manifest::Shard& shard : cursor_.shards())
      *(shard.first_token() <= reached_ ? reached : ahead).Add() = shard;
    ASSIGN_OR_RETURN(const ShardEnds ends, archive_.ReadEnds(reached));
    for (int i = 0; i < reached.size(); ++i) {
      if (ends[i].changes().split()) RARE_BRANCH("jobs: a snapshot passes a split");
      reached[i].set_scan_end(ends[i].changes().end());
    }
    reached.MergeFrom(ahead);
    cursor_.mutable_shards()->Swap(&reached);
    return absl::OkStatus();
  }

  // Returns false if the page is full before the shards are read to those ends.
  absl::StatusOr<bool> ReadChanges() {
    std::string settled;
    if (!cursor_.settled_to().empty()) {
      ASSIGN_OR_RETURN(settled, snapshot::PositionOf(schema_, cursor_.settled_to()));
    }
    int reads = 0;
    size_t bytes = 0;
    for (v1::Manifest::Shard& shard : *cursor_.mutable_shards()) {
      while (shard.next() < shard.scan_end()) {
        if (reads++ == kChangeReadsMax || bytes >= context_.limits.file_bytes) return false;
        ASSIGN_OR_RETURN(data::v1::Changes changes, archive_.ReadPage(shard));
        if (changes.next() <= shard.next()) {
          return absl::DataLossError(
              absl::StrCat("partition ", shard.id(), " has lost changes that it has reported"));
        }
        bytes += changes.ByteSizeLong();
        for (data::v1::ChangeRecord& record : *changes.mutable_records())
          RETURN_IF_ERROR(AddChange(record, settled));
        shard.set_next(changes.next());
      }
    }
    return true;
  }

  absl::Status AddChange(data::v1::ChangeRecord& record, const std::string& settled) {
    if (record.time_us() <= cursor_.time_us()) return absl::OkStatus();
    if (record.old_item().empty() && record.kind() != data::v1::ChangeRecord::KIND_INSERT)
      return absl::DataLossError("a change in the table's archive lacks an image of its item");
    ASSIGN_OR_RETURN(std::string position, snapshot::PositionOf(schema_, record.key()));
    if (position <= settled) return absl::OkStatus();
    SnapshotPage::Change& change = *page_.add_changes();
    change.set_position(std::move(position));
    change.set_old_item(std::move(*record.mutable_old_item()));
    return absl::OkStatus();
  }

  // The metadata changes before the partitions do, so it shows whether they have recorded every
  // change until now.
  absl::Status CheckRecorded() {
    ASSIGN_OR_RETURN(const ClusterView view,
                     context_.catalog.View({.table = table_.name(), .partitions = true}));
    if (view.tables.empty() || view.tables[0].id() != table_.id() ||
        view.tables[0].state() != coordinator::v1::TABLE_STATE_ACTIVE) {
      return absl::DataLossError(
          absl::StrCat("table ", table_.name(), " was deleted, flushed or restored meanwhile"));
    }
    if (view.tables[0].schema().archive().id() != table_.schema().archive().id() ||
        !(KeepsOldImages(view.tables[0]) || KeepsFirstImages(view.tables[0]))) {
      return absl::DataLossError("the table's archive was disabled, so changes are missing");
    }
    return CheckNotRecovered(view, *cursor_.mutable_shards());
  }

  // A lower child has the first token of its parent, and so replaces it.
  void DropPassedShards() {
    std::map<model::Token, v1::Manifest::Shard> by_token;
    for (const v1::Manifest::Shard& shard : cursor_.shards()) by_token[shard.first_token()] = shard;
    auto current = by_token.upper_bound(reached_);
    if (current != by_token.begin()) --current;
    cursor_.clear_shards();
    for (; current != by_token.end(); ++current) {
      current->second.clear_scan_end();
      *cursor_.add_shards() = current->second;
    }
  }

  const JobContext& context_;
  const Table& table_;
  const model::TableSchema schema_;
  ArchiveReader archive_;
  v1::SnapshotCursor cursor_;
  model::Token reached_ = UINT64_MAX;  // by the scan
  SnapshotPage page_;
};

}  // namespace

absl::StatusOr<coordinator::v1::Snapshot> FixSnapshot(const JobContext& context,
                                                      const v1::HeldTables& held) {
  ASSIGN_OR_RETURN(const std::vector<v1::Manifest> manifests,
                   BeginCaptures(context, {held.tables().begin(), held.tables().end()}));
  coordinator::v1::Snapshot fixed;
  for (const v1::Manifest& manifest : manifests) {
    const Table& table = manifest.backup().table();
    fixed.set_time_us(manifest.backup().time_us());
    // Changes are only undone, so the scan must see every transaction up to the moment.
    Shards shards = manifest.shards();
    RETURN_IF_ERROR(ArchiveReader(context.router, context.catalog, context.waits, table)
                        .ReadEndsAfter(shards, fixed.time_us(), ArchiveReader::Barrier::kRecords)
                        .status());
    v1::SnapshotCursor cursor;
    cursor.set_table(table.id());
    cursor.set_time_us(fixed.time_us());
    *cursor.mutable_shards() = manifest.shards();
    coordinator::v1::Snapshot::Part& part = *fixed.add_parts();
    *part.mutable_table() = table;
    part.set_cursor(cursor.SerializeAsString());
  }
  return fixed;
}

absl::StatusOr<SnapshotPage> ReadSnapshotPage(const JobContext& context, const v1::Job& job,
                                              const std::string& cursor) {
  const v1::HeldTables& held = job.held();
  v1::SnapshotCursor parsed;
  // An archive may also have older changes, which the right to scan does not cover.
  if (!parsed.ParseFromString(cursor) || held.time_us() == 0 || parsed.time_us() < held.time_us() ||
      parsed.shards_size() > kCursorShardsMax) {
    return ForeignCursor();
  }
  const auto table = std::ranges::find(held.tables(), parsed.table(), &Table::id);
  if (table == held.tables().end()) return ForeignCursor();
  SnapshotStep step(context, *table, std::move(parsed));
  ASSIGN_OR_RETURN(SnapshotPage page, step.Run());
  const auto finished = static_cast<double>(table - held.tables().begin());
  context.monitor.SetProgress(job.info().id(), (finished + step.progress()) / held.tables_size());
  return page;
}

}  // namespace ringleader::backup
