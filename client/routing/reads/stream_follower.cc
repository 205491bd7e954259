#include "client/routing/reads/stream_follower.h"

#include "client/routing/reads/shards.h"

namespace ringleader::client {

data::v1::Request StreamFollower::Read(const ShardPosition& position, uint32_t limit) const {
  constexpr uint32_t kBackgroundTimeoutMs = 3000;
  data::v1::Request request;
  request.set_unmetered(is_background);
  if (is_background) request.set_timeout_ms(kBackgroundTimeoutMs);
  data::v1::ReadChanges& read = *request.mutable_read_changes();
  read.set_table(table);
  read.set_stream(stream);
  read.set_shard(position.id);
  read.set_first_token(position.first_token);
  read.set_sequence(position.next);
  read.set_limit(limit);
  if (position.next != 0 || !begins_at_oldest) read.set_start(data::v1::ReadChanges::START_AT);
  return request;
}

data::v1::Request StreamFollower::ReadEnd(const ShardPosition& position) const {
  data::v1::Request request = Read(position);
  request.mutable_read_changes()->set_start(data::v1::ReadChanges::START_LATEST);
  return request;
}

ShardStep StepAfter(const ShardPosition& position, const data::v1::Response& response,
                    const coordinator::v1::Split* split) {
  if (response.error() == data::v1::ERROR_TRIMMED) return {ShardStep::kTrimmed, {position}};
  if (response.error() != data::v1::ERROR_NONE) return {ShardStep::kFailed, {position}};
  const data::v1::Changes& changes = response.changes();
  const ShardPosition after{position.id, position.first_token, changes.next()};
  if (!changes.closed())
    return {changes.next() < changes.end() ? ShardStep::kHasMore : ShardStep::kAtEnd, {after}};
  if (!changes.split()) return {ShardStep::kClosed, {after}};
  if (split == nullptr) return {ShardStep::kSplitting, {after}};
  // An explicit position makes a child report records that were trimmed meanwhile.
  const uint64_t first = position.next == 0 ? 0 : FirstSequenceAfter(*split);
  return {ShardStep::kSplit,
          {{split->lower(), split->first_token(), first}, {split->upper(), split->token(), first}}};
}

}  // namespace ringleader::client
