#include "jobs/triggers/positions.h"

#include <algorithm>
#include <map>

#include "client/routing/reads/shards.h"

namespace ringleader::triggers {
namespace {

using Position = v1::TriggerProgress::Shard;

constexpr int64_t kStreamRetentionMicros = int64_t{24} * 3600 * 1'000'000;
// No record has a lower sequence.
constexpr uint64_t kBeforeAllRecords = 1;

std::vector<Position> PositionsWhere(const client::ClusterMap& map, const v1::Stream& stream,
                                     const std::function<bool(const client::Shard&)>& matches) {
  std::vector<Position> positions;
  for (const auto& [id, shard] : client::ShardsOfStream(map, stream.id())) {
    if (!matches(shard)) continue;
    Position& position = positions.emplace_back();
    position.set_id(id);
    position.set_first_token(shard.first_token);
  }
  return positions;
}

// Reads at most one record at each position.
async::Task<std::vector<data::v1::Response>> Probe(jobs::Runtime& runtime, const v1::Stream& stream,
                                                   const std::vector<Position>& positions,
                                                   bool is_latest) {
  std::vector<data::v1::Request> reads;
  for (const Position& position : positions) {
    const auto at = client::ShardPosition::Of(position);
    reads.push_back(is_latest ? FollowerOf(stream).ReadEnd(at) : FollowerOf(stream).Read(at, 1));
  }
  return runtime.ExecuteAll(std::move(reads));
}

async::Task<absl::StatusOr<bool>> HasExpiredBacklog(jobs::Runtime& runtime,
                                                    const v1::StoredTrigger& trigger) {
  const std::vector<Position> current(trigger.progress().shards().begin(),
                                      trigger.progress().shards().end());
  const std::vector<data::v1::Response> pages =
      co_await Probe(runtime, trigger.stream(), current, /*is_latest=*/false);
  if (std::ranges::count(pages, data::v1::ERROR_TRIMMED, &data::v1::Response::error) > 0)
    co_return true;
  CO_RETURN_IF_ERROR(jobs::FirstError(pages));
  co_return false;
}

// Gives each position a sequence. "The oldest record" would move on silently as records expire.
async::Task<absl::Status> Pin(jobs::Runtime& runtime, std::vector<Position> open, bool is_latest,
                              v1::StoredTrigger& trigger) {
  while (!open.empty()) {
    const std::vector<data::v1::Response> pages =
        co_await Probe(runtime, trigger.stream(), open, is_latest);
    CO_RETURN_IF_ERROR(jobs::FirstError(pages));
    std::set<uint64_t> emptied;
    for (size_t i = 0; i < open.size(); ++i) {
      const data::v1::Changes& changes = pages[i].changes();
      if (changes.records().empty() && changes.split()) {
        emptied.insert(open[i].id());
        continue;
      }
      open[i].set_next(changes.records().empty() ? changes.next() : changes.records(0).sequence());
      *trigger.mutable_progress()->add_shards() = open[i];
    }
    open = PositionsWhere(runtime.Map(), trigger.stream(), [&emptied](const client::Shard& shard) {
      return emptied.contains(shard.parent);
    });
    if (open.size() != 2 * emptied.size())
      co_return absl::UnavailableError("the cluster map does not show all shards yet");
  }
  co_return absl::OkStatus();
}

}  // namespace

absl::Status Regroup(const client::ClusterMap& map, v1::StoredTrigger& trigger) {
  const auto shards = client::ShardsOfStream(map, trigger.stream().id());
  std::map<uint64_t, v1::TriggerProgress::Shard> slowest;
  for (const v1::TriggerProgress::Shard& position : trigger.progress().shards()) {
    if (!shards.contains(position.id()))
      return absl::UnavailableError("the cluster map does not show all shards yet");
    v1::TriggerProgress::Shard& known = slowest.emplace(position.id(), position).first->second;
    if (position.next() < known.next()) known = position;
  }
  trigger.mutable_progress()->clear_shards();
  const uint32_t groups = std::max(trigger.definition().parallel_batches(), 1U);
  for (auto& [id, position] : slowest) {
    // A group that is still in an ancestor has to reach this shard again.
    uint64_t ancestor = shards.at(id).parent;
    while (ancestor != 0 && !slowest.contains(ancestor)) ancestor = shards.at(ancestor).parent;
    if (ancestor != 0) continue;
    for (uint32_t group = 0; group < groups; ++group) {
      position.set_key_group(group);
      *trigger.mutable_progress()->add_shards() = position;
    }
  }
  return absl::OkStatus();
}

void RewindShards(const std::set<uint64_t>& recovered, v1::TriggerProgress& progress) {
  if (progress.shards().empty()) return;
  for (v1::TriggerProgress::Shard& position : *progress.mutable_shards()) {
    if (recovered.contains(position.id())) position.clear_next();
  }
  progress.set_gaps(progress.gaps() + 1);
  progress.set_has_new_loss(true);
  progress.set_last_error(
      "a partition was recovered and may have lost records; its remaining records are sent again");
}

async::Task<absl::Status> MoveTo(jobs::Runtime& runtime, const v1::TriggerStart& start,
                                 int64_t now_us, v1::StoredTrigger& trigger) {
  if (start.time_us() > now_us)
    co_return absl::InvalidArgumentError("the starting time is in the future");
  const bool is_latest = !start.oldest() && start.time_us() == 0;
  bool wants_expired = start.time_us() != 0 && start.time_us() < now_us - kStreamRetentionMicros;
  if (!is_latest && !wants_expired) {
    CO_ASSIGN_OR_RETURN(wants_expired, co_await HasExpiredBacklog(runtime, trigger));
  }
  std::vector<Position> first =
      PositionsWhere(runtime.Map(), trigger.stream(), [is_latest](const client::Shard& shard) {
        return is_latest ? shard.split_ms == 0 : shard.parent == 0;
      });
  trigger.clear_is_unplaced();
  trigger.mutable_progress()->set_skip_before_us(start.time_us());
  trigger.mutable_progress()->clear_shards();
  if (wants_expired) {
    for (Position& position : first) {
      position.set_next(kBeforeAllRecords);
      *trigger.mutable_progress()->add_shards() = position;
    }
  } else {
    CO_RETURN_IF_ERROR(co_await Pin(runtime, std::move(first), is_latest, trigger));
  }
  co_return Regroup(runtime.Map(), trigger);
}

}  // namespace ringleader::triggers
