// Tables: calls to the metadata leader, and the wait until this client's map shows what they did.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/calls/table_messages.h"
#include "client/connection/connection.h"
#include "common/base/status.h"

namespace ringleader::client {
namespace {

namespace meta = ::ringleader::coordinator::v1;

// A table that is not there has a kind of its own.
absl::Status TableError(const absl::Status& status) {
  return KindOf(status) == ErrorKind::kNotFound
             ? MakeError(ErrorKind::kTableNotFound, status.message())
             : status;
}

}  // namespace

absl::StatusOr<TableDescription> Connection::CreateTable(absl::string_view name,
                                                         const KeySchema& key) {
  return CreateTableWithOptions(name, key, {});
}

absl::StatusOr<TableDescription> Connection::CreateTableWithOptions(absl::string_view name,
                                                                    const KeySchema& key,
                                                                    const TableOptions& options) {
  return CreateTableWithSettings(name, key, options, "");
}

absl::StatusOr<TableDescription> Connection::CreateTableWithSettings(absl::string_view name,
                                                                     const KeySchema& key,
                                                                     const TableOptions& options,
                                                                     const std::string& settings) {
  const model::TableSchema schema{.name = std::string(name), .key = key};
  if (absl::Status valid = schema.Validate(); !valid.ok()) {
    return MakeError(ErrorKind::kValidation, valid.message());
  }
  ASSIGN_OR_RETURN(meta::CreateTableRequest request, CreateTableRequestOf(name, key, options));
  request.set_settings(settings);
  request.set_request_id(next_request_id_++);
  ASSIGN_OR_RETURN(const meta::TableResponse response,
                   Administer<meta::TableResponse>("CreateTable", request));
  const uint64_t id = response.table().id();
  TableDescription description = DescriptionOf(response.table());
  const bool is_active = AwaitMapWhere(router().options().timeout, [&](const ClusterMap& map) {
    const MapTable* table = map.FindTable(id);
    if (table == nullptr || table->description.state() != meta::TABLE_STATE_ACTIVE) return false;
    description = DescriptionOf(table->description);
    return true;
  });
  if (!is_active) {
    return MakeError(ErrorKind::kDeadline,
                     absl::StrCat("the table ", name, " was created and is not active yet; ",
                                  "`ringctl table describe ", name, "` shows its state"));
  }
  return description;
}

absl::StatusOr<TableDescription> Connection::UpdateTable(absl::string_view name,
                                                         const TableUpdate& update) {
  ASSIGN_OR_RETURN(meta::UpdateTableRequest request, UpdateTableRequestOf(name, update));
  // The id keeps a delayed attempt from changing a later table of the same name.
  ASSIGN_OR_RETURN(TableDescription description, DescribeTable(name));
  request.set_id(description.id);
  request.set_request_id(next_request_id_++);
  ASSIGN_OR_RETURN(const meta::TableResponse response,
                   Administer<meta::TableResponse>("UpdateTable", request));
  bool exists = false;
  const bool is_applied = AwaitMapWhere(router().options().timeout, [&](const ClusterMap& map) {
    if (map.version() < response.version()) return false;
    const MapTable* table = map.FindTable(request.id());
    exists = table != nullptr;
    if (exists) description = DescriptionOf(table->description);
    return !exists || !description.updating;
  });
  if (!is_applied) {
    return MakeError(ErrorKind::kDeadline,
                     absl::StrCat("the update of table ", name,
                                  " is recorded and has not reached every partition yet; ",
                                  "`ringctl table describe ", name, "` shows its state"));
  }
  if (exists) return description;
  return MakeError(ErrorKind::kTableNotFound,
                   absl::StrCat("the table ", name, " was deleted during its update"));
}

absl::StatusOr<TableDescription> Connection::DescribeTable(absl::string_view name) {
  meta::TableRequest request;
  request.set_name(std::string(name));
  const auto response = Administer<meta::TableResponse>("DescribeTable", request);
  if (!response.ok()) return TableError(response.status());
  return DescriptionOf(response->table(), response->statistics());
}

absl::Status Connection::DeleteTable(absl::string_view name) {
  // An attempt that comes late must not find the next table of that name.
  const auto described = DescribeTable(name);
  if (!described.ok()) return described.status();
  const uint64_t id = described->id;
  meta::TableRequest request;
  request.set_name(std::string(name));
  request.set_id(id);
  const auto response = Administer<meta::TableResponse>("DeleteTable", request);
  if (!response.ok()) return TableError(response.status());
  const bool is_gone = AwaitMapWhere(router().options().timeout, [&](const ClusterMap& map) {
    return map.version() >= response->version() && map.FindTable(id) == nullptr;
  });
  if (is_gone) return absl::OkStatus();
  return MakeError(ErrorKind::kDeadline,
                   absl::StrCat("the table ", name, " is being deleted and is not gone yet; ",
                                "`ringctl table describe ", name, "` shows its state"));
}

absl::StatusOr<std::vector<std::string>> Connection::ListTables() {
  std::vector<std::string> names;
  meta::ListTablesRequest request;
  while (true) {
    ASSIGN_OR_RETURN(const meta::ListTablesResponse response,
                     Administer<meta::ListTablesResponse>("ListTables", request));
    names.insert(names.end(), response.names().begin(), response.names().end());
    if (!response.more() || response.names().empty()) break;
    request.set_start_after(names.back());
  }
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace ringleader::client
