#include "jobs/backup/capture.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/errors.h"
#include "client/protocol/recovery_margin.h"
#include "client/protocol/table_description.h"
#include "client/routing/request_key.h"
#include "common/base/status.h"
#include "ringleader/error.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::Backup;

constexpr size_t kDataFileBytes = 4 << 20;
// A page occupies an applier, for which the requests of other partitions wait.
constexpr uint32_t kScanPageItems = 256;
// The scan stores its manifest after this many files, so that a new leader repeats little of it.
constexpr int kFilesPerManifest = 64;
constexpr uint32_t kCaptureTimeoutMs = 3000;
constexpr Duration kBarrierPause = std::chrono::milliseconds(10);
constexpr int kBarrierRoundsMax = 200;
constexpr int kBeginAttemptsMax = 10;
// The part of the progress that the scan stands for.
constexpr double kScanShare = 0.95;

data::v1::Request ShardRead(const v1::Manifest& manifest, const v1::Manifest::Shard& shard) {
  data::v1::Request request;
  request.set_timeout_ms(kCaptureTimeoutMs);
  data::v1::ReadChanges& read = *request.mutable_read_changes();
  read.set_table(manifest.backup().table().id());
  read.set_stream(manifest.backup().table().schema().archive().id());
  read.set_shard(shard.id());
  read.set_first_token(shard.first_token());
  read.set_start(data::v1::ReadChanges::START_AT);
  read.set_sequence(shard.next());
  return request;
}

// Returns the end and the newest entry's time of each shard. With `advance`, each partition is
// asked to log another entry.
absl::StatusOr<std::vector<data::v1::Response>> ReadEnds(BlockingRouter& router,
                                                         const v1::Manifest& manifest,
                                                         bool advance) {
  std::vector<data::v1::Request> requests;
  for (const v1::Manifest::Shard& shard : manifest.shards()) {
    data::v1::ReadChanges& read =
        *requests.emplace_back(ShardRead(manifest, shard)).mutable_read_changes();
    read.set_start(data::v1::ReadChanges::START_LATEST);
    read.set_advance_time(advance);
  }
  std::vector<data::v1::Response> ends = router.ExecuteAll(std::move(requests));
  for (const data::v1::Response& end : ends) RETURN_IF_ERROR(client::StatusOfResponse(end));
  return ends;
}

absl::Status FinalIfGone(const absl::Status& status) {
  const bool is_gone =
      KindOf(status) == ErrorKind::kTableNotFound || KindOf(status) == ErrorKind::kTrimmed;
  return is_gone ? absl::DataLossError(
                       absl::StrCat("the table or its changes are gone: ", status.message()))
                 : status;
}

double ScannedPart(const v1::Manifest& manifest) {
  data::v1::Request get;
  get.mutable_get()->set_key(manifest.scanned_to());
  const auto token = client::TokenOfRequest(get, client::SchemaOf(manifest.backup().table()));
  return token.ok() ? static_cast<double>(token->value_or(0)) / static_cast<double>(UINT64_MAX) : 0;
}

using ManifestShards = google::protobuf::RepeatedPtrField<v1::Manifest::Shard>;

// Appends the children of a shard that has split, unless the list has them. They follow their
// parent, so the changes of an item are read in order.
absl::Status AddChildShards(BlockingRouter& router, uint64_t parent, ManifestShards& shards) {
  coordinator::v1::Split split;
  router.ReadMap([parent, &split](const client::ClusterMap& map) {
    if (const coordinator::v1::Split* found = map.FindSplit(parent)) split = *found;
  });
  if (split.parent() == 0)
    return absl::UnavailableError("the cluster map does not show a split yet");
  for (const auto& [id, first_token] :
       {std::pair(split.lower(), split.first_token()), std::pair(split.upper(), split.token())}) {
    if (std::ranges::count(shards, id, &v1::Manifest::Shard::id) > 0) continue;
    v1::Manifest::Shard& child = *shards.Add();
    child.set_id(id);
    child.set_first_token(first_token);
  }
  return absl::OkStatus();
}

bool AnyHasSplit(const std::vector<data::v1::Response>& ends) {
  return std::ranges::any_of(ends,
                             [](const data::v1::Response& end) { return end.changes().split(); });
}

// Returns ABORTED if a partition splits meanwhile, because the barrier would miss its upper child.
absl::StatusOr<v1::Manifest> TryBeginCapture(BlockingRouter& router,
                                             const coordinator::v1::Table& table) {
  v1::Manifest manifest;
  *manifest.mutable_backup()->mutable_table() = table;
  manifest.mutable_backup()->set_recording(true);
  router.ReadMap([&manifest](const client::ClusterMap& map) {
    manifest.set_formation(map.formation());
    for (const coordinator::v1::Partition* partition : map.partitions()) {
      v1::Manifest::Shard& shard = *manifest.add_shards();
      shard.set_id(partition->id());
      shard.set_epoch(partition->epoch());
      shard.set_first_token(partition->first_token());
    }
  });
  if (manifest.shards().empty())
    return absl::UnavailableError("the cluster map has not arrived yet");
  ASSIGN_OR_RETURN(std::vector<data::v1::Response> ends,
                   ReadEnds(router, manifest, /*advance=*/true));
  for (int i = 0; i < manifest.shards_size(); ++i)
    manifest.mutable_shards(i)->set_next(ends[i].changes().next());
  const int64_t time_us = std::ranges::max(ends, {}, &data::v1::Response::time_us).time_us();
  manifest.mutable_backup()->set_time_us(time_us);
  for (int round = 0; round < kBarrierRoundsMax; ++round) {
    ASSIGN_OR_RETURN(ends, ReadEnds(router, manifest, /*advance=*/true));
    if (AnyHasSplit(ends)) return absl::AbortedError("partitions are splitting; try again");
    if (std::ranges::min(ends, {}, &data::v1::Response::time_us).time_us() >= time_us)
      return manifest;
    router.Pause(kBarrierPause);
  }
  return absl::UnavailableError(
      "the partitions' times differ by more than two seconds; check the clocks and disks of the "
      "nodes");
}

}  // namespace

absl::StatusOr<v1::Manifest> BeginCapture(BlockingRouter& router,
                                          const coordinator::v1::Table& table) {
  absl::StatusOr<v1::Manifest> manifest = TryBeginCapture(router, table);
  for (int attempt = 1; attempt < kBeginAttemptsMax && absl::IsAborted(manifest.status());
       ++attempt) {
    router.Pause(kBarrierPause);
    manifest = TryBeginCapture(router, table);
  }
  if (absl::IsAborted(manifest.status()))
    return absl::UnavailableError(manifest.status().message());
  return manifest;
}

// A recovery may lose changes that the backup has, and reuse their positions. It shows as a jump of
// the partition's epoch.
absl::Status Capture::CheckNotRecovered() {
  absl::Status status;
  router_.ReadMap([this, &status](const client::ClusterMap& map) {
    std::map<uint64_t, uint64_t> epochs;
    for (const coordinator::v1::Partition* partition : map.partitions())
      epochs[partition->id()] = partition->epoch();
    for (const auto& [parent, split] : map.splits()) epochs[parent] = split.epoch();
    for (v1::Manifest::Shard& shard : *manifest_.mutable_shards()) {
      if (epochs[shard.id()] < shard.epoch() + coordinator::kRecoveryMargin) {
        shard.set_epoch(std::max(shard.epoch(), epochs[shard.id()]));
      } else {
        status = absl::DataLossError(
            absl::StrCat("partition ", shard.id(), " was recovered and may have lost changes"));
      }
    }
  });
  return status;
}

absl::StatusOr<bool> Capture::Step() {
  RETURN_IF_ERROR(CheckNotRecovered());
  if (manifest_.is_scanned()) return ChangesStep();
  RETURN_IF_ERROR(ScanStep());
  return false;
}

absl::Status Capture::ScanStep() {
  data::v1::Request request;
  request.set_table_id(backup().table().id());
  request.set_timeout_ms(kCaptureTimeoutMs);
  request.mutable_scan()->set_limit(kScanPageItems);
  std::string scanned_to = manifest_.scanned_to();
  v1::DataFile data;
  size_t bytes = 0;
  do {
    request.mutable_scan()->set_exclusive_start_key(scanned_to);
    absl::StatusOr<data::v1::Response> page = router_.Execute(request);
    if (!page.ok()) return FinalIfGone(page.status());
    for (std::string& item : *page->mutable_page()->mutable_items()) {
      bytes += item.size();
      data.add_items(std::move(item));
    }
    scanned_to = page->page().last_evaluated_key();
  } while (!scanned_to.empty() && bytes < kDataFileBytes);
  if (scanned_to.empty()) RETURN_IF_ERROR(NoteScanEnds());
  if (!data.items().empty()) RETURN_IF_ERROR(files_.AddData(data, writer_, &manifest_));
  manifest_.set_scanned_to(scanned_to);
  manifest_.set_is_scanned(scanned_to.empty());
  mutable_backup().set_items(backup().items() + data.items_size());
  mutable_backup().set_progress(kScanShare * (scanned_to.empty() ? 1 : ScannedPart(manifest_)));
  return manifest_.files_size() % kFilesPerManifest == 0 ? files_.WriteManifest(manifest_)
                                                         : absl::OkStatus();
}

// The scan may also have seen changes of the children of a shard that has split meanwhile.
absl::Status Capture::NoteScanEnds() {
  for (int known = 0; known < manifest_.shards_size();) {
    known = manifest_.shards_size();
    ASSIGN_OR_RETURN(const std::vector<data::v1::Response> ends,
                     ReadEnds(router_, manifest_, /*advance=*/false));
    for (int i = 0; i < known; ++i) {
      const data::v1::Changes& end = ends[i].changes();
      manifest_.mutable_shards(i)->set_scan_end(end.end());
      if (end.split()) {
        RETURN_IF_ERROR(
            AddChildShards(router_, manifest_.shards(i).id(), *manifest_.mutable_shards()));
      } else if (end.closed()) {
        return absl::DataLossError("the table or its archive was removed during the scan");
      }
    }
  }
  return absl::OkStatus();
}

// The cursors in the manifest advance only after the file is durable.
absl::StatusOr<bool> Capture::ChangesStep() {
  if (!pass_.has_value()) {
    RETURN_IF_ERROR(ReadEnds(router_, manifest_, /*advance=*/true).status());
    router_.Pause(kBarrierPause);
  }
  Pass pass = pass_.value_or(Pass());
  auto shards = manifest_.shards();
  v1::DataFile data;
  for (size_t bytes = 0; pass.shard < shards.size() && bytes < kDataFileBytes;) {
    v1::Manifest::Shard& shard = shards[pass.shard];
    absl::StatusOr<data::v1::Response> page = router_.Execute(ShardRead(manifest_, shard));
    if (!page.ok()) return FinalIfGone(page.status());
    data::v1::Changes& changes = *page->mutable_changes();
    // A recovered partition reuses the positions that it lost, so the cursor would skip changes.
    if (!changes.closed() && changes.end() < shard.next()) {
      return absl::DataLossError(absl::StrCat(
          "partition ", shard.id(), " was recovered without changes that this backup has passed"));
    }
    bytes += changes.ByteSizeLong();
    for (data::v1::ChangeRecord& record : *changes.mutable_records()) {
      v1::DataFile::Change& change = *data.add_changes();
      change.set_overlaps_scan(record.sequence() < shard.scan_end());
      if (!change.overlaps_scan())
        record.clear_old_item();  // a restore undoes only what the scan may have seen
      *change.mutable_record() = std::move(record);
    }
    shard.set_next(changes.next());
    if (changes.next() < changes.end()) continue;
    if (changes.split()) {
      RETURN_IF_ERROR(AddChildShards(router_, shard.id(), shards));
      shards.erase(shards.begin() + pass.shard);
      continue;
    }
    pass.complete_us = std::min(pass.complete_us, changes.complete_through_us());
    pass.are_closed &= changes.closed();
    ++pass.shard;
  }
  if (!data.changes().empty()) RETURN_IF_ERROR(files_.AddData(data, writer_, &manifest_));
  manifest_.mutable_shards()->Swap(&shards);
  pass_ = pass;
  if (pass.shard < manifest_.shards_size()) return false;
  pass_.reset();
  RETURN_IF_ERROR(EndPass(pass));
  return true;
}

absl::Status Capture::EndPass(const Pass& pass) {
  RETURN_IF_ERROR(CheckNotRecovered());
  v1::Manifest next = manifest_;
  Backup& updated = *next.mutable_backup();
  int64_t latest_us = std::max(updated.latest_us(), pass.complete_us);
  if (pass.are_closed) {  // the table was deleted, so nothing follows its last change
    latest_us = std::max(updated.latest_us(), updated.time_us());
    for (const v1::Manifest::File& file : next.files())
      latest_us = std::max(latest_us, file.last_us());
  }
  if (latest_us >= updated.time_us()) {
    updated.set_state(Backup::STATE_AVAILABLE);
    updated.set_progress(1);
    updated.set_latest_us(updated.continuous() ? latest_us : updated.time_us());
    updated.set_recording(updated.continuous() && !pass.are_closed);
  }
  RETURN_IF_ERROR(files_.WriteManifest(next));
  manifest_ = std::move(next);
  return absl::OkStatus();
}

}  // namespace ringleader::backup
