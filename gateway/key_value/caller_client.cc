#include "gateway/key_value/caller_client.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "access/request_authorization.h"
#include "client/errors.h"
#include "client/protocol/call_attempts.h"
#include "common/probes/mutants.h"
#include "model/large_items.h"
#include "model/token.h"

namespace ringleader::gateway {
namespace {

constexpr absl::string_view kKeyValueAction = "ringleader:Data";
// The receipts order the writes of a call by one number. An Increment has the most writes.
constexpr uint32_t kWritesPerAttempt = 128;

bool NamesReservedTable(const data::v1::Request& request) {
  return model::IsReservedTable(request.table_name()) ||
         std::ranges::any_of(request.transact_write().actions(), NamesReservedTable);
}

absl::Status LibraryErrorOf(const absl::Status& refusal) {
  return refusal.ok() ? refusal : client::StatusOfResponse(access::RefusalResponse(0, refusal));
}

}  // namespace

absl::Status CallerClient::WouldBlock() {
  return MakeError(ErrorKind::kInternal, "a gateway's worker cannot wait");
}

void CallerClient::CheckMayWait() const { CHECK(false) << WouldBlock().message(); }

// All servers must compute the same id, so the formula may not change.
void CallerClient::NameCall(absl::string_view identity, uint32_t attempt, bool is_batch) {
  if (MUTANT("key-value-call-is-unnamed")) return;
  call_ = NamedCall{model::Xxh64(identity, 1), model::Xxh64(identity, 2),
                    std::min(attempt, client::kUncountedAttempt / kWritesPerAttempt - 1), is_batch};
}

// A transaction's token recognizes its commit, and the receipt its cancellation.
void CallerClient::NameWrite(data::v1::Request& write) {
  const uint32_t position = call_->writes++;
  const uint32_t step = call_->is_batch ? 0 : position;
  data::v1::Call& call = *write.mutable_call();
  call.set_id_high(call_->id_high);
  call.set_id_low(call_->id_low + (call_->is_batch ? position : 0));
  const uint32_t first =
      call_->attempt == 0 ? client::kUncountedAttempt : call_->attempt * kWritesPerAttempt;
  call.set_attempt(first + step);
  if (call_->attempt == 1 && step == 0 && MUTANT("key-value-first-attempt-is-new"))
    call.set_attempt(client::kCollidingFirstAttempt);
  if (write.has_transact_write()) {
    write.mutable_transact_write()->set_request_token(
        absl::StrCat("kv:", absl::Hex(call_->id_high), ":", absl::Hex(call_->id_low)));
  }
}

absl::Status CallerClient::Authenticate() const {
  return guard_ == nullptr ? absl::OkStatus() : guard_->Authenticate(kKeyValueAction).status();
}

std::optional<data::v1::Response> CallerClient::Authorize(data::v1::Request& request) const {
  absl::Status status;
  if (NamesReservedTable(request)) {
    status = absl::InvalidArgumentError(model::kTableIsReserved);
  } else if (guard_ != nullptr) {
    const absl::StatusOr<access::CallerPtr> caller = guard_->Authenticate(kKeyValueAction);
    status = caller.ok() ? access::AuthorizeRequest(guard_->authorizer(), *caller, request)
                         : caller.status();
  }
  return status.ok() ? std::nullopt : std::optional(access::RefusalResponse(0, status));
}

absl::Status CallerClient::AuthorizeSharedRead(const data::v1::Request& read, bool reveals) {
  if (guard_ == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const access::CallerPtr caller, guard_->Authenticate(kKeyValueAction));
  if (std::exchange(reader_, caller) == caller && !reveals) return absl::OkStatus();
  data::v1::Request copy = read;
  return LibraryErrorOf(access::AuthorizeRequest(guard_->authorizer(), caller, copy));
}

void CallerClient::Execute(data::v1::Request request, client::ResponseCallback done) {
  if (call_.has_value() && !request.has_get() && !request.has_query() && !request.has_scan())
    NameWrite(request);
  if (std::optional<data::v1::Response> refusal = Authorize(request))
    return done(*std::move(refusal));
  shard_.Execute(std::move(request), [self = shared_from_this(), reply = std::move(done)](
                                         data::v1::Response response) mutable {
    // An earlier attempt has committed. Its actions differ in the time of day that they contain.
    if (response.error() == data::v1::ERROR_TOKEN_MISMATCH) response.Clear();
    reply(std::move(response));
  });
}

absl::StatusOr<access::AuditEvent> CallerClient::AuthorizeTableChange(absl::string_view method,
                                                                      const std::string& table,
                                                                      bool sets_expiry) const {
  ASSIGN_OR_RETURN(const access::CallerPtr caller, guard_->Authenticate(kKeyValueAction));
  std::vector<std::string> actions;
  if (method == "CreateTable") actions.emplace_back("dynamodb:CreateTable");
  if (sets_expiry) actions.emplace_back("dynamodb:UpdateTimeToLive");
  const access::AuditEvent event{
      .caller = caller, .action = actions.at(0), .resource = access::TableResource(table)};
  for (const std::string& action : actions)
    RETURN_IF_ERROR(guard_->authorizer().Authorize(caller, action, event.resource));
  RETURN_IF_ERROR(guard_->authorizer().trail().CheckMayChange(*caller));
  return event;
}

// Every client may see which tables exist, so DescribeTable needs no permission here.
void CallerClient::CallOnTable(absl::string_view method, const std::string& table, bool sets_expiry,
                               const google::protobuf::MessageLite& request,
                               Callback<coordinator::v1::TableResponse> done) {
  using Answer = absl::StatusOr<coordinator::v1::TableResponse>;
  if (guard_ != nullptr && method != "DescribeTable") {
    absl::StatusOr<access::AuditEvent> event = AuthorizeTableChange(method, table, sets_expiry);
    if (!event.ok()) return done(LibraryErrorOf(event.status()));
    done = [&trail = guard_->authorizer().trail(), runtime = shard_.runtime().shared_from_this(),
            change = *std::move(event), reply = std::move(done)](const Answer& answer) mutable {
      change.SetError(answer.status());
      trail.RecordChange(change, [runtime, answer, later = std::move(reply)]() mutable {
        runtime->Post([answer, now = std::move(later)]() mutable { now(answer); });
      });
    };
  }
  DataPath& path = shard_.path();
  path.admin().Call(method, request, path.router().options().timeout, std::move(done));
}

}  // namespace ringleader::gateway
