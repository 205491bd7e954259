#include "ctl/repair/item_history.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "client/routing/reads/shards.h"
#include "client/routing/reads/stream_follower.h"
#include "common/base/status.h"
#include "ctl/frame/progress_bar.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

using data::v1::ChangeRecord;

constexpr Duration kSplitPause = std::chrono::milliseconds(100);

absl::Status NoHistory(const std::string& table) {
  return MakeError(
      ErrorKind::kNotFound,
      absl::StrCat("table ", table, " keeps no history. From now on, `ringctl table update ", table,
                   " --stream new-and-old-images` keeps 24 hours, and `ringctl backup continuous ",
                   table, " on` keeps up to 35 days"));
}

// VersionSequence turns change records into versions. It holds the newest one back, because a
// stream of old images shows its item only in the next record.
class VersionSequence {
 public:
  explicit VersionSequence(std::function<void(ItemVersion)> visit) : visit_(std::move(visit)) {}

  // A record without a sequence number is the item as a backup's scan has found it. That scan may
  // have seen the following changes, which then have their old images.
  absl::Status Add(const ChangeRecord& record) {
    std::optional<Item> old_item;
    std::optional<Item> new_item;
    if (record.kind() == ChangeRecord::KIND_INSERT || !record.old_item().empty()) {
      ASSIGN_OR_RETURN(old_item, model::DecodeItem(record.old_item()));
    }
    if (record.kind() == ChangeRecord::KIND_REMOVE || !record.new_item().empty()) {
      ASSIGN_OR_RETURN(new_item, model::DecodeItem(record.new_item()));
    }
    if (record.sequence() == 0) {
      ShowScanned();
      scanned_ = std::move(new_item);
      return absl::OkStatus();
    }
    if (old_item.has_value()) scanned_.reset();
    // One continuous backup may begin before the previous one ends.
    const std::pair position(record.time_us(), record.sequence());
    if (position <= position_) return absl::OkStatus();
    position_ = position;
    ShowScanned();
    if (old_item.has_value()) ShowEarlier(*std::move(old_item));
    Hold({EventOfRecord(record), record.time_us(), std::move(new_item)});
    return absl::OkStatus();
  }

  void End(Item current) {
    ShowScanned();
    if (held_.has_value() ? held_->item != current : !current.empty())
      Hold({ItemVersion::Event::kCurrent, 0, std::move(current)});
    if (held_.has_value()) visit_(*std::move(held_));
  }

 private:
  static ItemVersion::Event EventOfRecord(const ChangeRecord& record) {
    if (record.kind() == ChangeRecord::KIND_INSERT) return ItemVersion::Event::kInsert;
    if (record.kind() == ChangeRecord::KIND_MODIFY) return ItemVersion::Event::kModify;
    return record.expired() ? ItemVersion::Event::kExpire : ItemVersion::Event::kRemove;
  }

  void Hold(ItemVersion version) {
    if (held_.has_value()) visit_(*std::move(held_));
    held_ = std::move(version);
  }

  void ShowEarlier(Item item) {
    if (held_.has_value() && !held_->item.has_value()) held_->item = item;
    if (held_.has_value() ? held_->item != item : !item.empty())
      Hold({ItemVersion::Event::kEarlier, 0, std::move(item)});
  }

  void ShowScanned() {
    if (scanned_.has_value()) ShowEarlier(*std::exchange(scanned_, std::nullopt));
  }

  const std::function<void(ItemVersion)> visit_;
  std::optional<ItemVersion> held_;
  std::optional<Item> scanned_;
  std::pair<int64_t, uint64_t> position_;  // the time and the sequence number of the last change
};

// Returns the oldest shard of the stream that has held the token.
client::ShardPosition FirstShardOf(client::Connection& connection, uint64_t stream,
                                   model::Token token) {
  client::ShardPosition position;
  connection.RunAndWait([&](client::RequestSender& router) {
    const std::map<uint64_t, client::Shard> shards = client::ShardsOfStream(router.map(), stream);
    const client::Shard* shard = &shards.at(router.map().FindByToken(token)->id());
    while (shard->parent != 0) shard = &shards.at(shard->parent);
    position = {shard->id, shard->first_token};
  });
  return position;
}

// It reads only the shards that have held the key.
absl::Status ReadStreamHistory(client::Connection& connection, const model::TableSchema& schema,
                               const Item& key, VersionSequence& versions) {
  const model::Token token = model::TokenOfKey(schema.id, *key.Find(schema.key.partition.name));
  const std::string encoded = model::EncodeItem(key);
  const client::StreamFollower follower{schema.id, schema.stream.id, /*begins_at_oldest=*/true,
                                        /*is_background=*/false};
  ProgressBar bar(0, "changes searched");
  uint64_t searched = 0;
  for (client::ShardPosition position = FirstShardOf(connection, schema.stream.id, token);;) {
    const data::v1::Response response =
        connection.ExecuteAndWait({follower.Read(position)}).front();
    std::optional<coordinator::v1::Split> split;
    if (response.changes().split()) {
      connection.RunAndWait([&](client::RequestSender& router) {
        if (const auto* found = router.map().FindSplit(position.id)) split = *found;
      });
    }
    const client::ShardStep step = client::StepAfter(position, response, split ? &*split : nullptr);
    // The oldest records end their 24 hours while they are read.
    if (step.state == client::ShardStep::kTrimmed && std::exchange(position.next, 0) != 0) continue;
    RETURN_IF_ERROR(client::StatusOfResponse(response));
    for (const ChangeRecord& record : response.changes().records()) {
      if (record.key() == encoded) RETURN_IF_ERROR(versions.Add(record));
    }
    if (step.state == client::ShardStep::kAtEnd || step.state == client::ShardStep::kClosed)
      return absl::OkStatus();
    if (step.state == client::ShardStep::kSplitting) BlockFor(kSplitPause);
    position = step.next.back().first_token <= token ? step.next.back() : step.next.front();
    searched += static_cast<uint64_t>(response.changes().records_size());
    if (step.state == client::ShardStep::kHasMore) bar.Show(searched, searched << 4);
  }
}

absl::Status ReadBackupHistory(client::Connection& connection, const model::TableSchema& schema,
                               const Item& key, VersionSequence& versions) {
  coordinator::v1::BackupRequest request;
  request.set_table(schema.name);
  request.set_cursor(model::EncodeItem(key));
  ProgressBar bar(100 << 20, "% of the history searched");
  for (;;) {
    const auto response =
        connection.Administer<coordinator::v1::BackupResponse>("ReadItemHistory", request);
    if (KindOf(response.status()) == ErrorKind::kNotFound) return NoHistory(schema.name);
    RETURN_IF_ERROR(response.status());
    for (const std::string& bytes : response->page().items()) {
      ChangeRecord record;
      if (!record.ParseFromString(bytes))
        return MakeError(ErrorKind::kInternal, "the coordinator's answer cannot be read");
      RETURN_IF_ERROR(versions.Add(record));
    }
    if (response->backups().empty()) return absl::OkStatus();
    request.set_backup(response->backups(0).id());
    request.set_first_file(response->next_file());
    const auto percent = static_cast<uint64_t>(100 * response->progress());
    if (percent > 0) bar.Show(percent, percent << 20);
  }
}

}  // namespace

absl::StatusOr<std::vector<HistorySource>> HistorySourcesOf(const model::TableSchema& schema) {
  std::vector<HistorySource> sources;
  if (schema.stream.enabled()) sources.push_back(HistorySource::kStream);
  // Only a stream of both images shows the state before its first record and that after its last.
  const bool is_complete = schema.stream.view == StreamView::kNewAndOldImages;
  if (schema.archive.enabled())
    sources.insert(is_complete ? sources.end() : sources.begin(), HistorySource::kBackup);
  if (sources.empty()) return NoHistory(schema.name);
  return sources;
}

absl::StatusOr<ReadResult> ReadItemHistory(client::Connection& connection,
                                           const model::TableSchema& schema, const Item& key,
                                           HistorySource source,
                                           std::function<void(ItemVersion)> visit) {
  VersionSequence versions(std::move(visit));
  RETURN_IF_ERROR((source == HistorySource::kStream ? ReadStreamHistory : ReadBackupHistory)(
      connection, schema, key, versions));
  ASSIGN_OR_RETURN(ReadResult current, connection.Get(schema.name, key));
  versions.End(current.item);
  return current;
}

}  // namespace ringleader::ctl
