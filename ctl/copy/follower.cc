#include "ctl/copy/follower.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

// A stream retains its records for 24 hours. The rest is a margin for clocks.
constexpr int64_t kStreamBacklogSecondsMax = 23 * 3600;
constexpr Duration kListShardsEvery = std::chrono::seconds(10);
constexpr int kPagesPerRoundMax = 8;
constexpr int kIteratorAttemptsMax = 5;

int64_t SecondsSince1970() { return SystemClock().WallMicros() / 1'000'000; }

}  // namespace

// Shards are never forgotten, because a gateway's list may lag behind another's.
absl::Status StreamFollower::ListShards() {
  listed_ = SystemClock().Now();
  std::string after;
  do {
    ASSIGN_OR_RETURN(
        const std::string response,
        source_.Call(
            "DescribeStream",
            JsonTextMember("StreamArn", stream_arn_) +
                (after.empty() ? "" : "," + JsonTextMember("ExclusiveStartShardId", after))));
    const absl::string_view stream = JsonAt(response, "StreamDescription");
    for (const absl::string_view shard : JsonListAt(stream, "Shards"))
      shards_.try_emplace(JsonTextAt(shard, "ShardId"), Shard{JsonTextAt(shard, "ParentShardId")});
    is_disabled_ = absl::StartsWith(JsonTextAt(stream, "StreamStatus"), "DISABL");
    after = JsonTextAt(stream, "LastEvaluatedShardId");
  } while (!after.empty());
  return absl::OkStatus();
}

bool StreamFollower::LacksChildren() const {
  std::set<std::string> parents;
  for (const auto& [id, shard] : shards_) parents.insert(shard.parent);
  return shards_.empty() || std::ranges::any_of(shards_, [&](const auto& each) {
           return progress_.shard(each.first).is_done && !parents.contains(each.first);
         });
}

// Trimmed records are older than the backlog that Advance allows, so the copy does not need them.
absl::StatusOr<std::string> StreamFollower::NextPage(const std::string& id, Shard& shard) {
  std::string after = progress_.shard(id).after;
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<std::string> response = std::string();
    if (shard.iterator.empty()) {
      response = source_.Call(
          "GetShardIterator",
          absl::StrCat(JsonTextMember("StreamArn", stream_arn_), ",", JsonTextMember("ShardId", id),
                       ",",
                       JsonTextMember("ShardIteratorType",
                                      after.empty() ? "TRIM_HORIZON" : "AFTER_SEQUENCE_NUMBER"),
                       after.empty() ? "" : "," + JsonTextMember("SequenceNumber", after)));
      if (response.ok()) shard.iterator = JsonTextAt(*response, "ShardIterator");
    }
    if (response.ok())
      response = source_.Call("GetRecords", JsonTextMember("ShardIterator", shard.iterator));
    const bool is_trimmed = CopySource::Is(response.status(), "TrimmedDataAccessException");
    const bool may_pass = is_trimmed ||
                          CopySource::Is(response.status(), "ExpiredIteratorException") ||
                          CopySource::Is(response.status(), "ResourceNotFoundException");
    if (!may_pass || attempt == kIteratorAttemptsMax) return response;
    shard.iterator.clear();
    if (is_trimmed) after.clear();
    WaitBeforeAttempt(attempt);
  }
}

// Without a new image in the record, the item's present state serves as well.
absl::StatusOr<BatchEntry> StreamFollower::EntryOf(absl::string_view record) {
  const absl::string_view change = JsonAt(record, "dynamodb");
  const absl::string_view key = JsonAt(change, "Keys");
  absl::string_view image = JsonAt(change, "NewImage");
  std::string fetched;
  if (image.empty() && JsonTextAt(record, "eventName") != "REMOVE") {
    ASSIGN_OR_RETURN(
        fetched,
        source_.CallTable("GetItem", absl::StrCat("\"ConsistentRead\":true,\"Key\":", key)));
    image = JsonAt(fetched, "Item");
  }
  ASSIGN_OR_RETURN(Item item, model::ItemFromJson(image.empty() ? key : image));
  return BatchEntry{image.empty() ? BatchEntry::Kind::kDelete : BatchEntry::Kind::kPut,
                    std::move(item)};
}

absl::Status StreamFollower::ReadShard(const std::string& id, Shard& shard) {
  CopyPosition position = progress_.shard(id);
  for (int page = 0; page < kPagesPerRoundMax && !position.is_done && !shard.is_at_end; ++page) {
    const int64_t asked_at = SecondsSince1970();
    ASSIGN_OR_RETURN(const std::string response, NextPage(id, shard));
    const std::vector<absl::string_view> records = JsonListAt(response, "Records");
    std::map<std::string, absl::string_view> newest;  // by key
    for (const absl::string_view record : records) {
      const absl::string_view change = JsonAt(record, "dynamodb");
      ASSIGN_OR_RETURN(const Item key, model::ItemFromJson(JsonAt(change, "Keys")));
      newest[model::EncodeItem(key)] = record;
      position.after = JsonTextAt(change, "SequenceNumber");
      shard.complete_at = std::min(
          asked_at, static_cast<int64_t>(JsonNumberAt(change, "ApproximateCreationDateTime")));
    }
    std::vector<BatchEntry> entries;
    for (const auto& [key, record] : newest) {
      ASSIGN_OR_RETURN(entries.emplace_back(), EntryOf(record));
    }
    RETURN_IF_ERROR(target_.Write(entries));
    shard.records += records.size();
    shard.iterator = JsonTextAt(response, "NextShardIterator");
    position.is_done = shard.iterator.empty();
    shard.is_at_end = records.empty() && !position.is_done;
    if (shard.is_at_end) shard.complete_at = asked_at;
    progress_.SetShard(id, position);
  }
  return absl::OkStatus();
}

absl::StatusOr<StreamFollower::Round> StreamFollower::Advance() {
  if (!listed_.has_value() || LacksChildren() ||
      WaiterElapsed(*listed_, SystemClock().Now()) >= kListShardsEvery) {
    RETURN_IF_ERROR(ListShards());
  }
  std::vector<std::pair<const std::string, Shard>*> ready;
  for (auto& each : shards_) {
    auto& [id, shard] = each;
    shard = {std::move(shard.parent), std::move(shard.iterator)};
    const bool waits = shards_.contains(shard.parent) && !progress_.shard(shard.parent).is_done;
    if (!waits && !progress_.shard(id).is_done) ready.push_back(&each);
  }
  if (ready.empty() && is_disabled_) {
    return MakeError(ErrorKind::kNotFound,
                     "the source's stream has been disabled and is read to "
                     "its end; later changes cannot be copied");
  }
  RETURN_IF_ERROR(workers_.Run(ready.size(), [&](size_t number) {
    return ReadShard(ready[number]->first, ready[number]->second);
  }));
  if (SecondsSince1970() - progress_.complete_at() > kStreamBacklogSecondsMax) {
    return MakeError(
        ErrorKind::kTrimmed,
        "the copy is more than 23 hours behind, so the source's stream may have dropped "
        "changes; delete the target table and copy it again");
  }
  Round round{.is_at_end = !LacksChildren()};
  int64_t complete_at = round.is_at_end ? SecondsSince1970() : 0;
  for (const auto* each : ready) {
    round.records += each->second.records;
    round.is_at_end &= each->second.is_at_end;
    complete_at = std::min(complete_at, each->second.complete_at);
  }
  progress_.RaiseCompleteAt(complete_at);
  RETURN_IF_ERROR(progress_.Save(std::chrono::seconds(1)));
  return round;
}

}  // namespace ringleader::ctl
