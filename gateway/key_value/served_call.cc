#include "gateway/key_value/served_call.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "access/request_authorization.h"
#include "client/calls/errors.h"
#include "client/protocol/call_attempts.h"
#include "common/probes/mutants.h"
#include "model/large_items.h"
#include "model/token.h"

namespace ringleader::gateway {
namespace {

// A stream's charge includes one small message, so only larger ones count as unread.
constexpr uint64_t kSmallMessageBytesMax = 4 << 10;
// A stream's reads and waits repeat each second, and may be a little early.
constexpr Duration kHeartbeatPauseMin = std::chrono::milliseconds(700);
constexpr Duration kRoomPause = std::chrono::milliseconds(50);
// The receipts order the writes of a call by one number. An Increment has the most writes.
constexpr uint32_t kWritesPerAttempt = 128;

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

serving::TableResult TableResultOfCode(absl::StatusCode code) {
  using enum absl::StatusCode;
  if (code == kOk) return serving::TableResult::kOk;
  if (code == kResourceExhausted) return serving::TableResult::kThrottled;
  const bool is_ours = code == kUnknown || code == kDeadlineExceeded || code == kUnavailable ||
                       code == kInternal || code == kDataLoss;
  return is_ours ? serving::TableResult::kServerError : serving::TableResult::kClientError;
}

absl::Status LibraryErrorOf(const absl::Status& refusal) {
  return refusal.ok() ? refusal : client::StatusOfResponse(access::RefusalResponse(0, refusal));
}

}  // namespace

ServedCall::ServedCall(Start start, KeyValueShard& shard)
    : start_(std::move(start)), shard_(shard), state_(shard.parts().state) {
  ++(start_.kind == kStream ? state_->streams : state_->unary_calls);
}

absl::Status ServedCall::CheckMayBegin(access::CallGuard* guard) const {
  if (state_->is_refusing) return ServerIsStopping();
  if (shard_.path().cluster_version() == 0)
    return absl::UnavailableError("The server does not know the cluster yet.");
  return guard == nullptr ? absl::OkStatus() : guard->Authenticate(kDataAction).status();
}

absl::Status ServedCall::Refusal() const {
  if (start_.kind == kStream) {
    return absl::ResourceExhaustedError(
        "The server has no memory left for watches and waiters. Use another, or raise its "
        "--memory.");
  }
  return call_->IsAbandoned(start_.patience)
             ? absl::DeadlineExceededError("The call has waited until its deadline.")
             : absl::ResourceExhaustedError("The server is overloaded with such calls.");
}

void ServedCall::Begin(Batch batch, std::shared_ptr<access::CallGuard> guard, Task on_started) {
  const ServedCall& first = *batch.calls.front().first;
  KeyValueShard& shard = first.shard_;
  const Kind kind = first.start_.kind;
  const absl::Status may_begin = first.CheckMayBegin(guard.get());
  RequestAdmission::Arrival& arrival = batch.arrival;
  arrival.requests = static_cast<uint32_t>(batch.calls.size());
  arrival.timeout = Duration(0);
  for (const auto& [each, serve] : batch.calls)
    arrival.timeout = std::max(arrival.timeout, each->start_.patience.timeout);
  if (arrival.requests == 1) arrival.has_left = first.start_.patience.has_left;
  if (kind == kStream) arrival.body_bytes += kSmallMessageBytesMax;
  auto handler = [&shard, may_begin, calls = std::move(batch.calls), then = std::move(on_started)](
                     const std::shared_ptr<GatewayCall>& call, bool is_admitted) mutable {
    for (const auto& [each, serve] : calls) each->call_ = call;
    if (may_begin.ok() && is_admitted) {
      return shard.Post([admitted = std::move(calls), last = std::move(then)]() mutable {
        for (auto& [each, serve] : admitted) std::exchange(serve, nullptr)(each);
        if (last) std::move(last)();
      });
    }
    for (const auto& [each, serve] : calls)
      each->Finish(may_begin.ok() ? each->Refusal() : may_begin);
    if (then) std::move(then)();
  };
  GatewayCall::Run(shard.parts().calls,
                   {.protocol = "kv",
                    .arrival = std::move(arrival),
                    .identity = {.guard = std::move(guard)},
                    .policy = kind == kStream ? CallPolicy::kLasting : CallPolicy::kThrottled,
                    .is_read = kind != kWrite,
                    .is_queued = may_begin.ok()},
                   shard.path().executor(), std::move(handler));
}

// All servers must compute the same id, so the formula may not change.
void ServedCall::SetId(absl::string_view identity, uint32_t attempt, bool is_batch) {
  if (MUTANT("key-value-call-is-unnamed")) return;
  const uint32_t counted = std::min(attempt, client::kUncountedAttempt / kWritesPerAttempt - 1);
  id_ = {model::Xxh64(identity, 1), model::Xxh64(identity, 2),
         counted == 0 ? client::kUncountedAttempt : counted * kWritesPerAttempt};
  is_batch_ = is_batch;
}

std::string ServedCall::Identity() const {
  if (guard() == nullptr) return "trusted";
  const absl::StatusOr<access::CallerPtr> caller = guard()->Authenticate("");
  return caller.ok() ? (*caller)->identity().SerializeAsString() : "";
}

void ServedCall::NameWrite(data::v1::Request& write) {
  const uint32_t earlier = writes_++;
  is_batch_ ? id_.Name(write, earlier) : id_.Name(write, 0, earlier);
  if (write.call().attempt() == kWritesPerAttempt && MUTANT("key-value-first-attempt-is-new"))
    write.mutable_call()->set_attempt(client::kCollidingFirstAttempt);
}

void ServedCall::Execute(data::v1::Request request, client::ResponseCallback done) {
  if (id_.attempt != 0 && serving::TableAccessOf(request) == serving::TableAccess::kWrite)
    NameWrite(request);
  shard_.Execute(*call_, start_.patience, std::move(request), std::move(done));
}

key_value::OpenedTable ServedCall::Table(absl::string_view name) {
  return {shared_from_this(), runtime(), name};
}

void ServedCall::OpenTable(absl::string_view name, const key_value::TableShape& shape,
                           bool may_create, Opened then) {
  if (name.empty()) return Finish(absl::InvalidArgumentError("the request names no bucket"));
  if (model::IsReservedTable(name))
    return Finish(absl::InvalidArgumentError(model::kTableIsReserved));
  key_value::OpenTableAsync(Table(name), shape, may_create,
                            [self = shared_from_this(), next = std::move(then)](
                                const absl::StatusOr<key_value::OpenedTable>& opened) mutable {
                              opened.ok() ? next(*opened) : self->Finish(opened.status());
                            });
}

void ServedCall::OpenBucket(absl::string_view name, Opened then) {
  OpenTable(name, key_value::BucketShape(), /*may_create=*/false, std::move(then));
}

absl::StatusOr<access::AuditEvent> ServedCall::AuthorizeChange(absl::string_view method,
                                                               const std::string& table,
                                                               bool sets_expiry) const {
  access::Authorizer& authorizer = guard()->authorizer();
  ASSIGN_OR_RETURN(const access::CallerPtr caller, guard()->Authenticate(kDataAction));
  const access::AuditEvent event{.caller = caller,
                                 .action = absl::StrCat("dynamodb:", method),
                                 .resource = access::TableResource(table)};
  RETURN_IF_ERROR(AuthorizeEvent(&authorizer, event));
  if (sets_expiry && method == "CreateTable")
    RETURN_IF_ERROR(authorizer.Authorize(caller, "dynamodb:UpdateTimeToLive", event.resource));
  return event;
}

// Every client may see which tables exist, so DescribeTable needs no permission here.
void ServedCall::CallOnTable(absl::string_view method, const std::string& table, bool sets_expiry,
                             const google::protobuf::MessageLite& request,
                             Callback<coordinator::v1::TableResponse> done) {
  using Answer = absl::StatusOr<coordinator::v1::TableResponse>;
  if (guard() != nullptr && method != "DescribeTable") {
    absl::StatusOr<access::AuditEvent> event = AuthorizeChange(method, table, sets_expiry);
    if (!event.ok()) return done(LibraryErrorOf(event.status()));
    done = [&trail = guard()->authorizer().trail(), own = runtime().shared_from_this(),
            change = *std::move(event), reply = std::move(done)](const Answer& answer) mutable {
      change.SetError(answer.status());
      trail.RecordChange(change, [own, answer, later = std::move(reply)]() mutable {
        own->Post([answer, now = std::move(later)]() mutable { now(answer); });
      });
    };
  }
  DataPath& path = shard_.path();
  path.admin().Call(method, request, path.router().options().timeout, std::move(done));
}

// Only reads have large responses, so the caller can repeat a refused one. A large response counts
// until its call has ended, because the caller may not read it.
void ServedCall::Reply(const google::protobuf::MessageLite& response, absl::StatusCode outcome) {
  if (has_ended_) return;
  if (outcome != absl::StatusCode::kOk) Count(outcome);
  const size_t bytes = response.ByteSizeLong();
  if (bytes > kSmallMessageBytesMax) {
    if (!start_.reader->MakeRoom())
      return End(absl::ResourceExhaustedError("Too many answers wait to be read."));
    has_unread_ = !start_.is_shared;
    if (has_unread_) start_.reader->Set(bytes);
  }
  start_.call->Send(response.SerializeAsString());
  End(absl::OkStatus(), bytes);
}

void ServedCall::Finish(const absl::Status& status) {
  if (status.ok() && start_.kind != kStream) return Reply(kv::v1::Done());
  End(absl::Status(GrpcCodeOf(status), status.message()));
}

void ServedCall::End(const absl::Status& status, uint64_t response_bytes) {
  if (std::exchange(has_ended_, true)) return;
  const std::string error = status.ok() ? "" : absl::StatusCodeToString(status.code());
  call_->End({TableResultOfCode(status.code()), response_bytes, error});
  CountForService(status.code());
  start_.call->Finish(status);
  if (on_end_) runtime().Post([self = shared_from_this()] { self->RunOnEnd(); });
}

void ServedCall::CountForService(absl::StatusCode code) {
  if (!std::exchange(is_counted_, true))
    state_->metrics.Record(start_.kind, static_cast<size_t>(code), call_->Elapsed());
}

// A stream counts with its first message, and a commit before it reports a failure. Neither is ever
// in a batch with others.
void ServedCall::Count(absl::StatusCode code) {
  CountForService(code);
  call_->Count({.result = TableResultOfCode(code)});
}

bool ServedCall::Send(const google::protobuf::MessageLite& message) {
  if (has_ended_) return false;
  std::string bytes = message.SerializeAsString();
  if (bytes.size() > kSmallMessageBytesMax && !start_.is_shared) has_unread_ = true;
  last_sent_ = runtime().clock().Now();
  Count(absl::StatusCode::kOk);
  const bool is_queued = start_.call->Send(std::move(bytes));
  CountUnread();
  if (!is_queued) End(absl::UnavailableError("The client does not read its stream."));
  return is_queued;
}

void ServedCall::CountUnread() {
  if (!has_unread_) return;
  MutexLock lock(unread_mutex_);
  const uint64_t bytes = start_.call->queued_bytes();
  start_.reader->Set(bytes > kSmallMessageBytesMax ? bytes : 0);
}

bool ServedCall::MaySend() {
  if (start_.call->queued_bytes() != 0) {
    wants_idle_ = true;
    if (start_.call->queued_bytes() != 0) return false;
  }
  if (awaits_room_) return false;
  if (start_.reader->MakeRoom()) return true;
  awaits_room_ = true;
  runtime().executor().PostAfter(kRoomPause, [self = shared_from_this()] {
    self->awaits_room_ = false;
    if (self->on_idle_) self->on_idle_();
  });
  return false;
}

bool ServedCall::IsHeartbeatDue() const {
  return !is_counted_ || WaiterElapsed(last_sent_, runtime().clock().Now()) >= kHeartbeatPauseMin;
}

absl::Status ServedCall::AuthorizeSharedRead(const data::v1::Request& read, bool reveals) {
  if (guard() == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const access::CallerPtr caller, guard()->Authenticate(kDataAction));
  if (std::exchange(verified_reader_, caller) == caller && !reveals) return absl::OkStatus();
  data::v1::Request copy = read;
  return LibraryErrorOf(call_->Authorize(copy));
}

bool ServedCall::MayContinue(const data::v1::Request& read, bool reveals) {
  if (has_ended_) return false;
  const absl::Status status =
      state_->is_refusing ? ServerIsStopping() : AuthorizeSharedRead(read, reveals);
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
  CountUnread();
  if (!wants_idle_.exchange(false)) return;
  shard_.Post([self = shared_from_this()] {
    if (self->on_idle_) self->on_idle_();
  });
}

void ServedCall::NoteEnd() {
  --(start_.kind == kStream ? state_->streams : state_->unary_calls);
  if (has_unread_) start_.reader->Set(0);
  if (start_.kind != kStream) return;
  shard_.Post([self = shared_from_this()] { self->End(absl::CancelledError()); });
}

}  // namespace ringleader::gateway
