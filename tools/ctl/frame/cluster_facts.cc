#include "ctl/frame/cluster_facts.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/key_value/key_value_runtime.h"

namespace ringleader::ctl {

absl::StatusOr<coordinator::v1::Table> FindTable(client::Connection& connection,
                                                 const std::string& name,
                                                 const std::string& index) {
  std::optional<coordinator::v1::Table> known;
  connection.RunAndWait([&](client::RequestSender& router) {
    if (const client::MapTable* table = router.map().FindTable(name)) known = table->description;
  });
  const auto is_named = [&index](const auto& each) { return each.name() == index; };
  if (known.has_value() &&
      (index.empty() || std::ranges::any_of(known->schema().indexes(), is_named)))
    return *std::move(known);
  coordinator::v1::TableRequest request;
  request.set_name(name);
  const auto found =
      connection.Administer<coordinator::v1::TableResponse>("DescribeTable", request);
  if (found.ok()) return found->table();
  if (KindOf(found.status()) != ErrorKind::kNotFound) return found.status();
  return MakeError(ErrorKind::kTableNotFound, found.status().message());
}

absl::Status ProtectedFromEmptying(const std::string& table) {
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat("table ", table, " is protected from deletion, and this would ",
                   "empty it; run `ringctl table update ", table, " --no-protect` first"));
}

int64_t ClusterMicros(client::Connection& connection) {
  return key_value::Runtime::Of(connection).value()->clock().WallMicros();
}

}  // namespace ringleader::ctl
