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
  seen.forgets_receipts = report.forgets_receipts();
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

v1::Encryption EncryptionOfNodes(const Metadata& metadata, const Observations& seen) {
  bool some = false;
  bool all = true;
  for (const auto& [id, record] : metadata.nodes()) {
    if (record.node().state() == v1::NODE_STATE_REMOVED) continue;
    const bool encrypts = seen.contains(id) && seen.at(id).encrypted;
    some = some || encrypts;
    all = all && encrypts;
  }
  if (!some) return v1::ENCRYPTION_NONE;
  return all ? v1::ENCRYPTION_ALL : v1::ENCRYPTION_SOME;
}

}  // namespace ringleader::coordinator
