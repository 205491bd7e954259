#include "ctl/transfer/partition_scanner.h"

#include <optional>

#include "client/errors.h"
#include "common/base/status.h"
#include "ctl/frame/interruption.h"
#include "ctl/frame/item_text.h"
#include "jobs/snapshot/page_merger.h"
#include "model/codec/key_codec.h"
#include "model/item_codec.h"

namespace ringleader::ctl {

absl::StatusOr<model::TableSchema> FindScannedSchema(const Context& context,
                                                     client::Connection& connection,
                                                     const std::string& table) {
  std::optional<model::TableSchema> schema;
  const auto look = [&table, &schema](client::RequestSender& router) {
    if (const client::MapTable* found = router.map().FindTable(table)) schema = found->schema;
  };
  connection.RunAndWait(look);
  if (!schema.has_value()) {
    RETURN_IF_ERROR(NamingTable(connection.Scan(table, {.limit = 1}).status(), table));
    connection.AwaitMapWhere(
        std::chrono::milliseconds(context.timeout_ms),
        [table](const client::ClusterMap& map) { return map.FindTable(table) != nullptr; });
    connection.RunAndWait(look);
  }
  if (schema.has_value()) return *std::move(schema);
  return MakeError(ErrorKind::kUnavailable, "the cluster map does not show the table yet");
}

absl::Status PartitionScanner::Take(const data::v1::Response& response, PartitionPage& page) {
  RETURN_IF_ERROR(client::StatusOfResponse(response));
  uint64_t digest = digest_;
  for (const std::string& item : response.page().items()) {
    ASSIGN_OR_RETURN(page.items.emplace_back(), model::DecodeItem(item));
    digest += model::Xxh64(item, /*seed=*/0);
  }
  if (const std::string& last_key = response.page().last_evaluated_key(); !last_key.empty()) {
    ASSIGN_OR_RETURN(const std::string position, snapshot::PositionOf(schema_, last_key));
    page.next = {model::TokenInKey(position), last_key};
  }
  digest_ = digest;
  return absl::OkStatus();
}

PartitionPage PartitionScanner::operator()(const ScanPosition& from,
                                           std::chrono::milliseconds timeout) {
  PartitionPage page;
  connection_.RunAndWait([&](client::RequestSender& router) {
    const coordinator::v1::Partition& partition = *router.map().FindByToken(from.token);
    page = {partition.id(), partition.last_token()};
    partitions_ = router.map().partitions().size();
  });
  page.status = Interruption::Check();
  if (!page.status.ok()) return page;
  data::v1::Request request;
  request.set_table_id(schema_.id);
  request.set_timeout_ms(static_cast<uint32_t>(timeout.count()));
  request.mutable_route()->set_partition(page.partition);
  if (is_eventual_) request.mutable_scan()->set_consistency(data::v1::CONSISTENCY_EVENTUAL);
  request.mutable_scan()->set_exclusive_start_key(from.after);
  page.status = Take(connection_.ExecuteAndWait({request}).front(), page);
  return page;
}

}  // namespace ringleader::ctl
