#include "node/membership/disk_space.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"

namespace ringleader {
namespace {

// Deletes are accepted until this part of the reserve of free space is left.
constexpr uint64_t kReservePartForCompaction = 4;
// The reserve of inodes lets every replica flush its memtable and be opened again.
constexpr uint64_t kReservedInodes = 32;
constexpr uint64_t kReservedInodesPerReplica = 4;
constexpr Duration kSpaceUsePeriod = std::chrono::seconds(1);
constexpr size_t kStreamsReportedMax = 32;

// The log and the databases may be on file systems of their own.
constexpr auto kDiskParts = std::to_array<absl::string_view>({"", "log", "groups"});

// The space that is reserved for root counts as used, because the node cannot use it.
void CollectDiskSizes(const std::string& data, MetricSink& sink) {
  for (const absl::string_view part : kDiskParts) {
    std::error_code error;
    const std::filesystem::space_info space = std::filesystem::space(JoinPath(data, part), error);
    if (error || space.capacity == 0) continue;
    const std::string directory(part.empty() ? "data" : part);
    const auto total = static_cast<double>(space.capacity);
    sink.Gauge("ringleader_node_disk_total_bytes",
               "The size of the disk that holds each of the node's directories.", total,
               {{"directory", directory}});
    sink.Gauge("ringleader_node_disk_full_ratio",
               "The part of that disk that is not available to the node, from 0 to 1.",
               1 - static_cast<double>(space.available) / total, {{"directory", directory}});
  }
}

}  // namespace

void DiskSpace::Maintain(const replication::Runtime& runtime, uint64_t quarantine_bytes,
                         const Instant& now) {
  const replication::LogProgress progress = runtime.log_progress();
  MeasureFree();
  stalled_for_ = progress.Stalled(now);
  const bool is_stalled = stalled_for_ >= options_.stall_max;
  const bool was_refused = progress.out_of_space || admission_.without_space() > 0;
  if (options_.free_bytes_min != 0 && inodes_.total != 0) {
    free_inodes_min_ = kReservedInodes + kReservedInodesPerReplica *
                                             (runtime.Replicas().size() + runtime.damaged().size());
  }
  const bool is_full =
      was_refused || LacksInodes() || free_bytes_.value_or(UINT64_MAX) < options_.free_bytes_min;
  if (std::exchange(is_full_, is_full) != is_full) {
    LogWarning(is_full ? "the disk is full: " : "there is room on the disk again: ", SpaceText(),
               is_full ? "; they are refused until there is room" : "");
  }
  admission_.SetDiskFit(!is_stalled && !is_full);
  admission_.SetSyncTime(runtime.sync_time());
  const bool has_inodes =
      inodes_.total == 0 || inodes_.free >= free_inodes_min_ / kReservePartForCompaction;
  admission_.SetHasReserve(!is_stalled && !was_refused && has_inodes &&
                           free_bytes_.value_or(0) >=
                               options_.free_bytes_min / kReservePartForCompaction);
  if (WaiterElapsed(use_measured_, now) < kSpaceUsePeriod) return;
  use_measured_ = now;
  MeasureUse(runtime);
  use_.set_quarantine(quarantine_bytes);
}

void DiskSpace::MeasureFree() {
  free_bytes_.reset();
  inodes_ = {};
  for (const absl::string_view part : kDiskParts) {
    const std::string path = part.empty() ? options_.data : JoinPath(options_.data, part);
    const Inodes inodes = file_system_.CountInodes(path).value_or(Inodes{});
    if (inodes.total != 0 && (inodes_.total == 0 || inodes.free < inodes_.free)) {
      inodes_ = inodes;
      fewest_inodes_ = path;
    }
    const auto free = file_system_.FreeBytes(path);
    if (!free.ok() || *free >= free_bytes_.value_or(UINT64_MAX)) continue;
    free_bytes_ = *free;
    fullest_ = path;
  }
}

void DiskSpace::MeasureUse(const replication::Runtime& runtime) {
  use_.Clear();
  uint64_t all = 0;
  std::map<uint64_t, uint64_t> by_stream;
  for (const auto& replica : runtime.Replicas()) {
    const Registry::Usage usage = registry_.UsageOf(replica->group());
    all += usage.file_bytes;
    use_.set_indexes(use_.indexes() + usage.index_bytes);
    for (const auto& [stream, bytes] : usage.stream_bytes) by_stream[stream] += bytes;
  }
  streams_.clear();
  for (const auto& [stream, bytes] : by_stream) {
    use_.set_streams(use_.streams() + bytes);
    streams_.emplace_back().set_id(stream);
    streams_.back().set_bytes(bytes);
  }
  std::ranges::sort(streams_, std::greater(), &coordinator::v1::StreamUse::bytes);
  streams_.resize(std::min(streams_.size(), kStreamsReportedMax));
  use_.set_tables(all - std::min(all, use_.indexes() + use_.streams()));
  const replication::LogStatistics log = runtime.log().statistics();
  use_.set_logs(log.bytes + log.history_bytes);
}

bool DiskSpace::LacksInodes() const {
  return inodes_.total != 0 && inodes_.free < free_inodes_min_;
}

std::string DiskSpace::SpaceText() const {
  std::string text = absl::StrCat(free_bytes_.value_or(0), " bytes are free in ", fullest_);
  if (const int databases = admission_.without_space(); databases > 0)
    absl::StrAppend(&text, ", ", databases, " databases have found none");
  absl::StrAppend(&text, ", and writes need ", options_.free_bytes_min);
  if (!LacksInodes()) return text;
  const std::string inodes = absl::StrCat(inodes_.free, " inodes are free in ", fewest_inodes_,
                                          " (see `df -i`), and writes need ", free_inodes_min_);
  const bool lacks_bytes = free_bytes_.value_or(UINT64_MAX) < options_.free_bytes_min;
  return lacks_bytes ? absl::StrCat(text, "; ", inodes) : inodes;
}

void DiskSpace::AddToReport(coordinator::v1::NodeReport& report) const {
  report.set_disk_stalled(!admission_.disk_fit());
  report.set_disk_full(is_full_);
  report.set_free_bytes(free_bytes_.value_or(0));
  report.set_free_bytes_min(options_.free_bytes_min);
  *report.mutable_space() = use_;
  report.mutable_space()->set_free_inodes(inodes_.free);
  report.mutable_space()->set_total_inodes(inodes_.total);
  report.mutable_space()->set_free_inodes_min(free_inodes_min_);
  report.mutable_streams()->Add(streams_.begin(), streams_.end());
}

void DiskSpace::AddMissing(std::vector<std::string>& missing) const {
  if (is_full_) {
    missing.push_back(
        absl::StrCat("The disk is full: ", SpaceText(), ". They are refused until there is room."));
  } else if (stalled_for_ >= options_.stall_max) {
    missing.push_back(absl::StrCat("The log's disk has not answered for ",
                                   stalled_for_ / std::chrono::seconds(1),
                                   " s: writes are refused."));
  }
}

void DiskSpace::Collect(MetricSink& sink) const {
  sink.Gauge("ringleader_node_disk_free_bytes", "Free space where the node keeps its data.",
             static_cast<double>(free_bytes_.value_or(0)));
  sink.Gauge("ringleader_node_disk_free_min_bytes", "Writes are refused with less space free.",
             static_cast<double>(options_.free_bytes_min));
  CollectDiskSizes(options_.data, sink);
  if (inodes_.total != 0) {
    sink.Gauge("ringleader_node_disk_free_inodes",
               "Free inodes where the node keeps its data; absent if the disk does not limit them.",
               static_cast<double>(inodes_.free));
    sink.Gauge("ringleader_node_disk_free_min_inodes", "Writes are refused with fewer inodes free.",
               static_cast<double>(free_inodes_min_));
    sink.Gauge("ringleader_node_disk_total_inodes", "All inodes of that disk, free or used.",
               static_cast<double>(inodes_.total));
  }
  sink.Gauge("ringleader_node_disk_fit",
             "1 if the disk makes progress and has room; writes are refused otherwise.",
             admission_.disk_fit());
  for (const auto& [kind, bytes] : {std::pair("tables", use_.tables()),
                                    {"indexes", use_.indexes()},
                                    {"streams", use_.streams()},
                                    {"logs", use_.logs()},
                                    {"quarantine", use_.quarantine()}}) {
    sink.Gauge("ringleader_node_disk_used_bytes",
               "The approximate space that each kind of data takes on the node's disks.",
               static_cast<double>(bytes), {{"kind", kind}});
  }
}

}  // namespace ringleader
