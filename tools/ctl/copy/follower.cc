#include "ctl/copy/follower.h"

#include <algorithm>
#include <atomic>
#include <set>

#include "absl/strings/numbers.h"
#include "common/base/status.h"

namespace ringleader::ctl {
namespace {

// A stream retains its records for 24 hours. The rest is a margin for clocks.
constexpr double kStreamBacklogSecondsMax = 23 * 3600;
constexpr double kListAllEverySeconds = 30;
constexpr double kListPauseSecondsMin = 0.25;
constexpr double kListPauseSecondsMax = 4;
constexpr size_t kShardsPerListing = 100;
constexpr int kFullPagesPerRoundMax = 8;
constexpr int kPagesPerRoundMax = 2 * kConfirmingEmptyPages;

// DynamoDB's ids have the form shardId-MILLISECONDS-HASH. Returns 0 for any other.
double CreationOfShard(const std::string& id) {
  double time_ms = 0;
  return absl::SimpleAtod(absl::ClippedSubstr(id, 8, 20), &time_ms) && time_ms > 1e12
             ? time_ms / 1000
             : 0;
}

}  // namespace

absl::Status CheckStreamBacklog(const CopySource& source, int64_t complete_at) {
  if (source.Now() - static_cast<double>(complete_at) <= kStreamBacklogSecondsMax)
    return absl::OkStatus();
  return MakeError(ErrorKind::kTrimmed,
                   "the copy is more than 23 hours behind, so the source's stream may have dropped "
                   "changes; delete the target table and copy it again");
}

absl::Status StreamFollower::List(const std::string& after) {
  ASSIGN_OR_RETURN(const ShardList list, ListShards(source_, stream_arn_, after));
  is_disabled_ = list.is_disabled;
  listed_at_ = list.asked_at;
  if (after.empty()) all_listed_at_ = listed_at_;
  std::set<std::string> parents;
  for (auto& [id, shard] : shards_) {
    parents.insert(shard.parent);
    shard.children = 0;
    if (id > after) shard.is_listed = list.shards.contains(id);
  }
  for (const auto& [id, entry] : list.shards) {
    if (!shards_.contains(id)) {
      shards_.emplace(id, Shard{{source_, stream_arn_, id, progress_.shard(id)}, entry.parent});
      list_pause_s_ = kListPauseSecondsMin;
      // A shard that is listed later than its child has older records than the target.
      if (parents.contains(id)) changes_.NoteRead();
    }
    Shard& shard = shards_.at(id);
    shard.is_closed |= entry.is_closed;
    if (!shard.is_closed && !shard.is_done()) shard.open_at = listed_at_;
  }
  for (const auto& [id, shard] : shards_) {
    const auto parent = shards_.find(shard.parent);
    if (parent == shards_.end()) continue;
    ++parent->second.children;
    if (parent->second.first_child_at == 0) parent->second.first_child_at = listed_at_;
  }
  return absl::OkStatus();
}

// A shard that has expired unseen needs no children, because they are listed by themselves.
bool StreamFollower::AwaitsChildren(const Shard& shard) const {
  if (!shard.is_done() || shard.children >= 2 || (!shard.is_listed && shard.open_at == 0))
    return false;
  return shard.children == 0 || listed_at_ < shard.first_child_at + settle_s_;
}

// Children have higher ids than their parents, so a long list is read only from the first gap.
absl::Status StreamFollower::ListIfDue(bool confirms) {
  const double now = source_.Now();
  if (confirms || now - all_listed_at_ >= kListAllEverySeconds) return List("");
  const auto gap = std::ranges::find_if(shards_, [this](const auto& each) {
    return AwaitsChildren(each.second) ||
           (each.second.missing_since != 0 && !each.second.is_done());
  });
  if ((gap == shards_.end() && !shards_.empty()) || now - listed_at_ < list_pause_s_)
    return absl::OkStatus();
  list_pause_s_ = std::clamp(2 * list_pause_s_, kListPauseSecondsMin, kListPauseSecondsMax);
  return List(shards_.size() > kShardsPerListing && gap->second.is_done() ? gap->first : "");
}

absl::Status StreamFollower::SkipToLatest() {
  RETURN_IF_ERROR(List(""));
  std::vector<ShardReader*> open;
  for (auto& [id, shard] : shards_) {
    shard.is_closed ? shard.reader.Finish() : open.push_back(&shard.reader);
    progress_.SetShard(id, shard.reader.position());
  }
  return workers_.Run(open.size(), [&open](size_t number) {
    const absl::Status skipped = open[number]->SkipToLatest();
    return IsRefusal(skipped, "ResourceNotFoundException") ? absl::OkStatus() : skipped;
  });
}

std::vector<StreamFollower::Shards::value_type*> StreamFollower::Readable() {
  std::vector<Shards::value_type*> readable;
  for (auto& each : shards_) {
    if (each.second.is_done()) continue;
    double began_after = 0;
    auto ancestor = shards_.find(each.second.parent);
    for (size_t steps = 0;
         ancestor != shards_.end() && ancestor->second.is_done() && steps < shards_.size();
         ++steps) {
      began_after = std::max(began_after, ancestor->second.open_at);
      ancestor = shards_.find(ancestor->second.parent);
    }
    if (ancestor != shards_.end()) continue;
    each.second.reader.BeganAfter(began_after);
    readable.push_back(&each);
  }
  return readable;
}

bool StreamFollower::MayHaveMore(const Shard& shard, bool confirms) const {
  if (shard.is_closed || shard.children > 0 || shard.missing_since != 0) return true;
  if (!shard.reader.is_anchored()) return shard.reader.MayHaveMore(searched_pages_);
  return shard.reader.MayHaveMore(confirms ? kConfirmingEmptyPages : 1);
}

// An expired shard has only records from before the backlog. A young one may just not be known yet
// to every server of the source.
absl::Status StreamFollower::TakeMissing(const std::string& id, Shard& shard,
                                         const absl::Status& error) {
  const double now = source_.Now();
  const double created_at = CreationOfShard(id);
  const bool has_expired =
      created_at != 0 ? now - created_at > kStreamBacklogSecondsMax : !shard.is_listed;
  if (shard.is_closed && shard.open_at == 0 && has_expired) shard.reader.Finish();
  if (shard.missing_since == 0) shard.missing_since = now;
  return std::chrono::duration<double>(now - shard.missing_since) > kOutageMax ? error
                                                                               : absl::OkStatus();
}

absl::StatusOr<uint64_t> StreamFollower::Read(const std::string& id, Shard& shard, bool confirms) {
  uint64_t records = 0;
  bool goes_on = confirms || shard.reader.IsDue() || MayHaveMore(shard, confirms);
  for (int pages = 0, full = 0;
       goes_on && pages < kPagesPerRoundMax && full < kFullPagesPerRoundMax; ++pages) {
    const absl::StatusOr<uint64_t> count = shard.reader.ReadPage(changes_);
    if (IsRefusal(count.status(), "ResourceNotFoundException")) {
      RETURN_IF_ERROR(TakeMissing(id, shard, count.status()));
    } else {
      RETURN_IF_ERROR(count.status());
      shard.missing_since = 0;
      records += *count;
      full += *count > 0 ? 1 : 0;
    }
    progress_.SetShard(id, shard.reader.position());
    goes_on = count.ok() && !shard.is_done() && MayHaveMore(shard, confirms);
  }
  return records;
}

absl::StatusOr<StreamFollower::Round> StreamFollower::Advance(bool confirms) {
  RETURN_IF_ERROR(ListIfDue(confirms));
  const std::vector<Shards::value_type*> readable = Readable();
  if (readable.empty() && is_disabled_) {
    return MakeError(ErrorKind::kNotFound,
                     "the source's stream has been disabled and is read to "
                     "its end; later changes cannot be copied");
  }
  std::atomic<uint64_t> records = 0;
  RETURN_IF_ERROR(workers_.Run(readable.size(), [&](size_t number) {
    const auto count = Read(readable[number]->first, readable[number]->second, confirms);
    records += count.value_or(0);
    return count.status();
  }));
  RETURN_IF_ERROR(CheckStreamBacklog(source_, progress_.complete_at()));
  for (const auto* each : readable) {
    const int64_t gap = each->second.reader.longest_gap();
    if (failed_pages_ == 0 || gap < failed_pages_) continue;
    searched_pages_ = 2 * gap;
    failed_pages_ = 0;
    --fruitless_searches_;
  }
  Round round{.records = records,
              .anchored_through = readable.empty() || is_disabled_ ? 0 : source_.Now()};
  double complete_at = round.anchored_through;
  for (const auto* each : Readable()) {
    const ShardReader& reader = each->second.reader;
    const bool has_more = MayHaveMore(each->second, confirms);
    round.has_more |= has_more;
    // The empty pages of a closed shard say nothing about the time of its children.
    const bool has_ended = each->second.is_closed && reader.is_anchored();
    const double through =
        has_ended ? std::min(reader.read_through(), each->second.open_at) : reader.read_through();
    complete_at = std::min(complete_at, through);
    if (reader.is_anchored() || has_more) {
      round.anchored_through = std::min(round.anchored_through, through);
    } else {
      ++round.unanchored;
    }
  }
  for (const auto& [id, shard] : shards_) {
    if (!AwaitsChildren(shard)) continue;
    // A shard that was finished before this run holds the copy where it is.
    round.anchored_through = std::min(round.anchored_through, shard.open_at);
  }
  progress_.RaiseCompleteAt(static_cast<int64_t>(std::min(complete_at, round.anchored_through)));
  RETURN_IF_ERROR(progress_.Save(std::chrono::seconds(1)));
  return round;
}

}  // namespace ringleader::ctl
