#include "jobs/backup/archive_reader.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"

namespace ringleader::backup {
namespace {

constexpr Duration kBarrierPauseStep = std::chrono::milliseconds(4);
// The pauses grow, and add up to about three seconds.
constexpr int kBarrierRoundsMax = 40;

}  // namespace

absl::Status FinalIfGone(const absl::Status& status) {
  const bool is_gone =
      KindOf(status) == ErrorKind::kTableNotFound || KindOf(status) == ErrorKind::kTrimmed;
  return is_gone ? absl::DataLossError(
                       absl::StrCat("the table or its changes are gone: ", status.message()))
                 : status;
}

// The slowest clock is taken, so that one that is ahead never moves the other partitions.
int64_t MomentOf(const ShardEnds& ends) {
  int64_t newest_us = 0;
  int64_t clock_us = INT64_MAX;
  for (const data::v1::Response& end : ends) {
    newest_us = std::max(newest_us, end.time_us());
    clock_us = std::min(clock_us, end.changes().clock_us());
  }
  if (ends.empty()) return 0;
  return MUTANT("moment-by-clock") ? clock_us : std::max(newest_us, clock_us);
}

absl::StatusOr<data::v1::Changes> ArchiveReader::ReadPage(const v1::Manifest::Shard& shard) {
  absl::StatusOr<data::v1::Response> page =
      router_.Execute(follower_.Read(client::ShardPosition::Of(shard)));
  if (!page.ok()) return FinalIfGone(page.status());
  return std::move(*page->mutable_changes());
}

absl::Status ArchiveReader::AddChildren(const ShardEnds& ends, Shards& shards) {
  ASSIGN_OR_RETURN(const ClusterView view, catalog_.View({.partitions = true}));
  for (int i = 0; i < std::ssize(ends); ++i) {
    // A position at the beginning gives children that are read from their beginning.
    const client::ShardPosition parent{shards[i].id()};
    const auto split = std::ranges::find(view.splits, parent.id, &coordinator::v1::Split::parent);
    const client::ShardStep step =
        client::StepAfter(parent, ends[i], split == view.splits.end() ? nullptr : &*split);
    if (step.state == client::ShardStep::kSplitting)
      return absl::UnavailableError(absl::StrCat("partition ", parent.id, " is splitting"));
    for (const client::ShardPosition& next : step.next) {
      if (std::ranges::count(shards, next.id, &v1::Manifest::Shard::id) == 0)
        next.StoreIn(*shards.Add());
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<ShardEnds> ArchiveReader::ReadEnds(Shards& shards, int64_t raise_us) {
  ShardEnds ends;
  while (static_cast<int>(ends.size()) < shards.size()) {
    std::vector<data::v1::Request> requests;
    for (int i = static_cast<int>(ends.size()); i < shards.size(); ++i) {
      requests.push_back(follower_.ReadEnd(client::ShardPosition::Of(shards[i])));
      data::v1::ReadChanges& read = *requests.back().mutable_read_changes();
      read.set_advance_time(raise_us != 0);
      read.set_raise_time_us(raise_us);
    }
    ASSIGN_OR_RETURN(ShardEnds more, router_.ExecuteAll(std::move(requests)));
    bool has_parents = false;
    for (data::v1::Response& end : more) {
      const uint64_t shard = shards[static_cast<int>(ends.size())].id();
      if (end.error() != data::v1::ERROR_NONE)
        return absl::UnavailableError(absl::StrCat("partition ", shard, ": ", end.message()));
      has_parents |= end.changes().split();
      ends.push_back(std::move(end));
    }
    if (has_parents) RETURN_IF_ERROR(AddChildren(ends, shards));
  }
  return ends;
}

absl::StatusOr<ShardEnds> ArchiveReader::ReadEndsAfter(Shards& shards, int64_t time_us,
                                                       Barrier barrier) {
  const auto is_behind = [&](const data::v1::Response& end) {
    return !end.changes().closed() &&
           (barrier == Barrier::kEntries ? end.time_us() : end.changes().complete_through_us()) <
               time_us;
  };
  for (int round = 1;; ++round) {
    ASSIGN_OR_RETURN(ShardEnds ends, ReadEnds(shards, time_us));
    const auto behind = std::ranges::find_if(ends, is_behind);
    if (behind == ends.end()) return ends;
    if (round == kBarrierRoundsMax) {
      return absl::UnavailableError(
          absl::StrCat("partition ", shards[static_cast<int>(behind - ends.begin())].id(),
                       " logs no new entry, or holds the lock of an unfinished transaction"));
    }
    RETURN_IF_ERROR(waits_.Pause(round * kBarrierPauseStep));
  }
}

}  // namespace ringleader::backup
