#include "gateway/dynamodb/backend.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/protocol/timing.h"
#include "client/routing/request_key.h"
#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "dynamodb/errors.h"
#include "gateway/calls/gateway_call.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/sdk_call.h"
#include "gateway/workers/data_path.h"
#include "model/error_cause.h"
#include "model/item_codec.h"
#include "model/json.h"
#include "ringleader/error.h"

namespace ringleader::dynamodb {
namespace {

constexpr Duration kCatalogTimeout = std::chrono::seconds(10);
constexpr Duration kRecallTableAfter = std::chrono::seconds(3);
constexpr Duration kMapWaitMax = std::chrono::seconds(4);
constexpr uint32_t kLeaderReadTimeoutMs = 1000;

// DynamoDB does not name the table in the errors of item operations.
absl::Status NoSuchTable() {
  return ApiError(ErrorType::kResourceNotFound, "Requested resource not found");
}

absl::Status FailedCondition(const data::v1::Response& response) {
  std::string json;
  if (!response.item().empty()) {
    ASSIGN_OR_RETURN(const model::Item item, model::DecodeItem(response.item()));
    model::AppendJson(item, &json);
  }
  return ConditionFailed(json);
}

// DynamoDB has no throttling reason for a full queue or a full disk.
absl::Status ThrottlingError(const data::v1::Response& response) {
  const bool is_provisioned = response.throttling() == data::v1::THROTTLING_PROVISIONED;
  const ErrorType type =
      is_provisioned ? ErrorType::kProvisionedThroughputExceeded : ErrorType::kThrottling;
  if (response.throttled_table().empty()) return ApiError(type, response.message());
  const std::string& index = response.throttled_index();
  return Throttled(
      type, response.message(),
      absl::StrCat(index.empty() ? "Table" : "Index", response.throttled_reads() ? "Read" : "Write",
                   is_provisioned ? "Provisioned" : "MaxOnDemand", "ThroughputExceeded"),
      absl::StrCat(response.throttled_table(), index.empty() ? "" : "/index/", index));
}

void DeliverResponse(data::v1::Response response, Callback<data::v1::Response>& done) {
  const client::TimingScope timing(response);
  if (response.error() != data::v1::ERROR_NONE &&
      response.error() != data::v1::ERROR_TRANSACTION_CANCELED) {
    absl::Status error = DataError(response);
    if (response.is_final()) MarkFinal(error);
    return done(std::move(error));
  }
  done(std::move(response));
}

absl::Status CatalogError(const absl::Status& status, absl::string_view table) {
  switch (KindOf(status)) {
    case ErrorKind::kValidation:
      return ValidationError(status.message());
    case ErrorKind::kNotFound:
      return ApiError(ErrorType::kResourceNotFound,
                      absl::StrCat("Requested resource not found: Table: ", table, " not found"));
    case ErrorKind::kTableExists:
      return ApiError(ErrorType::kResourceInUse, absl::StrCat("Table already exists: ", table));
    case ErrorKind::kTableInUse:
      return ApiError(
          ErrorType::kResourceInUse,
          absl::StrCat("Attempt to change a resource which is still in use: ", status.message()));
    case ErrorKind::kConflict:
      return absl::AbortedError(status.message());
    case ErrorKind::kUnavailable:
      return ApiError(ErrorType::kServiceUnavailable, status.message());
    default:
      return ApiError(ErrorType::kInternalServerError, status.message());
  }
}

void SetConsistency(data::v1::Consistency consistency, data::v1::Request& request) {
  if (request.has_get()) request.mutable_get()->set_consistency(consistency);
  if (request.has_query()) request.mutable_query()->set_consistency(consistency);
  if (request.has_scan()) request.mutable_scan()->set_consistency(consistency);
}

bool ReadsGlobalIndex(const data::v1::Request& request, const client::ClusterMap& map) {
  const client::MapTable* const table = request.has_table_id()
                                            ? map.FindTable(request.table_id())
                                            : map.FindTable(request.table_name());
  if (table == nullptr) return false;
  const meta::Index* const index =
      FindIndex(table->description.schema(), client::IndexNameOf(request));
  return index != nullptr && index->global();
}

}  // namespace

absl::Status DataError(const data::v1::Response& response) {
  switch (response.error()) {
    case data::v1::ERROR_VALIDATION:
      return model::WithCause(static_cast<model::ErrorCause>(response.cause()),
                              ValidationError(response.message()));
    case data::v1::ERROR_CONDITION_FAILED:
    case data::v1::ERROR_ITEM_CHANGED:
      return FailedCondition(response);
    case data::v1::ERROR_TABLE_NOT_FOUND:
    case data::v1::ERROR_TABLE_IN_USE:
      return NoSuchTable();
    case data::v1::ERROR_TRANSACTION_CONFLICT:
      return ApiError(ErrorType::kTransactionConflict, "Transaction is ongoing for the item");
    case data::v1::ERROR_TOKEN_MISMATCH:
      return ApiError(ErrorType::kIdempotentParameterMismatch, response.message());
    case data::v1::ERROR_TRIMMED:
      return ApiError(ErrorType::kTrimmedDataAccess, response.message());
    case data::v1::ERROR_RESOURCE_EXHAUSTED:
      return ThrottlingError(response);
    case data::v1::ERROR_UNAVAILABLE:
    case data::v1::ERROR_DEADLINE:
      return ApiError(ErrorType::kServiceUnavailable, response.message());
    default:
      return ApiError(ErrorType::kInternalServerError, response.message());
  }
}

int64_t Backend::NowMs() const { return clock_.WallMicros() / 1000; }

std::shared_ptr<Backend> Backend::For(std::shared_ptr<gateway::GatewayCall> call,
                                      std::shared_ptr<const CallAccess> access,
                                      bool is_caching) const {
  auto backend = std::make_shared<Backend>(*this);
  backend->call_ = std::move(call);
  backend->access_ = std::move(access);
  backend->is_caching_ = is_caching && !MUTANT("caching-client-asks-follower");
  return backend;
}

absl::Status Backend::Authorize(data::v1::Request& request) const {
  return access_ == nullptr ? absl::OkStatus() : AccessError(call_->Authorize(request));
}

bool Backend::Hold(uint64_t bytes) { return call_ == nullptr || call_->Hold(bytes); }

bool Backend::Admit(data::v1::Request& request, Callback<data::v1::Response>& done) {
  const absl::Status status = Authorize(request);
  if (status.ok()) return true;
  if (TypeOf(status) != ErrorType::kServiceUnavailable || !request.has_table_name()) {
    done(status);
    return false;
  }
  // The authorizer cannot tell a table that does not exist from one that it has not heard of yet.
  FindTable(request.table_name(), "",
            [status,
             done = std::move(done)](const absl::StatusOr<const client::MapTable*>& table) mutable {
              done(table.ok() ? status : table.status());
            });
  return false;
}

void Backend::Execute(data::v1::Request request, Callback<data::v1::Response> done) {
  if (Admit(request, done)) Send(std::move(request), std::move(done));
}

void Backend::Read(data::v1::Request request, bool is_consistent,
                   Callback<data::v1::Response> done) {
  if (!Admit(request, done)) return;
  SendRead(std::move(request), is_consistent,
           [&bulk = bulk_,
            reply = std::move(done)](absl::StatusOr<data::v1::Response> response) mutable {
             const size_t bytes = response.ok() ? response->page().ByteSizeLong() +
                                                      response->matches().ByteSizeLong()
                                                : 0;
             if (bytes < kBulkBytesMin) return reply(std::move(response));
             bulk.Post([later = std::move(reply), page = std::move(response)]() mutable {
               later(std::move(page));
             });
           });
}

void Backend::ReadWholeItem(data::v1::Request get, bool is_consistent,
                            Callback<data::v1::Response> done) {
  if (Admit(get, done)) RunAuthorized(std::move(get), is_consistent, std::move(done));
}

void Backend::RunAuthorized(data::v1::Request request, bool is_consistent,
                            Callback<data::v1::Response> done) {
  if (!request.has_get()) return Send(std::move(request), std::move(done));
  request.mutable_get()->clear_expressions();
  SendRead(std::move(request), is_consistent, std::move(done));
}

void Backend::SendNative(data::v1::Request request, client::ResponseCallback done) {
  if (call_ == nullptr) return path_.Execute(std::move(request), std::move(done));
  call_->ExecuteAuthorized(path_, std::move(request), std::move(done));
}

void Backend::Send(data::v1::Request request, Callback<data::v1::Response> done) {
  SendNative(std::move(request), [done = std::move(done)](data::v1::Response&& response) mutable {
    DeliverResponse(std::move(response), done);
  });
}

void Backend::SendRead(data::v1::Request request, bool is_consistent,
                       Callback<data::v1::Response> done) {
  if (is_consistent || (is_caching_ && client::IndexNameOf(request).empty()))
    return Send(std::move(request), std::move(done));
  data::v1::Request first = request;
  first.set_timeout_ms(kLeaderReadTimeoutMs);
  SendNative(std::move(first), [this, request = std::move(request),
                                done = std::move(done)](data::v1::Response&& response) mutable {
    const bool was_held = response.throttling() == data::v1::THROTTLING_TABLE_QUEUE &&
                          (request.has_scan() || request.is_patient());
    if (!was_held && response.error() != data::v1::ERROR_UNAVAILABLE &&
        response.error() != data::v1::ERROR_DEADLINE)
      return DeliverResponse(std::move(response), done);
    ReadAgain(std::move(request), std::move(done));
  });
}

void Backend::ReadAgain(data::v1::Request request, Callback<data::v1::Response> done) {
  ReadMap([this, read = std::move(request),
           reply = std::move(done)](const client::ClusterMap& map) mutable {
    if (!is_caching_ || ReadsGlobalIndex(read, map))
      SetConsistency(data::v1::CONSISTENCY_EVENTUAL, read);
    Send(std::move(read), std::move(reply));
  });
}

void Backend::CallBackups(absl::string_view method, meta::BackupRequest request,
                          Callback<meta::BackupResponse> done) {
  request.set_request_id(state_.NewRequestId());
  path_.executor().Post(
      [&path = path_, method, asked = std::move(request), reply = std::move(done)]() mutable {
        path.admin().Call<meta::BackupResponse>(method, asked, kCatalogTimeout, std::move(reply));
      });
}

void Backend::FindTable(std::string name, std::string index,
                        Callback<const client::MapTable*> done) {
  path_.executor().Post(
      [this, name = std::move(name), index = std::move(index), done = std::move(done)]() mutable {
        const client::MapTable* known = path_.router().map().FindTable(name);
        if (known != nullptr && known->description.state() == meta::TABLE_STATE_ACTIVE) {
          const meta::Index* found = FindIndex(known->description.schema(), index);
          if (index.empty() || (found != nullptr && found->state() == meta::INDEX_STATE_ACTIVE))
            return done(known);
        }
        DescribeTable(name, [done = std::move(done)](
                                const absl::StatusOr<meta::TableResponse>& response) mutable {
          if (TypeOf(response.status()) == ErrorType::kResourceNotFound) return done(NoSuchTable());
          if (!response.ok()) return done(response.status());
          if (response->table().state() != meta::TABLE_STATE_ACTIVE) return done(NoSuchTable());
          const client::MapTable table{.description = response->table(),
                                       .schema = client::SchemaOf(response->table())};
          done(&table);
        });
      });
}

void Backend::ReadMap(absl::AnyInvocable<void(const client::ClusterMap&)> read) {
  path_.executor().Post([this, read = std::move(read)]() mutable { read(path_.router().map()); });
}

void Backend::AwaitMap(std::function<bool(const client::ClusterMap&)> is_reached, Task done) {
  path_.executor().Post([&path = path_, test = std::move(is_reached),
                         then = std::move(done)]() mutable {
    path.AwaitMap(kMapWaitMax, std::move(test), [last = std::move(then)](bool) mutable { last(); });
  });
}

template <typename Request, typename Response>
void Backend::CallCatalog(absl::string_view method, std::string table, Request request,
                          Callback<Response> done) {
  Callback<Response> convert = [table = std::move(table),
                                done = std::move(done)](absl::StatusOr<Response> response) mutable {
    if (!response.ok()) return done(CatalogError(response.status(), table));
    done(std::move(response));
  };
  path_.executor().Post(
      [this, method, request = std::move(request), convert = std::move(convert)]() mutable {
        path_.admin().Call<Response>(method, request, kCatalogTimeout, std::move(convert));
      });
}

void Backend::DescribeTable(const std::string& name, Callback<meta::TableResponse> done) {
  meta::TableRequest request;
  request.set_name(name);
  DescribeTable(std::move(request), std::move(done));
}

void Backend::DescribeTable(meta::TableRequest request, Callback<meta::TableResponse> done) {
  std::string name = request.name();
  CallCatalog("DescribeTable", std::move(name), std::move(request), std::move(done));
}

void Backend::DescribeTableOrRecall(const std::string& name, Callback<meta::TableResponse> done) {
  Callback<meta::TableResponse> answered =
      [this, name, reply = std::move(done)](absl::StatusOr<meta::TableResponse> response) mutable {
        if (response.ok()) {
          state_.encryption() = response->encryption();
          return reply(std::move(response));
        }
        if (KindOf(response.status()) != ErrorKind::kUnavailable)
          return reply(CatalogError(response.status(), name));
        const client::MapTable* const known = path_.router().map().FindTable(name);
        if (known == nullptr) return DescribeTable(name, std::move(reply));
        meta::TableResponse recalled;
        *recalled.mutable_table() = known->description;
        recalled.set_encryption(state_.encryption());
        reply(std::move(recalled));
      };
  path_.executor().Post([this, name, then = std::move(answered)]() mutable {
    meta::TableRequest request;
    request.set_name(name);
    path_.admin().Call<meta::TableResponse>("DescribeTable", request, kRecallTableAfter,
                                            std::move(then));
  });
}

void Backend::CreateTable(meta::CreateTableRequest request, Callback<meta::TableResponse> done) {
  request.set_request_id(state_.NewRequestId());
  std::string name = request.name();
  CallCatalog("CreateTable", std::move(name), std::move(request), std::move(done));
}

void Backend::UpdateTable(meta::UpdateTableRequest request, Callback<meta::TableResponse> done) {
  request.set_request_id(state_.NewRequestId());
  std::string name = request.name();
  CallCatalog("UpdateTable", std::move(name), std::move(request), std::move(done));
}

void Backend::DeleteTable(meta::TableRequest request, Callback<meta::TableResponse> done) {
  std::string name = request.name();
  CallCatalog("DeleteTable", std::move(name), std::move(request), std::move(done));
}

void Backend::ChangeReplicas(bool adds, meta::RegionRequest request,
                             Callback<meta::RegionResponse> done) {
  request.set_request_id(state_.NewRequestId());
  std::string name = request.table();
  CallCatalog(adds ? "/ringleader.coordinator.v1.Regions/AddReplica"
                   : "/ringleader.coordinator.v1.Regions/RemoveReplica",
              std::move(name), std::move(request), std::move(done));
}

void Backend::DescribeReplica(const std::string& table, const std::string& region,
                              Callback<meta::RegionResponse> done) {
  meta::RegionRequest request;
  request.set_table(table);
  request.set_region(region);
  CallCatalog("/ringleader.coordinator.v1.Regions/DescribeReplica", table, std::move(request),
              std::move(done));
}

void Backend::ListTables(meta::ListTablesRequest request, Callback<meta::ListTablesResponse> done) {
  CallCatalog("ListTables", "", std::move(request), std::move(done));
}

void Backend::ListStreams(const std::string& table, Callback<meta::ListStreamsResponse> done) {
  meta::ListStreamsRequest request;
  request.set_table_name(table);
  Callback<meta::ListStreamsResponse> catch_up =
      [&path = path_,
       reply = std::move(done)](absl::StatusOr<meta::ListStreamsResponse> listed) mutable {
        if (!listed.ok()) return reply(std::move(listed));
        const auto is_current = [version = listed->map_version()](const client::ClusterMap& map) {
          return map.version() >= version;
        };
        path.AwaitMap(
            kMapWaitMax, is_current,
            [later = std::move(reply), streams = std::move(listed)](bool is_reached) mutable {
              if (is_reached) return later(std::move(streams));
              later(ApiError(ErrorType::kServiceUnavailable,
                             "The gateway's map of the cluster is out of date"));
            });
      };
  CallCatalog("ListStreams", table, std::move(request), std::move(catch_up));
}

}  // namespace ringleader::dynamodb
