#include "client/key_value/open_table.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/table/error_hints.h"
#include "client/table_messages.h"
#include "common/base/logging.h"

namespace ringleader::key_value {
namespace {

std::string KeyInWords(const KeySchema& key) {
  if (!key.sort.has_value())
    return absl::StrCat("only the string key \"", key.partition.name, "\"");
  return absl::StrCat("the string keys \"", key.partition.name, "\" and \"", key.sort->name, "\"");
}

// Every call hides expired items by itself, so a failure only postpones their deletion.
void RestoreExpiry(Client& client, absl::string_view name, const std::string& attribute) {
  const absl::Status status = client.UpdateTable(name, {.expiry_attribute = attribute}).status();
  if (status.ok()) return;
  LogWarning("Ringleader does not delete the expired items of ", name,
             " until its expiry attribute is set to \"", attribute, "\": ", status.message());
}

}  // namespace

absl::StatusOr<OpenedTable> OpenTable(Client& client, absl::string_view name,
                                      const TableShape& shape, bool may_create) {
  ASSIGN_OR_RETURN(Runtime* const runtime, Runtime::Of(client));
  client::Connection& connection = runtime->connection();
  const std::string failed = absl::StrCat("cannot open ", name, " as ", shape.purpose, ": ");
  TableDescription found;
  const auto is_active = [&](const client::ClusterMap& map) {
    const client::MapTable* const table = map.FindTable(name);
    if (table != nullptr) found = client::DescriptionOf(table->description);
    return found.state == TableState::kActive;
  };
  if (!connection.AwaitMapWhere(Duration(0), is_active)) {
    absl::Status status = client.DescribeTable(name).status();
    if (may_create && KindOf(status) == ErrorKind::kTableNotFound)
      status = client.CreateTableWithOptions(name, shape.keys.front(), shape.options).status();
    // Another client may be creating the same table.
    const ErrorKind kind = KindOf(status);
    if (!status.ok() && kind != ErrorKind::kTableExists && kind != ErrorKind::kTableInUse)
      return client::WithErrorMessage(status, absl::StrCat(failed, status.message()));
    if (!connection.AwaitMapWhere(connection.router().options().timeout, is_active))
      return MakeError(ErrorKind::kTableInUse,
                       failed + "the table is being created or deleted; try again");
  }
  const std::string& expiry = shape.options.expiry_attribute;
  if (std::ranges::find(shape.keys, found.key) == shape.keys.end()) {
    return MakeError(ErrorKind::kValidation,
                     absl::StrCat(failed, "the table must have ", KeyInWords(shape.keys.front()),
                                  ", and its keys cannot change; choose another name"));
  }
  if (found.expiry_attribute.empty()) {
    if (may_create && !expiry.empty()) RestoreExpiry(client, name, expiry);
  } else if (found.expiry_attribute != expiry) {
    return MakeError(
        ErrorKind::kValidation,
        absl::StrCat(failed, "the table has the expiry attribute \"", found.expiry_attribute,
                     "\"; turn its expiry off, or choose another name"));
  }
  return OpenedTable{runtime, found.key.sort.has_value()};
}

}  // namespace ringleader::key_value
