#include "jobs/runner/catalog_client.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/await.h"
#include "common/base/status.h"

namespace ringleader::backup {
namespace {

constexpr Duration kCatalogTimeout = std::chrono::seconds(3);
constexpr Duration kAppliedPause = std::chrono::milliseconds(50);
constexpr int kAppliedPollsMax = 60;

}  // namespace

absl::StatusOr<CatalogClient::Table> CatalogClient::Call(
    absl::string_view method, const google::protobuf::MessageLite& request) {
  client::Awaited<absl::StatusOr<coordinator::v1::TableResponse>> awaited;
  executor_.Post([&] {
    admin_.Call<coordinator::v1::TableResponse>(method, request, kCatalogTimeout, awaited.Done());
  });
  ASSIGN_OR_RETURN(const coordinator::v1::TableResponse response, awaited.Wait());
  return response.table();
}

absl::StatusOr<CatalogClient::Table> CatalogClient::Describe(const std::string& name) {
  coordinator::v1::TableRequest request;
  request.set_name(name);
  return Call("DescribeTable", request);
}

absl::StatusOr<CatalogClient::Table> CatalogClient::Create(
    const coordinator::v1::CreateTableRequest& request) {
  return Call("CreateTable", request);
}

absl::StatusOr<CatalogClient::Table> CatalogClient::Update(
    const Table& table, coordinator::v1::UpdateTableRequest request) {
  request.set_name(table.name());
  request.set_id(table.id());
  return Call("UpdateTable", request);
}

absl::Status CatalogClient::Delete(const Table& table) {
  coordinator::v1::TableRequest request;
  request.set_name(table.name());
  request.set_id(table.id());
  return Call("DeleteTable", request).status();
}

absl::StatusOr<CatalogClient::Table> CatalogClient::AwaitApplied(Table table) {
  const uint64_t id = table.id();
  for (int poll = 0; table.updating(); ++poll) {
    if (poll == kAppliedPollsMax)
      return absl::UnavailableError(
          absl::StrCat("not all partitions of table ", table.name(), " are available"));
    router_.Pause(kAppliedPause);
    ASSIGN_OR_RETURN(table, Describe(table.name()));
  }
  if (table.id() != id || table.state() != coordinator::v1::TABLE_STATE_ACTIVE) {
    return absl::NotFoundError(absl::StrCat("Table ", table.name(), " was deleted"));
  }
  return table;
}

}  // namespace ringleader::backup
