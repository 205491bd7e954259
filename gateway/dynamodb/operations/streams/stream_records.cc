// GetShardIterator and GetRecords.
#include <functional>
#include <limits>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/stream_json.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/streams/stream_lookup.h"

namespace ringleader::dynamodb {
namespace {

using data::v1::ChangeRecord;
using data::v1::ReadChanges;

constexpr int64_t kIteratorLifetimeMs = int64_t{15} * 60 * 1000;
// The clock of a client, which chooses a Timestamp, may be this far ahead of the gateway's.
constexpr int64_t kClockErrorMaxMs = 2000;

ReadChanges PositionAt(uint64_t sequence, int64_t limit) {
  ReadChanges read;
  read.set_start(sequence == 0 ? ReadChanges::START_OLDEST : ReadChanges::START_AT);
  read.set_sequence(sequence);
  read.set_limit(static_cast<uint32_t>(limit));
  return read;
}

std::string IssueIterator(const Call& call, ShardIterator iterator, uint64_t sequence) {
  iterator.sequence = sequence;
  iterator.issued_ms = call.backend.NowMs();
  return iterator.Text(call.region);
}

absl::Status CheckGivenIf(bool is_needed, const Field& request, const char* member) {
  if (static_cast<bool>(request[member]) == is_needed) return absl::OkStatus();
  return ValidationError(absl::StrCat(member, is_needed ? " must" : " must not", " be given for ",
                                      request["ShardIteratorType"].text));
}

absl::Status CheckTimestamp(const Call& call) {
  const bool is_at_time = call.request["ShardIteratorType"].text == "AT_TIMESTAMP";
  RETURN_IF_ERROR(CheckGivenIf(is_at_time, call.request, "Timestamp"));
  if (!is_at_time) return absl::OkStatus();
  if (call.request["Timestamp"].number / 1000 > call.backend.NowMs() + kClockErrorMaxMs)
    return ValidationError("Timestamp must not be in the future");
  return absl::OkStatus();
}

// Returns 0 for an iterator type without a sequence number.
absl::StatusOr<uint64_t> GivenSequence(const Field& request) {
  const bool has_number = request["ShardIteratorType"].text.ends_with("_SEQUENCE_NUMBER");
  RETURN_IF_ERROR(CheckGivenIf(has_number, request, "SequenceNumber"));
  if (!has_number) return 0;
  return ParseSequenceNumber(request["SequenceNumber"].text);
}

// Reads a shard whose end the gateway's map may lack. The node then returns no records, because it
// cannot know whether they belong to a child, and the read is repeated with a newer map.
class ShardRead : public std::enable_shared_from_this<ShardRead> {
 public:
  using Done = std::function<void(const ShardRead&, const data::v1::Changes&)>;

  // `position` has the start and the limit. An error is replied to the call.
  ShardRead(CallPtr call, ShardIterator iterator, ReadChanges position, Done done)
      : call_(std::move(call)),
        iterator_(std::move(iterator)),
        position_(std::move(position)),
        done_(std::move(done)) {}

  void Start() {
    FindShard(call_->backend, iterator_.stream, iterator_.shard_id,
              [self = shared_from_this()](const absl::StatusOr<FoundShard>& found) {
                found.ok() ? self->Send(*found) : self->call_->reply(found.status());
              });
  }

  void Send(const FoundShard& found) {
    shard_ = found.shard;
    stream_ = found.stream.id();
    view_ = found.stream.view();
    data::v1::Request request = ShardRequest(found.stream, shard_);
    request.mutable_read_changes()->MergeFrom(position_);
    call_->backend.Execute(
        std::move(request),
        [self = shared_from_this()](const absl::StatusOr<data::v1::Response>& response) {
          if (!response.ok()) return self->call_->reply(response.status());
          if (response->changes().period_outdated()) return self->AwaitEnd();
          self->done_(*self, response->changes());
        });
  }

  void ReplyIterator(uint64_t sequence) const {
    call_->reply(
        JsonWriter().Text("ShardIterator", IssueIterator(*call_, iterator_, sequence)).Finish());
  }

  void ReplyRecords(const data::v1::Changes& changes) const { call_->reply(RecordsBody(changes)); }

 private:
  void AwaitEnd() {
    if (std::exchange(has_waited_, true)) {
      return call_->reply(ApiError(ErrorType::kServiceUnavailable,
                                   "The shard is closing, and the gateway's map lacks its end"));
    }
    const auto has_end = [shard = shard_](const client::ClusterMap& map) {
      const meta::Partition* const partition = map.FindPartition(shard.partition);
      return partition == nullptr ||
             (!partition->shards().empty() && partition->shards().rbegin()->index() != shard.after);
    };
    call_->backend.AwaitMap(has_end, [self = shared_from_this()] { self->Start(); });
  }

  absl::StatusOr<std::string> RecordsBody(const data::v1::Changes& changes) const {
    JsonWriter json;
    if (!changes.closed())
      json.Text("NextShardIterator", IssueIterator(*call_, iterator_, changes.next()));
    json.Array("Records");
    const RecordOrigin origin{stream_, shard_.partition, StreamViewName(view_), call_->region};
    std::string text;
    for (const ChangeRecord& record : changes.records()) {
      text.clear();
      RETURN_IF_ERROR(AppendRecordJson(origin, record, text));
      json.Raw(text);
    }
    return json.Finish();
  }

  const CallPtr call_;
  const ShardIterator iterator_;
  const ReadChanges position_;
  const Done done_;
  StreamShard shard_;
  uint64_t stream_ = 0;
  meta::StreamView view_ = meta::STREAM_VIEW_NONE;
  bool has_waited_ = false;
};

// The read finds the position of LATEST or of a time. For a given position, it reports trimmed
// data. A shard's StartingSequenceNumber stands for its oldest retained record, as TRIM_HORIZON
// does.
void ProbeShard(const CallPtr& call, const ShardIterator& iterator, const FoundShard& found) {
  const std::string& type = call->request["ShardIteratorType"].text;
  uint64_t sequence = iterator.sequence;
  if (sequence != 0 && sequence == FirstSequenceOf(*found.map, found.stream, found.shard))
    sequence = 0;
  if (type == "AFTER_SEQUENCE_NUMBER" && sequence != 0 &&
      sequence != std::numeric_limits<uint64_t>::max())
    ++sequence;
  ReadChanges probe = PositionAt(sequence, /*limit=*/1);
  if (type == "LATEST") probe.set_start(ReadChanges::START_LATEST);
  if (type == "AT_TIMESTAMP") {
    probe.set_start(ReadChanges::START_AT_TIME);
    probe.set_time_us(call->request["Timestamp"].number);
  }
  const auto reply = [sequence](const ShardRead& read, const data::v1::Changes& changes) {
    if (sequence != 0) return read.ReplyIterator(sequence);
    read.ReplyIterator(changes.records().empty() ? changes.next() : changes.records(0).sequence());
  };
  const auto read = std::make_shared<ShardRead>(call, iterator, probe, reply);
  probe.start() == ReadChanges::START_OLDEST ? read->ReplyIterator(0) : read->Send(found);
}

}  // namespace

absl::Status GetShardIterator(const CallPtr& call) {
  ShardIterator iterator;
  ASSIGN_OR_RETURN(iterator.stream, StreamName::FromArn(call->request["StreamArn"].text));
  ASSIGN_OR_RETURN(iterator.sequence, GivenSequence(call->request));
  RETURN_IF_ERROR(CheckTimestamp(*call));
  iterator.shard_id = call->request["ShardId"].text;
  FindShard(call->backend, iterator.stream, iterator.shard_id,
            [call, iterator](const absl::StatusOr<FoundShard>& shard) {
              if (!shard.ok()) return call->reply(shard.status());
              ProbeShard(call, iterator, *shard);
            });
  return absl::OkStatus();
}

absl::Status GetRecords(const CallPtr& call) {
  ASSIGN_OR_RETURN(const ShardIterator iterator,
                   ShardIterator::Parse(call->request["ShardIterator"].text));
  if (iterator.issued_ms < call->backend.NowMs() - kIteratorLifetimeMs) {
    return ApiError(ErrorType::kExpiredIterator,
                    "Iterator expired: it is valid for 15 minutes. Call GetShardIterator again");
  }
  std::make_shared<ShardRead>(call, iterator,
                              PositionAt(iterator.sequence, call->request["Limit"].number),
                              &ShardRead::ReplyRecords)
      ->Start();
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
