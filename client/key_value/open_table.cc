#include "client/key_value/open_table.h"

#include "absl/strings/str_cat.h"
#include "client/table/error_hints.h"
#include "client/table_messages.h"

namespace ringleader::key_value {

absl::StatusOr<Runtime*> OpenTable(Client& client, absl::string_view name, const TableShape& shape,
                                   bool may_create) {
  ASSIGN_OR_RETURN(Runtime* const runtime, Runtime::Of(client));
  client::Connection& connection = runtime->connection();
  const std::string failed = absl::StrCat("cannot open ", name, " as ", shape.purpose, ": ");
  const KeySchema key{.partition = {shape.key}};
  TableDescription found;
  const auto is_active = [&](const client::ClusterMap& map) {
    const client::MapTable* const table = map.FindTable(name);
    if (table != nullptr) found = client::DescriptionOf(table->description);
    return found.state == TableState::kActive;
  };
  if (!connection.AwaitMapWhere(Duration(0), is_active)) {
    absl::Status status = client.DescribeTable(name).status();
    if (may_create && KindOf(status) == ErrorKind::kTableNotFound)
      status = client.CreateTableWithOptions(name, key, shape.options).status();
    // Another client may be creating the same table.
    const ErrorKind kind = KindOf(status);
    if (!status.ok() && kind != ErrorKind::kTableExists && kind != ErrorKind::kTableInUse)
      return client::WithErrorMessage(status, absl::StrCat(failed, status.message()));
    if (!connection.AwaitMapWhere(connection.router().options().timeout, is_active))
      return MakeError(ErrorKind::kTableInUse,
                       failed + "the table is being created or deleted; try again");
  }
  const std::string& expiry = shape.options.expiry_attribute;
  if (found.key == key && found.expiry_attribute == expiry) return runtime;
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat(failed, "the table must have only the string key \"", shape.key, "\", and ",
                   expiry.empty() ? "no expiry" : "the expiry attribute \"" + expiry + "\"",
                   "; choose another name"));
}

}  // namespace ringleader::key_value
