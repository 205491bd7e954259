#include "ctl/copy/changes.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

// Skipping a record could lose a change, so this margin also covers a source that rounds its times
// down to the minute.
constexpr double kSkipMarginSeconds = 120;
constexpr double kReadMarginSeconds = 5;
constexpr size_t kItemsAheadMax = 200'000;
// A page of keys may stand for 400 MB of items.
constexpr size_t kRefreshedAtOnceMax = 32;

BatchEntry EntryOfImage(Item key, Item image) {
  if (image.empty()) return {BatchEntry::Kind::kDelete, std::move(key)};
  return {BatchEntry::Kind::kPut, std::move(image)};
}

}  // namespace

bool ChangeWriter::MayBeBehind(const std::string& key, double time) {
  MutexLock lock(mutex_);
  const auto found = ahead_.find(std::hash<std::string>()(key));
  return time <= std::max(read_until_.load(), found == ahead_.end() ? 0 : found->second) +
                     kReadMarginSeconds;
}

void ChangeWriter::SetAhead(const std::string& key, bool is_ahead) {
  MutexLock lock(mutex_);
  ahead_.erase(std::hash<std::string>()(key));
  if (is_ahead) ahead_[std::hash<std::string>()(key)] = source_.Now();
  if (ahead_.size() < kItemsAheadMax) return;
  ahead_.clear();
  NoteRead();
}

// Reading the target saves the source's capacity. The caller may lack the right to do that.
absl::Status ChangeWriter::Refresh(Changes changes) {
  std::vector<Item> keys;
  for (const auto& [encoded, change] : changes) keys.push_back(change.key);
  const absl::StatusOr<std::vector<ReadResult>> reads = target_.Read(keys);
  std::map<std::string, Item> held;
  for (size_t i = 0; reads.ok() && i < keys.size(); ++i)
    held[model::EncodeItem(keys[i])] = (*reads)[i].item;
  std::erase_if(changes, [&](const auto& each) {
    const bool is_held =
        reads.ok() && each.second.is_known && held[each.first] == each.second.image;
    // All deletions look alike, so only an image shows that the stream has reached the item.
    if (is_held && !each.second.image.empty()) SetAhead(each.first, false);
    return is_held;
  });
  keys.clear();
  for (const auto& [encoded, change] : changes) keys.push_back(change.key);
  ASSIGN_OR_RETURN(std::vector<Item> items, source_.Fetch(keys));
  std::map<std::string, Item> present;
  for (Item& item : items) std::swap(present[model::EncodeItem(target_.KeyOf(item))], item);
  std::vector<BatchEntry> entries;
  for (auto& [encoded, change] : changes) {
    Item& item = present[encoded];
    SetAhead(encoded, item.empty() || item != change.image);
    if (!reads.ok() || held[encoded] != item)
      entries.push_back(EntryOfImage(std::move(change.key), std::move(item)));
  }
  return target_.Write(std::move(entries));
}

absl::StatusOr<uint64_t> ChangeWriter::Apply(const std::vector<absl::string_view>& records) {
  Changes newest;
  uint64_t count = 0;
  for (const absl::string_view record : records) {
    const absl::string_view body = JsonAt(record, "dynamodb");
    Change change{.key = {}, .time = JsonNumberAt(body, "ApproximateCreationDateTime")};
    const bool deletes = JsonTextAt(record, "eventName") == "REMOVE";
    const bool is_old = change.time > 0 && change.time < began_at_ - kSkipMarginSeconds;
    if (is_old && !(deletes && checks_old_deletions_)) continue;
    ++count;
    ASSIGN_OR_RETURN(change.key, model::ItemFromJson(JsonAt(body, "Keys")));
    if (const absl::string_view image = JsonAt(body, "NewImage"); !image.empty()) {
      ASSIGN_OR_RETURN(change.image, model::ItemFromJson(image));
    }
    change.is_known = !change.image.empty() || deletes;
    Change& slot = newest[model::EncodeItem(change.key)];
    slot = std::move(change);
  }
  std::vector<BatchEntry> entries;
  Changes doubtful;
  for (auto& [encoded, change] : newest) {
    if (change.is_known && !(may_fetch_ && MayBeBehind(encoded, change.time))) {
      entries.push_back(EntryOfImage(std::move(change.key), std::move(change.image)));
    } else {
      doubtful[encoded] = std::move(change);
    }
    if (doubtful.size() == kRefreshedAtOnceMax)
      RETURN_IF_ERROR(Refresh(std::exchange(doubtful, {})));
  }
  RETURN_IF_ERROR(Refresh(std::move(doubtful)));
  RETURN_IF_ERROR(target_.Write(std::move(entries)));
  return count;
}

}  // namespace ringleader::ctl
