#include "ctl/redis/snapshot_keys.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/calls/errors.h"
#include "common/base/status.h"
#include "common/env/clock.h"
#include "ctl/frame/interruption.h"
#include "ctl/redis/server_reader.h"
#include "ctl/transfer/snapshot_reader.h"
#include "jobs/formats/scratch_file.h"
#include "jobs/snapshot/page_merger.h"
#include "model/item_codec.h"
#include "model/token.h"
#include "redis/dump/rdb_values.h"
#include "redis/items/item_format.h"

namespace ringleader::ctl {
namespace {

SnapshotReader::Answer CallThroughRedisPort(RedisLink& link, absl::string_view method,
                                            const SnapshotReader::Request& request) {
  ASSIGN_OR_RETURN(const RedisReply reply, link.Call({"RINGLEADER.SNAPSHOT", std::string(method),
                                                      request.SerializeAsString()}));
  coordinator::v1::BackupResponse response;
  if (!response.ParseFromString(reply.text))
    return MakeError(ErrorKind::kInternal, "the Redis port has sent a malformed page");
  RETURN_IF_ERROR(client::StatusOf(response.outcome()));
  return response;
}

// DatabaseKeys turns the items of one database into keys. The pages of a large value may come
// before or after its key (redis/format.md), so both wait in scratch files until the end.
class DatabaseKeys {
 public:
  DatabaseKeys(int database, int64_t now_ms, RedisReport& report,
               absl::FunctionRef<absl::Status(redis::RdbEntry)> visit)
      : database_(database), now_ms_(now_ms), report_(report), visit_(visit) {}

  absl::Status Add(const std::string& encoded) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(encoded));
    if (redis::IsRecord(item)) {
      const redis::Record record = redis::RecordOf(database_, item);
      if (record.queue.size() != sizeof(redis::PageSpace::slot)) return absl::OkStatus();
      offsets_[redis::SpaceOfPage(record)].push_back(pages_.end());
      return pages_.Append(record.data);
    }
    std::optional<redis::Value> value = redis::ValueOf(database_, item);
    if (value.has_value() && value->space().generation != 0) return paged_keys_.Append(encoded);
    return Visit(item, std::move(value));
  }

  absl::Status Finish() {
    for (uint64_t offset = 0; offset < paged_keys_.end();) {
      ASSIGN_OR_RETURN(const std::string encoded, paged_keys_.Read(offset));
      ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(encoded));
      RETURN_IF_ERROR(Visit(item, redis::ValueOf(database_, item)));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status LoadPages(const redis::PageSpace& space, redis::PageSource& source) {
    const auto found = offsets_.find(space);
    if (found == offsets_.end()) return absl::OkStatus();
    for (uint64_t offset : found->second) {
      ASSIGN_OR_RETURN(std::string data, pages_.Read(offset));
      if (redis::PagePtr page = redis::PageOfRecord({.data = std::move(data)})) source.Add(page);
    }
    return absl::OkStatus();
  }

  absl::Status Visit(const model::Item& item, std::optional<redis::Value> value) {
    redis::RdbEntry entry{.database = static_cast<uint64_t>(database_),
                          .key = redis::ItemSummaryOf(item).value_or(redis::ItemSummary()).key};
    if (!value.has_value()) {
      report_.LeftOut(entry, "this ringctl does not know its format; use that of the cluster");
      return absl::OkStatus();
    }
    if (redis::IsExpired(value->ends_ms(), now_ms_)) return absl::OkStatus();
    redis::PageSource source(/*cache=*/nullptr);
    RETURN_IF_ERROR(LoadPages(value->space(), source));
    for (redis::Tree& tree : value->trees()) tree.ReadFrom(&source);
    if (value->expiring_hash() != nullptr && redis::IsExpired(value->changes_ms(), now_ms_))
      std::get<redis::Hash>(value->data).HideExpired(now_ms_);
    entry.expires_ms = value->expires_ms;
    entry.data = redis::EncodeDump(value->data);
    if (source.has_missing()) report_.LeftOut(entry, "a page of its value is missing");
    if (source.has_missing() || value->is_empty_collection()) return absl::OkStatus();
    return visit_(std::move(entry));
  }

  const int database_;
  const int64_t now_ms_;
  RedisReport& report_;
  const absl::FunctionRef<absl::Status(redis::RdbEntry)> visit_;
  records::ScratchFile paged_keys_;
  records::ScratchFile pages_;
  std::map<redis::PageSpace, std::vector<uint64_t>> offsets_;  // in `pages_`
};

absl::Status ReadDatabases(SnapshotReader& reader, const coordinator::v1::Snapshot& begun,
                           RedisReport& report,
                           absl::FunctionRef<absl::Status(redis::RdbEntry)> visit) {
  // The file's reader drops expired keys too, so the earlier of the two times is the safe one.
  const int64_t now_ms = std::min(begun.time_us(), SystemClock().WallMicros()) / 1000;
  for (const coordinator::v1::Snapshot::Part& part : begun.parts()) {
    const std::string& table = part.table().name();
    int database = 0;
    if (!absl::SimpleAtoi(table.substr(table.rfind(':') + 1), &database))
      return MakeError(ErrorKind::kInternal, table + " is no Redis database");
    DatabaseKeys keys(database, now_ms, report, visit);
    RETURN_IF_ERROR(reader.Read(part, [&keys](const std::string& item) { return keys.Add(item); }));
    RETURN_IF_ERROR(keys.Finish());
  }
  return absl::OkStatus();
}

uint64_t HashOfEntry(const redis::RdbEntry& entry) {
  const std::string name = absl::StrCat(entry.database, " ", entry.expires_ms, " ", entry.key);
  return model::Xxh64(entry.data, model::Xxh64(name, /*seed=*/0));
}

// Reads key by key, which counts only if a second pass finds the same keys. `refusal` is the reason
// why there is no snapshot.
absl::Status ReadUnchangedKeys(const absl::Status& refusal, RedisLink& link, RedisReport& report,
                               absl::FunctionRef<absl::Status(redis::RdbEntry)> visit) {
  std::cerr << "no snapshot is possible, so the keys are read twice: " << refusal.message() << "\n";
  uint64_t difference = 0;
  RETURN_IF_ERROR(ReadRedisServer(link, report, [&](redis::RdbEntry entry) {
    difference += HashOfEntry(entry);
    return visit(std::move(entry));
  }));
  RETURN_IF_ERROR(link.Call({"SELECT", "0"}).status());
  RedisReport again;
  RETURN_IF_ERROR(ReadRedisServer(link, again, [&difference](const redis::RdbEntry& entry) {
    difference -= HashOfEntry(entry);
    return Interruption::Check();
  }));
  if (difference == 0) return absl::OkStatus();
  return MakeError(ErrorKind::kConflict,
                   "keys have changed during an export without a snapshot; --key-by-key saves "
                   "them, but not as of one moment");
}

}  // namespace

// The link belongs to the reader's thread for as long as the reader exists.
absl::Status ReadRedisSnapshot(RedisLink& link, RedisReport& report,
                               absl::FunctionRef<absl::Status(redis::RdbEntry)> visit) {
  auto reader = std::make_unique<SnapshotReader>(
      std::bind_front(CallThroughRedisPort, std::ref(link)), snapshot::kRedisSubject);
  const absl::StatusOr<coordinator::v1::Snapshot> begun = reader->Begin();
  if (begun.ok()) RETURN_IF_ERROR(ReadDatabases(*reader, *begun, report, visit));
  reader = nullptr;
  if (absl::StrContains(begun.status().message(), "NOPERM")) return begun.status();
  return begun.ok() ? ReadRedisLibraries(link, report, visit)
                    : ReadUnchangedKeys(begun.status(), link, report, visit);
}

}  // namespace ringleader::ctl
