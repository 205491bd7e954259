// GetShardIterator and GetRecords.
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/stream_json.h"
#include "common/base/status.h"
#include "gateway/dynamodb/errors.h"
#include "gateway/dynamodb/json_writer.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/stream_lookup.h"

namespace ringleader::dynamodb {
namespace {

using data::v1::ChangeRecord;
using data::v1::ReadChanges;

constexpr int64_t kIteratorLifetimeMs = int64_t{15} * 60 * 1000;

void SetShardPosition(uint64_t sequence, ReadChanges& read) {
  read.set_start(sequence == 0 ? ReadChanges::START_OLDEST : ReadChanges::START_AT);
  read.set_sequence(sequence);
}

std::string IssueIterator(const Call& call, ShardIterator iterator, uint64_t sequence) {
  iterator.sequence = sequence;
  iterator.issued_ms = call.backend.NowMs();
  return iterator.Text(call.region);
}

// Returns 0 for TRIM_HORIZON and LATEST, and for the StartingSequenceNumber, which no record has.
absl::StatusOr<uint64_t> RequestedSequence(const Field& request) {
  const std::string& type = request["ShardIteratorType"].text;
  const Field& number = request["SequenceNumber"];
  if (type == "TRIM_HORIZON" || type == "LATEST") {
    if (!number) return 0;
    return ValidationError(absl::StrCat("SequenceNumber must not be given for ", type));
  }
  if (!number) return ValidationError(absl::StrCat("SequenceNumber must be given for ", type));
  ASSIGN_OR_RETURN(const uint64_t sequence, ParseSequenceNumber(number.text));
  const bool skips = type == "AFTER_SEQUENCE_NUMBER" && sequence != 0 &&
                     sequence != std::numeric_limits<uint64_t>::max();
  return skips ? sequence + 1 : sequence;
}

absl::StatusOr<std::string> RecordsBody(const Call& call, const ShardIterator& iterator,
                                        const FoundShard& shard,
                                        const absl::StatusOr<data::v1::Response>& response) {
  RETURN_IF_ERROR(response.status());
  const data::v1::Changes& changes = response->changes();
  JsonWriter json;
  if (!changes.closed())
    json.Text("NextShardIterator", IssueIterator(call, iterator, changes.next()));
  json.Array("Records");
  const ReadChanges& read = shard.request.read_changes();
  const client::RecordOrigin origin{read.stream(), read.shard(), StreamViewName(shard.view),
                                    call.region};
  std::string text;
  for (const ChangeRecord& record : changes.records()) {
    text.clear();
    RETURN_IF_ERROR(client::AppendRecordJson(origin, record, text));
    json.Raw(text);
  }
  return json.Finish();
}

// The read finds the end of the shard for LATEST. For a given position, it reports trimmed data.
void ProbeShard(const CallPtr& call, const ShardIterator& iterator, data::v1::Request probe) {
  const auto reply = [call, iterator](uint64_t sequence) {
    call->reply(
        JsonWriter().Text("ShardIterator", IssueIterator(*call, iterator, sequence)).Finish());
  };
  const bool is_latest = call->request["ShardIteratorType"].text == "LATEST";
  if (!is_latest && iterator.sequence == 0) return reply(0);
  ReadChanges& read = *probe.mutable_read_changes();
  SetShardPosition(iterator.sequence, read);
  if (is_latest) read.set_start(ReadChanges::START_LATEST);
  read.set_limit(1);
  call->backend.Execute(std::move(probe), [call, reply, is_latest, sequence = iterator.sequence](
                                              const absl::StatusOr<data::v1::Response>& response) {
    if (!response.ok()) return call->reply(response.status());
    reply(is_latest ? response->changes().next() : sequence);
  });
}

}  // namespace

absl::Status GetShardIterator(const CallPtr& call) {
  RETURN_IF_ERROR(call->backend.CheckHasTransactions());
  ShardIterator iterator;
  ASSIGN_OR_RETURN(iterator.stream, StreamName::FromArn(call->request["StreamArn"].text));
  ASSIGN_OR_RETURN(iterator.sequence, RequestedSequence(call->request));
  iterator.shard_id = call->request["ShardId"].text;
  FindShard(call->backend, iterator.stream, iterator.shard_id,
            [call, iterator](const absl::StatusOr<FoundShard>& shard) {
              if (!shard.ok()) return call->reply(shard.status());
              ProbeShard(call, iterator, shard->request);
            });
  return absl::OkStatus();
}

absl::Status GetRecords(const CallPtr& call) {
  RETURN_IF_ERROR(call->backend.CheckHasTransactions());
  ASSIGN_OR_RETURN(const ShardIterator iterator,
                   ShardIterator::Parse(call->request["ShardIterator"].text));
  if (iterator.issued_ms < call->backend.NowMs() - kIteratorLifetimeMs) {
    return ApiError(ErrorType::kExpiredIterator,
                    "Iterator expired: it is valid for 15 minutes. Call GetShardIterator again");
  }
  FindShard(call->backend, iterator.stream, iterator.shard_id,
            [call, iterator](const absl::StatusOr<FoundShard>& shard) {
              if (!shard.ok()) return call->reply(shard.status());
              data::v1::Request request = shard->request;
              SetShardPosition(iterator.sequence, *request.mutable_read_changes());
              request.mutable_read_changes()->set_limit(
                  static_cast<uint32_t>(call->request["Limit"].number));
              call->backend.Execute(std::move(request),
                                    [call, iterator, shard = *shard](
                                        const absl::StatusOr<data::v1::Response>& response) {
                                      call->reply(RecordsBody(*call, iterator, shard, response));
                                    });
            });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
