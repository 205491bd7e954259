#include "gateway/dynamodb/operations/streams/stream_lookup.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "dynamodb/errors.h"

namespace ringleader::dynamodb {
namespace {

std::optional<meta::Stream> EnabledStream(const client::ClusterMap& map, const StreamName& name) {
  const client::MapTable* table = map.FindTable(name.table);
  // A deletion disables the stream but leaves it in the schema. Later boundaries must not end its
  // shards, and only the metadata leader knows which those are.
  if (table == nullptr || table->description.state() == meta::TABLE_STATE_DELETING)
    return std::nullopt;
  const meta::StreamSetting& setting = table->description.schema().stream();
  if (setting.view() == meta::STREAM_VIEW_NONE ||
      StreamName::Of(name.table, setting.created_ms()) != name) {
    return std::nullopt;
  }
  meta::Stream stream;
  stream.set_id(setting.id());
  stream.set_table_id(table->description.id());
  stream.set_view(setting.view());
  stream.set_created_ms(setting.created_ms());
  return stream;
}

absl::StatusOr<FoundShard> ShardInMap(FoundStream found, const std::string& shard_id) {
  const std::optional<ShardName> name = ShardName::Parse(shard_id);
  const std::optional<StreamShard> shard =
      name.has_value() ? FindStreamShard(*found.map, found.stream, *name) : std::nullopt;
  if (shard.has_value()) return FoundShard{std::move(found), *shard};
  return ApiError(ErrorType::kResourceNotFound,
                  "Requested resource not found: Shard does not exist");
}

// A boundary that is newer than the leader's answer may have come after a disabling that the answer
// lacks. The stream then has no shard for it, so the leader is asked again.
void AskForStream(Backend& backend, const StreamName& name, int attempts_left,
                  Callback<FoundStream> done) {
  backend.ListStreams(name.table, [&backend, name, attempts_left, done = std::move(done)](
                                      absl::StatusOr<meta::ListStreamsResponse> listed) mutable {
    if (!listed.ok()) return done(listed.status());
    const auto stream = std::ranges::find(listed->streams(), name, [](const meta::Stream& each) {
      return StreamName::Of(each.table_name(), each.created_ms());
    });
    if (stream == listed->streams().end()) {
      return done(ApiError(ErrorType::kResourceNotFound,
                           absl::StrCat("Requested resource not found: Stream: ", name.label,
                                        " of table ", name.table, " not found")));
    }
    backend.ReadMap([&backend, name, attempts_left, found = *stream,
                     newest_ms = listed->newest_shard_ms(),
                     then = std::move(done)](const client::ClusterMap& map) mutable {
      if (!HasShardAfter(map, newest_ms)) return then(FoundStream{std::move(found), &map});
      if (attempts_left > 1) return AskForStream(backend, name, attempts_left - 1, std::move(then));
      then(ApiError(ErrorType::kServiceUnavailable, "The stream's shards are changing; try again"));
    });
  });
}

}  // namespace

std::string StreamViewName(meta::StreamView view) {
  return std::string(absl::StripPrefix(meta::StreamView_Name(view), "STREAM_VIEW_"));
}

void FindStream(Backend& backend, const StreamName& name, Callback<FoundStream> done) {
  constexpr int kAttemptsMax = 5;
  AskForStream(backend, name, kAttemptsMax, std::move(done));
}

void FindShard(Backend& backend, const StreamName& name, const std::string& shard_id,
               Callback<FoundShard> done) {
  backend.ReadMap(
      [&backend, name, shard_id, done = std::move(done)](const client::ClusterMap& map) mutable {
        if (std::optional<meta::Stream> stream = EnabledStream(map, name)) {
          absl::StatusOr<FoundShard> shard = ShardInMap({*std::move(stream), &map}, shard_id);
          if (shard.ok()) return done(std::move(shard));
        }
        FindStream(backend, name,
                   [shard_id, done = std::move(done)](absl::StatusOr<FoundStream> found) mutable {
                     if (!found.ok()) return done(found.status());
                     done(ShardInMap(*std::move(found), shard_id));
                   });
      });
}

}  // namespace ringleader::dynamodb
