#include "gateway/dynamodb/operations/stream_lookup.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "gateway/dynamodb/errors.h"

namespace ringleader::dynamodb {
namespace {

std::optional<meta::Stream> EnabledStream(const client::ClusterMap& map, const StreamName& name) {
  const client::MapTable* table = map.FindTable(name.table);
  if (table == nullptr) return std::nullopt;
  const meta::StreamSetting& setting = table->description.schema().stream();
  if (setting.view() == meta::STREAM_VIEW_NONE ||
      StreamName::Of(name.table, setting.created_ms()) != name) {
    return std::nullopt;
  }
  meta::Stream stream;
  stream.set_id(setting.id());
  stream.set_table_id(table->description.id());
  stream.set_view(setting.view());
  return stream;
}

absl::StatusOr<FoundShard> ShardInMap(const client::ClusterMap& map, const meta::Stream& stream,
                                      const std::string& shard_id) {
  for (const auto& [id, shard] : client::ShardsOfStream(map, stream.id())) {
    if (ShardId(id, shard.first_token) != shard_id) continue;
    return FoundShard{ShardRequest(stream, shard), stream.view()};
  }
  return ApiError(ErrorType::kResourceNotFound,
                  "Requested resource not found: Shard does not exist");
}

}  // namespace

std::string StreamViewName(meta::StreamView view) {
  return std::string(absl::StripPrefix(meta::StreamView_Name(view), "STREAM_VIEW_"));
}

void FindStream(Backend& backend, const StreamName& name, Callback<meta::Stream> done) {
  backend.ListStreams(
      name.table, [name, done = std::move(done)](
                      const absl::StatusOr<meta::ListStreamsResponse>& listed) mutable {
        if (!listed.ok()) return done(listed.status());
        for (const meta::Stream& stream : listed->streams()) {
          if (StreamName::Of(stream.table_name(), stream.created_ms()) == name) return done(stream);
        }
        done(ApiError(ErrorType::kResourceNotFound,
                      absl::StrCat("Requested resource not found: Stream: ", name.label,
                                   " of table ", name.table, " not found")));
      });
}

data::v1::Request ShardRequest(const meta::Stream& stream, const client::Shard& shard) {
  data::v1::Request request;
  data::v1::ReadChanges& read = *request.mutable_read_changes();
  read.set_table(stream.table_id());
  read.set_stream(stream.id());
  read.set_shard(shard.id);
  read.set_first_token(shard.first_token);
  return request;
}

void FindShard(Backend& backend, const StreamName& name, const std::string& shard_id,
               Callback<FoundShard> done) {
  backend.ReadMap(
      [&backend, name, shard_id, done = std::move(done)](const client::ClusterMap& map) mutable {
        if (const auto stream = EnabledStream(map, name)) {
          absl::StatusOr<FoundShard> shard = ShardInMap(map, *stream, shard_id);
          if (shard.ok()) return done(std::move(shard));
        }
        // The map is the router's, and outlives every callback on its executor.
        FindStream(backend, name,
                   [&map, shard_id,
                    done = std::move(done)](const absl::StatusOr<meta::Stream>& stream) mutable {
                     if (!stream.ok()) return done(stream.status());
                     done(ShardInMap(map, *stream, shard_id));
                   });
      });
}

}  // namespace ringleader::dynamodb
