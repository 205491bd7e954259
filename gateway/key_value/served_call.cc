#include "gateway/key_value/served_call.h"

#include "absl/strings/str_cat.h"
#include "client/key_value/handles.h"
#include "gateway/workers/buffer_limits.h"
#include "model/large_items.h"

namespace ringleader::gateway {
namespace {

constexpr uint64_t kBesideCallBytes = 4 << 10;
// A stream's reads and waits repeat each second, and may be a little early.
constexpr Duration kHeartbeatPauseMin = std::chrono::milliseconds(700);

uint64_t HeldBytesMax() { return BufferLimit(512 << 20, 64 << 20); }
uint64_t StreamsMax() { return BufferLimit(50'000, 2000); }

absl::StatusCode GrpcCodeOf(const absl::Status& status) {
  using enum absl::StatusCode;
  switch (KindOf(status)) {
    case ErrorKind::kValidation:
      return kInvalidArgument;
    case ErrorKind::kConditionFailed:
      return kFailedPrecondition;
    case ErrorKind::kTableNotFound:
    case ErrorKind::kNotFound:
      return kNotFound;
    case ErrorKind::kThrottled:
      return kResourceExhausted;
    case ErrorKind::kUnknownOutcome:
      return kUnknown;
    case ErrorKind::kDeadline:
      return kDeadlineExceeded;
    case ErrorKind::kUnavailable:
    case ErrorKind::kTableInUse:
    case ErrorKind::kConflict:
      return kUnavailable;
    case ErrorKind::kTransactionCanceled:
    case ErrorKind::kTransactionConflict:
      return kAborted;
    default:
      return status.code();
  }
}

absl::Status ServerIsStopping() { return absl::UnavailableError("The server is stopping."); }

}  // namespace

ServedCall::ServedCall(Start start, KeyValueShard& shard)
    : start_(std::move(start)),
      shard_(shard),
      client_(std::make_shared<CallerClient>(shard, start_.guard)),
      began_(runtime().clock().Now()) {
  if (start_.is_stream) {
    ++start_.totals->streams;
  } else {
    Hold(start_.request_bytes + kBesideCallBytes);
  }
}

ServedCall::~ServedCall() {
  if (start_.is_stream) --start_.totals->streams;
  start_.totals->held_bytes -= held_bytes_;
  start_.totals->unread_bytes -= unread_bytes_;
}

void ServedCall::Hold(uint64_t bytes) {
  held_bytes_ += bytes;
  start_.totals->held_bytes += bytes;
}

absl::Status ServedCall::Admit() const {
  const KeyValueTotals& totals = *start_.totals;
  if (totals.is_refusing) return ServerIsStopping();
  if (start_.is_stream ? totals.streams > StreamsMax() : totals.held_bytes > HeldBytesMax()) {
    return absl::ResourceExhaustedError(start_.is_stream
                                            ? "The server has too many watches and waiters."
                                            : "Too many calls wait for their answers.");
  }
  if (shard_.path().cluster_version() == 0)
    return absl::UnavailableError("The server does not know the cluster yet.");
  return client_->Authenticate();
}

void ServedCall::OpenTable(absl::string_view name, const key_value::TableShape& shape,
                           bool may_create, absl::AnyInvocable<void(TableHandle, bool)> then) {
  if (name.empty()) return Finish(absl::InvalidArgumentError("the request names no bucket"));
  if (model::IsReservedTable(name))
    return Finish(absl::InvalidArgumentError(model::kTableIsReserved));
  key_value::OpenTableAsync(
      *client_, runtime(), name, shape, may_create,
      [self = shared_from_this(), table = client_->Table(name),
       next = std::move(then)](const absl::StatusOr<key_value::OpenedTable>& opened) mutable {
        opened.ok() ? next(std::move(table), opened->has_sort_key) : self->Finish(opened.status());
      });
}

void ServedCall::OpenBucket(absl::string_view name, absl::AnyInvocable<void(BucketHandle)> then) {
  OpenTable(name, key_value::BucketShape(/*must_be_ordered=*/false), /*may_create=*/false,
            [this, next = std::move(then)](TableHandle table, bool is_ordered) mutable {
              next(key_value::Handles::Bucket(std::move(table), runtime(), is_ordered));
            });
}

// A large response counts until its call has ended, because the caller may not read it.
void ServedCall::Reply(const google::protobuf::MessageLite& response) {
  std::string bytes = response.SerializeAsString();
  if (bytes.size() > kBesideCallBytes && start_.totals->held_bytes > HeldBytesMax())
    return End(absl::ResourceExhaustedError("Too many answers wait to be sent."));
  Hold(bytes.size());
  start_.call->Send(std::move(bytes));
  End(absl::OkStatus());
}

void ServedCall::Finish(const absl::Status& status) {
  if (status.ok() && !start_.is_stream) return Reply(kv::v1::Done());
  End(absl::Status(GrpcCodeOf(status), status.message()));
}

void ServedCall::End(const absl::Status& status) {
  if (std::exchange(has_ended_, true)) return;
  Count(status.code());
  start_.call->Finish(status);
  if (on_end_) runtime().Post([self = shared_from_this()] { self->RunOnEnd(); });
}

// A stream counts with its first message.
void ServedCall::Count(absl::StatusCode code) {
  if (std::exchange(is_counted_, true)) return;
  start_.totals->metrics.Record(start_.method, static_cast<size_t>(code),
                                HolderElapsed(began_, runtime().clock().Now()));
}

bool ServedCall::Send(const google::protobuf::MessageLite& message) {
  if (has_ended_) return false;
  std::string bytes = message.SerializeAsString();
  if (bytes.size() > kBesideCallBytes && start_.totals->unread_bytes > HeldBytesMax() / 4) {
    End(absl::ResourceExhaustedError("Too many messages of watches wait to be read."));
    return false;
  }
  start_.totals->unread_bytes += bytes.size();
  unread_bytes_ += bytes.size();
  last_sent_ = runtime().clock().Now();
  Count(absl::StatusCode::kOk);
  if (start_.call->Send(std::move(bytes))) return true;
  End(absl::UnavailableError("The client does not read its stream."));
  return false;
}

bool ServedCall::MaySend() {
  if (start_.call->queued_bytes() == 0) return true;
  wants_idle_ = true;
  return start_.call->queued_bytes() == 0;
}

bool ServedCall::IsHeartbeatDue() const {
  return !is_counted_ || WaiterElapsed(last_sent_, runtime().clock().Now()) >= kHeartbeatPauseMin;
}

bool ServedCall::MayContinue(const data::v1::Request& read, bool reveals) {
  if (has_ended_) return false;
  const absl::Status status =
      start_.totals->is_refusing ? ServerIsStopping() : client_->AuthorizeSharedRead(read, reveals);
  if (!status.ok()) Finish(status);
  return status.ok();
}

void ServedCall::Follow(Task on_end, Task on_idle) {
  on_end_ = std::move(on_end);
  on_idle_ = std::move(on_idle);
  if (has_ended_) runtime().Post([self = shared_from_this()] { self->RunOnEnd(); });
}

void ServedCall::RunOnEnd() {
  on_idle_ = nullptr;
  if (on_end_) std::exchange(on_end_, nullptr)();
}

void ServedCall::NoteSendIdle() {
  start_.totals->unread_bytes -= unread_bytes_.exchange(0);
  if (!wants_idle_.exchange(false)) return;
  shard_.Post([self = shared_from_this()] {
    if (self->on_idle_) self->on_idle_();
  });
}

void ServedCall::NoteEnd() {
  if (!start_.is_stream) return;
  shard_.Post([self = shared_from_this()] { self->End(absl::CancelledError()); });
}

}  // namespace ringleader::gateway
