#include "node/partition/stream_watches.h"

#include <algorithm>
#include <utility>

#include "model/codec/key_codec.h"
#include "node/partition/state/stream_reads.h"
#include "ringleader/node/v1/stream_watch.pb.h"

namespace ringleader {
namespace {

constexpr size_t kStreamWatchesMax = 512;

// A locked item may belong to a committed transaction, so its stream is not known to be quiet.
bool IsClosedOrLocked(const StreamWatch::Position& position, const PartitionState& state) {
  return IsStreamClosed(position.table, position.stream, state) ||
         state.transactions().HasWriteLock(model::TableRange(position.table, model::TokenRange()));
}

}  // namespace

StreamWatches::~StreamWatches() {
  for (const StreamWatch& watch : watches_)
    watch.call->Finish(absl::UnavailableError("leadership of the partition ended"));
}

void StreamWatches::Add(StreamWatch watch) {
  if (Answer(watch, /*is_last=*/false)) return;
  if (watches_.size() >= kStreamWatchesMax)
    return watch.call->Finish(absl::UnavailableError("too many calls wait for stream records"));
  watch.began = context_.Now();
  watches_.push_back(std::move(watch));
}

void StreamWatches::Applied() {
  std::erase_if(watches_,
                [this](const StreamWatch& watch) { return Answer(watch, /*is_last=*/false); });
}

void StreamWatches::Maintain() {
  std::erase_if(watches_, [this](const StreamWatch& watch) {
    return HolderElapsed(watch.began, context_.Now()) >= watch.wait &&
           Answer(watch, /*is_last=*/true);
  });
}

bool StreamWatches::Answer(const StreamWatch& watch, bool is_last) const {
  const PartitionState& state = context_.state;
  const auto has_records = [&state](const StreamWatch::Position& position) {
    const auto last = state.streams().find(position.stream);
    return last != state.streams().end() && last->second >= position.next;
  };
  if (!is_last && std::none_of(watch.positions.begin(), watch.positions.end(), has_records))
    return false;
  node::v1::AwaitRecordsResponse response;
  for (uint32_t index = 0; index < watch.positions.size(); ++index) {
    const StreamWatch::Position& position = watch.positions[index];
    if (has_records(position) || IsClosedOrLocked(position, state)) response.add_readable(index);
  }
  watch.call->Send(response.SerializeAsString());
  watch.call->Finish(absl::OkStatus());
  return true;
}

}  // namespace ringleader
