#include "jobs/runner/recoveries.h"

#include "common/process/recovery_margin.h"
#include "ringleader/backup/v1/epochs.pb.h"

namespace ringleader::jobs {

std::string EncodeEpochs(const ClusterView& view) {
  backup::v1::PartitionEpochs stored;
  for (const v1::Partition& partition : view.partitions) {
    backup::v1::PartitionEpochs::Partition& entry = *stored.add_partitions();
    entry.set_id(partition.id());
    entry.set_epoch(partition.epoch());
  }
  return stored.SerializeAsString();
}

absl::StatusOr<Epochs> DecodeEpochs(const std::string& bytes) {
  backup::v1::PartitionEpochs stored;
  if (!stored.ParseFromString(bytes)) return absl::DataLossError("malformed epochs");
  Epochs epochs;
  for (const auto& entry : stored.partitions()) epochs[entry.id()] = entry.epoch();
  return epochs;
}

std::set<uint64_t> RecoveredShards(const Epochs& known, const ClusterView& view) {
  std::map<uint64_t, uint64_t> parents;
  for (const v1::Split& split : view.splits)
    parents[split.lower()] = parents[split.upper()] = split.parent();
  std::set<uint64_t> recovered;
  const auto compare = [&](uint64_t partition, uint64_t epoch) {
    const auto before = known.find(partition);
    if (before == known.end() || epoch < before->second + coordinator::kRecoveryMargin) return;
    for (uint64_t shard = partition; shard != 0; shard = parents[shard]) recovered.insert(shard);
  };
  for (const v1::Partition& partition : view.partitions) compare(partition.id(), partition.epoch());
  for (const v1::Split& split : view.splits) compare(split.parent(), split.epoch());
  return recovered;
}

}  // namespace ringleader::jobs
