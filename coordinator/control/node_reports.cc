#include "coordinator/control/node_reports.h"

#include <algorithm>

namespace ringleader::coordinator {

bool IsNewChild(const Metadata& metadata, const v1::Partition& partition) {
  return partition.leader_term() == 0 && partition.id() > metadata.plan().partitions();
}

bool AdvancesSplit(const Metadata& metadata, const v1::ReplicaReport& report) {
  const auto found = metadata.partitions().find(report.partition());
  return found != metadata.partitions().end() &&
         (report.has_seal() || IsNewChild(metadata, found->second.partition()));
}

bool HasNewLeader(const Metadata& metadata, const v1::ReplicaReport& report) {
  const auto found = metadata.partitions().find(report.partition());
  return found != metadata.partitions().end() && report.leads() &&
         report.term() > found->second.partition().leader_term();
}

void TakeNodeFields(const v1::NodeReport& report, NodeSeen& seen) {
  seen.draining = report.draining();
  seen.disk_stalled = report.disk_stalled();
  seen.disk_full = report.disk_full();
  seen.encrypted = report.encrypted();
  seen.free_bytes = report.free_bytes();
  seen.free_bytes_min = report.free_bytes_min();
  seen.demands.assign(report.demands().begin(), report.demands().end());
  seen.progress = std::max(seen.progress, report.progress());
  seen.sync_us = report.sync_us();
  seen.process = report.process();
  seen.space = report.space();
  seen.streams.assign(report.streams().begin(), report.streams().end());
}

}  // namespace ringleader::coordinator
