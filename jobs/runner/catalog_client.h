// CatalogClient makes waiting calls to the table catalog. No method may be called on the executor.
// Errors are those of the client library.
#ifndef RINGLEADER_JOBS_RUNNER_CATALOG_CLIENT_H_
#define RINGLEADER_JOBS_RUNNER_CATALOG_CLIENT_H_

#include <string>

#include "client/admin.h"
#include "jobs/runner/blocking_router.h"

namespace ringleader::backup {

class CatalogClient {
 public:
  using Table = coordinator::v1::Table;

  CatalogClient(client::Admin& admin, Executor& executor, BlockingRouter& router)
      : admin_(admin), executor_(executor), router_(router) {}

  absl::StatusOr<Table> Describe(const std::string& name);
  absl::StatusOr<Table> Create(const coordinator::v1::CreateTableRequest& request);
  // Updates the table with this name and id.
  absl::StatusOr<Table> Update(const Table& table, coordinator::v1::UpdateTableRequest request);
  absl::Status Delete(const Table& table);
  // Waits a few seconds until every partition has applied the table's definition.
  absl::StatusOr<Table> AwaitApplied(Table table);

 private:
  absl::StatusOr<Table> Call(absl::string_view method,
                             const google::protobuf::MessageLite& request);

  client::Admin& admin_;
  Executor& executor_;
  BlockingRouter& router_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_RUNNER_CATALOG_CLIENT_H_
