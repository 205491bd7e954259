#include "ctl/cluster/usage_text.h"

#include <algorithm>
#include <array>
#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/env/clock.h"
#include "ctl/cluster/names.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

using coordinator::v1::PartitionHealth;

// `ringctl partition list` shows all of them.
constexpr size_t kLeadingPartitions = 3;

template <typename Measure>
void AddLeadingPartitions(const coordinator::v1::StatusResponse& status, Measure measure,
                          std::set<uint64_t>& ids) {
  std::vector<std::pair<double, uint64_t>> ranked;
  for (const PartitionHealth& partition : status.partitions()) {
    if (measure(partition) > 0) ranked.emplace_back(-measure(partition), partition.partition());
  }
  std::sort(ranked.begin(), ranked.end());
  for (size_t i = 0; i < std::min(ranked.size(), kLeadingPartitions); ++i)
    ids.insert(ranked[i].second);
}

std::string LeadingPartitionsText(const coordinator::v1::StatusResponse& status) {
  std::set<uint64_t> ids;
  AddLeadingPartitions(
      status, [](const PartitionHealth& each) { return static_cast<double>(each.bytes()); }, ids);
  AddLeadingPartitions(
      status,
      [](const PartitionHealth& each) { return each.load().reads() + each.load().writes(); }, ids);
  Table table({"top partition", "size", "reads/s", "writes/s"});
  for (const PartitionHealth& partition : status.partitions()) {
    if (!ids.contains(partition.partition())) continue;
    table.Add({absl::StrCat(partition.partition()), SizeText(partition.bytes()),
               RateText(partition.load().reads()), RateText(partition.load().writes())});
  }
  return ids.empty() ? "" : table.Text() + "\n";
}

std::string SpaceText(const coordinator::v1::StatusResponse& status) {
  Table nodes({"disk of node", "tables", "indexes", "streams", "logs", "quarantine"});
  for (const coordinator::v1::NodeUsage& node : status.node_usage()) {
    const coordinator::v1::SpaceUse& space = node.space();
    if (space.logs() == 0) continue;  // the node has not reported yet
    nodes.Add({NodeCell(status, node.node()), SizeText(space.tables()), SizeText(space.indexes()),
               SizeText(space.streams()), SizeText(space.logs()), SizeText(space.quarantine())});
  }
  Table streams({"stream", "of table", "state", "size on all disks"});
  for (const coordinator::v1::StreamUse& stream : status.streams())
    streams.Add({absl::StrCat(stream.id()), stream.table().empty() ? "-" : stream.table(),
                 stream.state(), SizeText(stream.bytes())});
  return absl::StrCat(nodes.Text(), "\n", status.streams().empty() ? "" : streams.Text() + "\n");
}

std::string LagText(const coordinator::v1::NodeUsage& node) {
  if (node.replicas_behind() == 0) return "-";
  return absl::StrCat(node.entries_behind(), " entries in ", node.replicas_behind(), " replicas");
}

std::string CountAgeText(int64_t counted_ms) {
  if (counted_ms == 0) return "incomplete";
  const int64_t seconds =
      std::max<int64_t>(SystemClock().WallMicros() / 1000 - counted_ms, 0) / 1000;
  return seconds < 120 ? absl::StrCat(seconds, " s ago") : absl::StrCat(seconds / 60, " min ago");
}

}  // namespace

std::string SizeText(uint64_t bytes) {
  if (bytes < 1024) return absl::StrCat(bytes, " B");
  constexpr std::array<const char*, 6> kUnits = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  double value = static_cast<double>(bytes) / 1024;
  size_t unit = 0;
  for (; value >= 1024; value /= 1024) ++unit;
  return absl::StrFormat("%.1f %s", value, kUnits[unit]);
}

std::string RateText(double per_second) { return absl::StrFormat("%.0f", per_second); }

std::string UsageText(const coordinator::v1::StatusResponse& status) {
  if (status.node_usage().empty()) return "";
  Table nodes({"node", "replicas", "leaders", "size", "free", "reads/s", "writes/s", "behind"});
  for (const coordinator::v1::NodeUsage& node : status.node_usage()) {
    nodes.Add({NodeCell(status, node.node()), absl::StrCat(node.replicas()),
               absl::StrCat(node.leaders()), SizeText(node.bytes()), SizeText(node.free_bytes()),
               RateText(node.load().reads()), RateText(node.load().writes()), LagText(node)});
  }
  Table tables({"table", "items", "size", "reads/s", "writes/s", "throttled/s", "counted"});
  for (const coordinator::v1::TableUsage& table : status.tables()) {
    const bool is_counted = table.counted_ms() != 0;
    tables.Add({table.name(), is_counted ? absl::StrCat(table.items()) : "-",
                is_counted ? SizeText(table.bytes()) : "-", RateText(table.load().reads()),
                RateText(table.load().writes()), RateText(table.throttled()),
                CountAgeText(table.counted_ms())});
  }
  return absl::StrCat(nodes.Text(), "\n", status.tables().empty() ? "" : tables.Text() + "\n",
                      SpaceText(status), LeadingPartitionsText(status));
}

}  // namespace ringleader::ctl
