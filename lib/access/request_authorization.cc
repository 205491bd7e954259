#include "access/request_authorization.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "access/identity/errors.h"
#include "access/item_keys.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/crypto/digest.h"
#include "model/bucket_keys.h"
#include "model/error.h"
#include "model/large_items.h"
#include "model/table_schema.h"

namespace ringleader::access {
namespace {

using data::v1::Request;

// Returns nothing for an operation that does not address items.
absl::string_view ItemAction(const Request& request, absl::string_view operation) {
  const bool is_partiql = absl::StrContains(operation, "Execute");
  const bool is_batch_write = operation == "BatchWriteItem";
  switch (request.operation_case()) {
    case Request::kGet:
      if (operation == "BatchGetItem") return "dynamodb:BatchGetItem";
      return is_partiql ? "dynamodb:PartiQLSelect" : "dynamodb:GetItem";
    case Request::kQuery:
      if (key_value::IsHashedPrefixQuery(request)) return "dynamodb:Scan";
      return is_partiql ? "dynamodb:PartiQLSelect" : "dynamodb:Query";
    case Request::kScan:
      return is_partiql ? "dynamodb:PartiQLSelect" : "dynamodb:Scan";
    case Request::kSearch:
      return "dynamodb:SearchVectors";
    case Request::kCheck:
      return is_partiql ? "dynamodb:PartiQLSelect" : "dynamodb:ConditionCheckItem";
    case Request::kPut:
      if (is_batch_write) return "dynamodb:BatchWriteItem";
      return is_partiql ? "dynamodb:PartiQLInsert" : "dynamodb:PutItem";
    case Request::kDelete:
      if (is_batch_write) return "dynamodb:BatchWriteItem";
      return is_partiql ? "dynamodb:PartiQLDelete" : "dynamodb:DeleteItem";
    case Request::kUpdate:
      return is_partiql ? "dynamodb:PartiQLUpdate" : "dynamodb:UpdateItem";
    default:
      return {};
  }
}

const std::string& IndexOf(const Request& request) {
  if (request.has_search()) return request.search().index_name();
  return request.has_query() ? request.query().index_name() : request.scan().index_name();
}

const v1::Catalog::Keys* KeysOf(const v1::Catalog::Table* table, absl::string_view index) {
  if (table == nullptr) return nullptr;
  for (const v1::Catalog::Keys& keys : table->keys()) {
    if (keys.index() == index) return &keys;
  }
  return nullptr;
}

bool TestsItems(const policy::KeySet& used) {
  return used.Has(policy::Key::kLeadingKeys) || used.Has(policy::Key::kAttributes);
}

// `used` has the keys that the policies of the caller and of the table read.
absl::StatusOr<policy::Context> ContextOf(const policy::KeySet& used, const Request& request,
                                          const v1::Catalog::Table* table, const ApiCall& api) {
  policy::Context context;
  if (used.empty()) return context;
  AddOptionKeys(request, context);
  const absl::string_view by_default = request.wants_capacity() ? "INDEXES" : "NONE";
  context.Add(policy::Key::kReturnConsumedCapacity,
              std::string(api.consumed_capacity.empty() ? by_default : api.consumed_capacity));
  if (TestsItems(used)) {
    RETURN_IF_ERROR(AddItemKeys(request, KeysOf(table, IndexOf(request)), context));
  }
  return context;
}

absl::Status Unlisted(const Catalog& catalog, uint64_t id) {
  if (!catalog.IsBehind(id)) return Error(Code::kNoSuchEntity, "Requested resource not found");
  return Error(Code::kUnavailable, "This process does not know the table or stream yet.");
}

// A name with a slash could pass for an index or a stream of another table.
absl::Status CheckNames(const Request& request) {
  if (!request.has_table_id()) {
    RETURN_IF_ERROR(model::ValidateName(request.table_name(), "TableName"));
  }
  const std::string& index = IndexOf(request);
  return index.empty() ? absl::OkStatus() : model::ValidateName(index, "IndexName");
}

void RecordDataEvent(Authorizer& authorizer, const CallerPtr& caller, absl::string_view action,
                     policy::Resource resource, std::string key_json) {
  authorizer.trail().RecordUsage({.caller = caller,
                                  .action = std::string(action),
                                  .resource = std::move(resource),
                                  .key_json = std::move(key_json),
                                  .is_read_only = IsReadOnlyAction(action),
                                  .is_data = true});
}

// `transaction` is the value of dynamodb:EnclosingOperation, or empty.
absl::Status AuthorizeItem(Authorizer& authorizer, const CallerPtr& caller, Request& request,
                           const ApiCall& api, absl::string_view transaction) {
  const absl::string_view action = ItemAction(request, api.operation);
  if (action.empty()) return model::ValidationError("The request names no operation on items");
  const Snapshot& snapshot = *caller->snapshot();
  const v1::Catalog::Table* table = request.has_table_id()
                                        ? snapshot.catalog->FindTable(request.table_id())
                                        : snapshot.catalog->FindTable(request.table_name());
  if (table == nullptr && !caller->is_root()) {
    if (request.has_table_id()) return Unlisted(*snapshot.catalog, request.table_id());
    RETURN_IF_ERROR(CheckNames(request));
    if (TestsItems(caller->used_keys())) {
      return Error(Code::kUnavailable, "This process knows no table ", request.table_name(), ".");
    }
  }
  const std::string& name = table == nullptr ? request.table_name() : table->name();
  if (model::IsReservedTable(name)) return model::ValidationError(model::kTableIsReserved);
  if (!IndexOf(request).empty()) RETURN_IF_ERROR(CheckNames(request));
  policy::Resource resource = TableResource(name, IndexOf(request));
  const ResourceRules* rules = snapshot.catalog->RulesOf(resource);
  const policy::KeySet used = caller->KeysFor(rules);
  ASSIGN_OR_RETURN(policy::Context context, ContextOf(used, request, table, api));
  if (!transaction.empty()) context.Add(policy::Key::kEnclosingOperation, std::string(transaction));
  RETURN_IF_ERROR(
      authorizer.Authorize(caller, action, resource, std::move(context), /*is_data=*/true));
  if (snapshot.records->audits_tables() && snapshot.records->IsAudited(name)) {
    const v1::Catalog::Keys* keys = KeysOf(table, "");
    RecordDataEvent(authorizer, caller, action, std::move(resource),
                    keys == nullptr ? "" : KeyJsonOf(request, *keys));
  }
  const bool depends_on_table = TestsItems(used) || used.Has(policy::Key::kResourceTag) ||
                                (rules != nullptr && rules->policy != nullptr);
  if (table != nullptr && depends_on_table) request.set_table_id(table->id());
  return absl::OkStatus();
}

absl::Status AuthorizeActions(Authorizer& authorizer, const CallerPtr& caller,
                              google::protobuf::RepeatedPtrField<Request>& actions,
                              const ApiCall& api, absl::string_view native_name) {
  constexpr int kActionsMax = 100;
  if (actions.size() > kActionsMax) {
    return model::ValidationError("A transaction has at most 100 actions");
  }
  for (Request& action : actions) {
    action.clear_session();
    RETURN_IF_ERROR(AuthorizeItem(authorizer, caller, action, api,
                                  api.operation.empty() ? native_name : api.operation));
    if (action.reserving() == data::v1::RESERVING_NONE || !action.has_get()) continue;
    // A reservation makes the key's writers wait.
    Request update = action;
    update.mutable_update()->set_key(action.get().key());
    RETURN_IF_ERROR(AuthorizeItem(authorizer, caller, update, api, ""));
  }
  return absl::OkStatus();
}

// The catalog does not list archives, so no client can read one.
absl::Status AuthorizeStreamRead(Authorizer& authorizer, const CallerPtr& caller,
                                 const Request& request, const ApiCall& api) {
  const Snapshot& snapshot = *caller->snapshot();
  const data::v1::ReadChanges& read = request.read_changes();
  const v1::Catalog::Stream* stream = snapshot.catalog->FindStream(read.stream());
  if (stream == nullptr || stream->table_id() != read.table()) {
    return Unlisted(*snapshot.catalog, read.stream());
  }
  const std::string action =
      absl::StrCat("dynamodb:", api.operation.empty() ? "GetRecords" : api.operation);
  policy::Context context;
  AddOptionKeys(request, context);
  const v1::Catalog::Table* const table = snapshot.catalog->FindTable(read.table());
  RETURN_IF_ERROR(AddItemKeys(request, read.has_prefix() ? KeysOf(table, "") : nullptr, context));
  RETURN_IF_ERROR(authorizer.Authorize(caller, action, StreamResource(*stream), std::move(context),
                                       /*is_data=*/true));
  if (snapshot.records->IsAudited(stream->table_name())) {
    RecordDataEvent(authorizer, caller, action, StreamResource(*stream), "");
  }
  return absl::OkStatus();
}

// All processes must compute the same value, so the formula may not change. Never returns 0.
uint64_t BindToPrincipal(const Caller& caller, uint64_t number) {
  std::string input(caller.principal_id());
  PutFixed64(number, input);
  return std::max<uint64_t>(LoadFixed64(crypto::Sha256(input).data()), 1);
}

// No principal can name another's call, and so obtain its outcome or suppress its write. This
// formula may not change either.
void BindCallToPrincipal(const Caller& caller, data::v1::Call& call) {
  std::string input(caller.principal_id());
  PutFixed64(call.id_high(), input);
  PutFixed64(call.id_low(), input);
  const std::string digest = crypto::Sha256(input);
  call.set_id_high(LoadFixed64(digest.data()));
  call.set_id_low(LoadFixed64(digest.data() + sizeof(uint64_t)));
}

}  // namespace

absl::Status AuthorizeRequest(Authorizer& authorizer, const CallerPtr& caller, Request& request,
                              const ApiCall& api) {
  request.clear_unmetered();
  request.clear_relayed();
  if (request.has_stamp() || request.scan().has_stamped()) {
    return authorizer.Deny(caller, "ringleader:WriteReplica", {},
                           "because only coordinators may use stamps", /*is_data=*/true);
  }
  if (request.session().session() != 0) {
    request.mutable_session()->set_session(BindToPrincipal(*caller, request.session().session()));
  }
  if (request.has_call()) BindCallToPrincipal(*caller, *request.mutable_call());
  switch (request.operation_case()) {
    case Request::kTransactWrite:
      request.mutable_transact_write()->set_principal(BindToPrincipal(*caller, 0));
      return AuthorizeActions(authorizer, caller,
                              *request.mutable_transact_write()->mutable_actions(), api,
                              "TransactWriteItems");
    case Request::kTransactGet:
      return AuthorizeActions(authorizer, caller, *request.mutable_transact_get()->mutable_gets(),
                              api, "TransactGetItems");
    case Request::kReadChanges:
      return AuthorizeStreamRead(authorizer, caller, request, api);
    case Request::kInternal:
    case Request::kDeliverIndex:
      return authorizer.Deny(
          caller, request.has_internal() ? "ringleader:Internal" : "ringleader:DeliverIndex", {},
          "because only nodes may send this operation", /*is_data=*/true);
    default:
      return AuthorizeItem(authorizer, caller, request, api, "");
  }
}

bool MayLease(const Caller& caller, const Request& get) {
  if (caller.is_root()) return true;
  const Catalog& catalog = *caller.snapshot()->catalog;
  const v1::Catalog::Table* table = catalog.FindTable(get.table_id());
  if (table == nullptr) return false;
  const policy::Resource resource = TableResource(table->name());
  // A renewal covers all items of a partition, so it cannot repeat a verdict that may change.
  const policy::KeySet used = caller.KeysFor(catalog.RulesOf(resource));
  if (used.Has(policy::Key::kCurrentTime) || used.Has(policy::Key::kEpochTime) ||
      used.Has(policy::Key::kMfaAge)) {
    return false;
  }
  absl::StatusOr<policy::Context> context = ContextOf(used, get, table, {});
  return context.ok() && caller.Evaluate("ringleader:Lease", resource, *std::move(context),
                                         /*now_s=*/0) == policy::Effect::kAllow;
}

data::v1::Response RefusalResponse(uint64_t request_id, const absl::Status& status) {
  constexpr uint32_t kRetryAfterMs = 25;
  data::v1::Response response;
  response.set_id(request_id);
  response.set_message(std::string(status.message()));
  if (absl::IsUnavailable(status)) {
    response.set_error(data::v1::ERROR_UNAVAILABLE);
    response.set_retry_after_ms(kRetryAfterMs);
    return response;
  }
  response.set_error(absl::IsUnauthenticated(status)   ? data::v1::ERROR_UNAUTHENTICATED
                     : absl::IsInvalidArgument(status) ? data::v1::ERROR_VALIDATION
                     : absl::IsNotFound(status)        ? data::v1::ERROR_TABLE_NOT_FOUND
                                                       : data::v1::ERROR_PERMISSION_DENIED);
  return response;
}

}  // namespace ringleader::access
