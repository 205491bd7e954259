// Metadata as other forms of itself: what watchers are told, and what is stored.
#include <algorithm>

#include "common/base/status.h"
#include "coordinator/metadata/metadata.h"

namespace ringleader::coordinator {

const v1::NodeRecord* Metadata::FindNode(uint64_t node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? nullptr : &found->second;
}

v1::MapUpdate Metadata::MapSince(uint64_t have_version) const {
  v1::MapUpdate update;
  update.set_formation(plan_.formation());
  update.set_version(version_);
  update.set_cluster_version(cluster_version_);
  const bool complete = have_version == 0 || have_version > version_ ||
                        have_version < removed_before_ || !catalog_.KnowsChangesSince(have_version);
  const uint64_t since = complete ? 0 : have_version;
  update.set_complete(complete);
  for (const auto& [id, record] : nodes_) {
    if (record.changed() > since) *update.add_nodes() = record.node();
  }
  for (const auto& [id, record] : partitions_) {
    if (record.changed() <= since) continue;
    v1::Partition& partition = *update.add_partitions() = record.partition();
    // Only the metadata needs the ages, which would make the map grow with time.
    for (v1::ShardStart& start : *partition.mutable_shards()) start.clear_age_s();
  }
  catalog_.AddChangesSince(since, update);
  for (const auto& each : splits_) {
    if (complete || each.second.map_version() > have_version) *update.add_splits() = each.second;
  }
  return update;
}

v1::MetadataImage Metadata::Image() const {
  v1::MetadataImage image;
  *image.mutable_plan() = plan_;
  image.set_version(version_);
  image.set_last_node(last_node_);
  image.set_last_replica(last_replica_);
  image.set_last_coordinator_replica(last_coordinator_replica_);
  // What was written before there were cluster versions keeps its bytes.
  if (cluster_version_ > kClusterVersionFirst) image.set_cluster_version(cluster_version_);
  for (const auto& [id, record] : coordinators_) *image.add_coordinators() = record;
  for (const auto& [id, record] : nodes_) *image.add_nodes() = record;
  for (const auto& [id, record] : partitions_) *image.add_partitions() = record;
  for (const auto& [parent, split] : splits_) *image.add_splits() = split;
  image.set_last_partition(last_partition_);
  image.set_removed_before(removed_before_);
  if (shard_clock_.ByteSizeLong() != 0) *image.mutable_shard_clock() = shard_clock_;
  catalog_.AddToImage(image);
  jobs_.AddToImage(image);
  if (access_.version() > 0) *image.mutable_access() = access_.Image();
  if (lost_coordinators_.through() != 0) *image.mutable_lost_coordinators() = lost_coordinators_;
  image.mutable_skipped_replicas()->Add(skipped_replicas_.begin(), skipped_replicas_.end());
  image.set_replicas(replicas_);
  image.set_roster_version(roster_version_);
  image.set_revision(revision_);
  image.mutable_leaderships()->Add(leaderships_.begin(), leaderships_.end());
  image.set_fence_offset(fence_offset_);
  image.set_staged_restore(staged_restore_);
  return image;
}

absl::StatusOr<Metadata> Metadata::FromImage(const v1::MetadataImage& image) {
  Metadata metadata;
  metadata.plan_ = image.plan();
  metadata.version_ = image.version();
  metadata.last_node_ = image.last_node();
  metadata.last_replica_ = image.last_replica();
  metadata.last_coordinator_replica_ = image.last_coordinator_replica();
  metadata.cluster_version_ = std::max(image.cluster_version(), kClusterVersionFirst);
  for (const auto& record : image.coordinators()) metadata.coordinators_[record.id()] = record;
  for (const auto& record : image.nodes()) metadata.nodes_[record.node().id()] = record;
  for (const auto& record : image.partitions()) {
    metadata.partitions_[record.partition().id()] = record;
  }
  for (const auto& split : image.splits()) metadata.splits_[split.parent()] = split;
  metadata.last_partition_ = image.last_partition();
  metadata.removed_before_ = image.removed_before();
  metadata.shard_clock_ = image.shard_clock();
  metadata.access_ = AccessTable(image.access());
  metadata.jobs_ = JobTable(image);
  metadata.lost_coordinators_ = image.lost_coordinators();
  metadata.skipped_replicas_.assign(image.skipped_replicas().begin(),
                                    image.skipped_replicas().end());
  metadata.replicas_ = image.replicas();
  metadata.roster_version_ = image.roster_version();
  metadata.revision_ = image.revision();
  metadata.leaderships_.assign(image.leaderships().begin(), image.leaderships().end());
  metadata.fence_offset_ = image.fence_offset();
  metadata.staged_restore_ = image.staged_restore();
  ASSIGN_OR_RETURN(metadata.catalog_, TableCatalog::FromImage(image));
  if (metadata.nodes_.size() != static_cast<size_t>(image.nodes_size()) ||
      metadata.partitions_.size() != static_cast<size_t>(image.partitions_size())) {
    return absl::DataLossError("the stored metadata names something twice");
  }
  return metadata;
}

}  // namespace ringleader::coordinator
