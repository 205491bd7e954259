// ListStreams and DescribeStream.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "gateway/dynamodb/operations/isolation.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/streams/stream_lookup.h"
#include "gateway/dynamodb/operations/table_description.h"

namespace ringleader::dynamodb {
namespace {

constexpr size_t kStreamPageSize = 100;  // of streams and of shards

size_t StreamPageSizeOf(const Field& request) {
  return request["Limit"] ? static_cast<size_t>(request["Limit"].number) : kStreamPageSize;
}

std::string StreamListBody(const Call& call, const StreamName& after,
                           const meta::ListStreamsResponse& listed) {
  std::vector<StreamName> names;
  for (const meta::Stream& stream : listed.streams()) {
    StreamName name = StreamName::Of(stream.table_name(), stream.created_ms());
    if (after < name && name.table.starts_with(TablePrefixOf(call.request)))
      names.push_back(std::move(name));
  }
  std::sort(names.begin(), names.end());
  JsonWriter json;
  if (const size_t limit = StreamPageSizeOf(call.request); names.size() > limit) {
    names.resize(limit);
    json.Text("LastEvaluatedStreamArn", names.back().Arn(call.region));
  }
  json.Array("Streams");
  for (const StreamName& name : names) {
    json.Object().Text("StreamArn", name.Arn(call.region)).Text("StreamLabel", name.label);
    json.Text("TableName", name.table).End();
  }
  return json.Finish();
}

// StreamDescriber answers one DescribeStream. Its methods run on the DataPath's executor.
class StreamDescriber : public std::enable_shared_from_this<StreamDescriber> {
 public:
  StreamDescriber(CallPtr call, meta::Stream stream)
      : call_(std::move(call)), stream_(std::move(stream)) {}

  void Start(const client::ClusterMap& map) {
    const client::MapTable* table = map.FindTable(stream_.table_id());
    is_changing_ = is_enabled() && !stream_.established() &&
                   (table == nullptr || table->description.updating() ||
                    table->description.state() != meta::TABLE_STATE_ACTIVE ||
                    table->description.schema().stream().id() != stream_.id());
    ChooseShards(map);
    for (StreamShard& shard : shards_) {
      if (!is_enabled() && shard.through == 0) AskForEnd(shard);
    }
    Answered();
  }

 private:
  bool is_enabled() const { return stream_.disabled_ms() == 0; }

  absl::string_view StatusName() const {
    if (is_enabled()) return is_changing_ ? "ENABLING" : "ENABLED";
    return is_changing_ ? "DISABLING" : "DISABLED";
  }

  void ChooseShards(const client::ClusterMap& map) {
    const Field& request = call_->request;
    const Field& filter = request["ShardFilter"];  // the only one selects the children of a shard
    const std::optional<ShardName> parent = ShardName::Parse(filter["ShardId"].text);
    const std::vector<StreamShard> all = ListStreamShards(map, stream_);
    auto shard = std::ranges::partition_point(all, [&](const StreamShard& each) {
      return each.name.Text() <= request["ExclusiveStartShardId"].text;
    });
    for (; shard != all.end() && !has_more_; ++shard) {
      if (filter && (!parent.has_value() || shard->parent != parent)) continue;
      has_more_ = shards_.size() == StreamPageSizeOf(request);
      if (!has_more_) shards_.push_back(*shard);
    }
  }

  // A shard that has split since stays open in this listing, which lacks its children.
  void AskForEnd(StreamShard& shard) {
    data::v1::Request request = ShardRequest(stream_, shard);
    request.mutable_read_changes()->set_start(data::v1::ReadChanges::START_LATEST);
    ++unanswered_;
    call_->backend.Execute(
        std::move(request),
        [self = shared_from_this(), &shard](const absl::StatusOr<data::v1::Response>& response) {
          self->failure_.Update(response.status());
          if (response.ok() && response->changes().closed() && !response->changes().split()) {
            shard.last_sequence = std::max(response->changes().end(), shard.first_sequence + 1) - 1;
          } else {
            self->is_changing_ = true;
          }
          self->Answered();
        });
  }

  void Answered() {
    if (--unanswered_ == 0) call_->reply(Body());
  }

  absl::StatusOr<std::string> Body() const {
    RETURN_IF_ERROR(failure_);
    const StreamName name = StreamName::Of(stream_.table_name(), stream_.created_ms());
    JsonWriter json;
    json.Object("StreamDescription").Text("StreamArn", name.Arn(call_->region));
    json.Text("StreamLabel", name.label).Text("TableName", name.table);
    json.Text("StreamStatus", StatusName());
    json.Text("StreamViewType", StreamViewName(stream_.view()));
    json.Time("CreationRequestDateTime", stream_.created_ms());
    WriteKeySchema(stream_.partition_key(), stream_.sort_key(), json);
    if (has_more_) json.Text("LastEvaluatedShardId", shards_.back().name.Text());
    json.Array("Shards");
    for (const StreamShard& shard : shards_) {
      json.Object().Text("ShardId", shard.name.Text());
      if (shard.parent.has_value()) json.Text("ParentShardId", shard.parent->Text());
      json.Object("SequenceNumberRange")
          .Text("StartingSequenceNumber", SequenceNumber(shard.first_sequence));
      if (shard.last_sequence.has_value()) {
        json.Text("EndingSequenceNumber", SequenceNumber(*shard.last_sequence));
      }
      json.End().End();
    }
    return json.Finish();
  }

  const CallPtr call_;
  const meta::Stream stream_;
  std::vector<StreamShard> shards_;  // of this page, by id
  bool has_more_ = false;
  bool is_changing_ = false;
  size_t unanswered_ = 1;  // Start counts as one
  absl::Status failure_;
};

}  // namespace

absl::Status ListStreams(const CallPtr& call) {
  StreamName after;
  if (const Field& start = call->request["ExclusiveStartStreamArn"]) {
    ASSIGN_OR_RETURN(after, StreamName::FromArn(start.text));
  }
  const std::string table = TableNameOf(call->request["TableName"].text);
  call->backend.ListStreams(
      table, [call, after, table](const absl::StatusOr<meta::ListStreamsResponse>& listed) {
        if (!listed.ok()) return call->reply(listed.status());
        const std::string body = StreamListBody(*call, after, *listed);
        if (table.empty() || !listed->streams().empty()) return call->reply(body);
        call->backend.DescribeTable(table,
                                    [call, body](const absl::StatusOr<meta::TableResponse>& found) {
                                      found.ok() ? call->reply(body) : call->reply(found.status());
                                    });
      });
  return absl::OkStatus();
}

absl::Status DescribeStream(const CallPtr& call) {
  ASSIGN_OR_RETURN(const StreamName name, StreamName::FromArn(call->request["StreamArn"].text));
  FindStream(call->backend, name, [call](absl::StatusOr<FoundStream> found) {
    if (!found.ok()) return call->reply(found.status());
    std::make_shared<StreamDescriber>(call, std::move(found->stream))->Start(*found->map);
  });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
