#include "coordinator/placement/old_splits.h"

#include <algorithm>
#include <set>

#include "common/probes/rare_branches.h"
#include "coordinator/placement/balancer.h"

namespace ringleader::coordinator {
namespace {

constexpr size_t kOldSplitsAtOnceMax = 64;

// Returns the lowest id of a stream, an archive or a replication log that may have readers.
uint64_t OldestStream(const Metadata& metadata, int64_t time_ms) {
  const std::vector<v1::Stream> listed = metadata.streams().List("", time_ms);
  uint64_t oldest = listed.empty() ? UINT64_MAX : listed.front().id();
  for (const auto& [id, record] : metadata.tables()) {
    const v1::TableSchema& schema = record.table().schema();
    if (schema.archive().view() != v1::STREAM_VIEW_NONE)
      oldest = std::min(oldest, schema.archive().id());
    if (schema.replication().id() != 0) oldest = std::min(oldest, schema.replication().id());
  }
  return oldest;
}

}  // namespace

std::vector<uint64_t> FindOldSplits(const Metadata& metadata, const Observations& seen,
                                    int64_t before_ms) {
  if (metadata.splits().empty()) return {};
  std::set<uint64_t> needed;
  for (const auto& [id, record] : metadata.nodes()) {
    if (record.node().state() == v1::NODE_STATE_REMOVED ||
        Balancer::IsSuperseded(metadata, record.node(), /*by_alive=*/true))
      continue;
    const auto host = seen.find(id);
    if (host == seen.end() || !host->second.complete || !record.node().alive()) return {};
    for (const auto& [partition, report] : host->second.replicas) needed.insert(partition);
  }
  const auto is_starting = [&](uint64_t child) {
    const auto found = metadata.partitions().find(child);
    return found != metadata.partitions().end() && found->second.partition().leader_term() == 0;
  };
  const uint64_t oldest_stream = OldestStream(metadata, before_ms);
  std::vector<uint64_t> parents;
  for (const auto& [parent, split] : metadata.splits()) {
    needed.insert({split.lower(), split.upper()});
    if (needed.contains(parent) || split.time_ms() >= before_ms ||
        split.last_table() >= oldest_stream || is_starting(split.lower()) ||
        is_starting(split.upper()))
      continue;
    RARE_BRANCH("split: its record ends");
    parents.push_back(parent);
    if (parents.size() == kOldSplitsAtOnceMax) break;
  }
  return parents;
}

}  // namespace ringleader::coordinator
