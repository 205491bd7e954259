#include "coordinator/health/usage.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "coordinator/placement/balancer.h"

namespace ringleader::coordinator {
namespace {

// Half of what a snapshot can carry.
constexpr uint64_t kPartitionAlarmBytes = uint64_t{64} << 30;

void AddLoad(const v1::Load& more, v1::Load* sum) {
  sum->set_reads(sum->reads() + more.reads());
  sum->set_writes(sum->writes() + more.writes());
}

// An unknown size has no series.
void CollectSizeAndLoad(const std::string& kind, const MetricLabels& labels,
                        std::optional<uint64_t> bytes, const v1::Load& load, MetricSink& sink) {
  const std::string prefix = absl::StrCat("ringleader_cluster_", kind);
  if (bytes.has_value()) {
    sink.Gauge(prefix + "_bytes", absl::StrCat("The approximate size of each ", kind, "."),
               static_cast<double>(*bytes), labels);
  }
  sink.Gauge(prefix + "_reads_per_second", absl::StrCat("Recent reads of each ", kind, "."),
             load.reads(), labels);
  sink.Gauge(prefix + "_writes_per_second", absl::StrCat("Recent writes of each ", kind, "."),
             load.writes(), labels);
}

// A history needs the new images, and an on-demand backup pins its table.
bool IsArchivedForExport(const v1::Table& table) {
  const v1::StreamView view = table.schema().archive().view();
  return !table.backing_up() &&
         (view == v1::STREAM_VIEW_OLD_IMAGE || view == v1::STREAM_VIEW_KEYS_ONLY);
}

void NameStream(const Metadata& metadata, v1::StreamUse& use) {
  const auto& listed = metadata.streams().all();
  if (const auto found = listed.find(use.id()); found != listed.end()) {
    use.set_table(found->second.table_name());
    use.set_state(found->second.disabled_ms() == 0 ? "enabled" : "disabled");
    if (found->second.discarded()) use.set_state("discarded");
    return;
  }
  use.set_state("ended");
  for (const auto& [id, record] : metadata.tables()) {
    const v1::TableSchema& schema = record.table().schema();
    if (schema.archive().id() != use.id() && schema.replication().id() != use.id()) continue;
    use.set_table(record.table().name());
    if (schema.replication().id() == use.id()) {
      use.set_state("replication");
    } else if (schema.archive().view() != v1::STREAM_VIEW_NONE) {
      use.set_state(IsArchivedForExport(record.table()) ? "export" : "backup");
    }
  }
}

void AddStreams(const Metadata& metadata, const Observations& seen, v1::StatusResponse& status) {
  std::map<uint64_t, uint64_t> bytes;  // by stream
  for (const v1::NodeUsage& node : status.node_usage()) {
    for (const v1::StreamUse& stream : seen.at(node.node()).streams)
      bytes[stream.id()] += stream.bytes();
  }
  for (const auto& [id, sum] : bytes) {
    v1::StreamUse& use = *status.add_streams();
    use.set_id(id);
    use.set_bytes(sum);
    NameStream(metadata, use);
    const auto is_crowded = [&seen, stream = id](const v1::NodeUsage& node) {
      const NodeSeen& host = seen.at(node.node());
      return host.disk_full && std::ranges::count(host.streams, stream, &v1::StreamUse::id) > 0;
    };
    if (use.state() != "export" || std::ranges::none_of(status.node_usage(), is_crowded)) continue;
    status.add_alarms(absl::StrCat("An export of table ", use.table(),
                                   " keeps old items on a full disk. `ringctl job list` shows its "
                                   "snapshot, and `ringctl job cancel JOB` ends that."));
  }
}

}  // namespace

void AddUsage(const Metadata& metadata, const Observations& seen, const TableStatistics& statistics,
              v1::StatusResponse& status) {
  std::map<uint64_t, v1::TableUsage> tables;
  std::map<uint64_t, v1::Load> loads;  // by partition
  for (const auto& [id, record] : metadata.nodes()) {
    const auto host = seen.find(id);
    if (host == seen.end() || !record.node().alive() || host->second.hung_up) continue;
    v1::NodeUsage& node = *status.add_node_usage();
    node.set_node(id);
    node.set_free_bytes(host->second.free_bytes);
    *node.mutable_space() = host->second.space;
    node.set_sync_us(host->second.sync_us);
    for (const auto& [partition, report] : host->second.replicas) {
      if (!metadata.partitions().contains(partition)) continue;
      node.set_bytes(node.bytes() + report.bytes());
      node.set_replicas(node.replicas() + 1);
      node.set_leaders(node.leaders() + (report.leads() ? 1 : 0));
      AddLoad(report.load(), &loads[partition]);
    }
    for (const v1::TableDemand& demand : host->second.demands) {
      v1::TableUsage& table = tables[demand.id()];
      AddLoad(demand.served(), node.mutable_load());
      AddLoad(demand.served(), table.mutable_load());
      table.set_throttled(table.throttled() + demand.throttled());
    }
  }
  AddStreams(metadata, seen, status);
  for (v1::PartitionHealth& partition : *status.mutable_partitions()) {
    *partition.mutable_load() = loads[partition.partition()];
    uint64_t node = 0;
    const v1::ReplicaReport* leader =
        Balancer::LeaderReport(metadata, seen, partition.partition(), &node);
    if (leader == nullptr) continue;
    partition.set_bytes(leader->bytes());
    if (leader->has_seal()) partition.set_moving("splitting");
    if (leader->bytes() < kPartitionAlarmBytes) continue;
    status.add_alarms(absl::StrCat("Partition ", partition.partition(), " holds ",
                                   leader->bytes() >> 30,
                                   " GiB and cannot be repaired above 128 GiB. Split it, or spread "
                                   "its largest partition key over several keys."));
  }
  for (const auto& [id, record] : metadata.tables()) {
    v1::TableUsage& table = *status.add_tables() = tables[id];
    const v1::Statistics size =
        statistics.Describe(record.table(), metadata.partitions().size()).front();
    table.set_id(id);
    table.set_name(record.table().name());
    table.set_items(size.items());
    table.set_bytes(size.bytes());
    table.set_counted_ms(size.counted_ms());
  }
}

v1::Load LoadOfAllNodes(const Metadata& metadata, const Observations& seen) {
  v1::Load load;
  for (const auto& [id, record] : metadata.nodes()) {
    const auto host = seen.find(id);
    if (host == seen.end() || !record.node().alive() || host->second.hung_up) continue;
    for (const v1::TableDemand& demand : host->second.demands) AddLoad(demand.served(), &load);
  }
  return load;
}

void CollectUsage(const v1::StatusResponse& status, MetricSink& sink) {
  for (const v1::PartitionHealth& partition : status.partitions()) {
    CollectSizeAndLoad("partition", {{"partition", absl::StrCat(partition.partition())}},
                       partition.bytes(), partition.load(), sink);
  }
  for (const v1::NodeUsage& node : status.node_usage()) {
    CollectSizeAndLoad("node", {{"node", absl::StrCat(node.node())}}, node.bytes(), node.load(),
                       sink);
    sink.Gauge("ringleader_cluster_node_replicas_behind",
               "Voters on each node that have not caught up with their leaders.",
               node.replicas_behind(), {{"node", absl::StrCat(node.node())}});
  }
  for (const v1::TableUsage& table : status.tables()) {
    const MetricLabels labels = {{"table", table.name()}};
    const bool is_counted = table.counted_ms() != 0;
    CollectSizeAndLoad("table", labels, is_counted ? std::optional(table.bytes()) : std::nullopt,
                       table.load(), sink);
    if (is_counted) {
      sink.Gauge("ringleader_cluster_table_items", "The approximate number of items in each table.",
                 static_cast<double>(table.items()), labels);
    }
    sink.Gauge("ringleader_cluster_table_throttled_per_second",
               "Recent requests for each table that were refused for overload or capacity.",
               table.throttled(), labels);
  }
}

}  // namespace ringleader::coordinator
