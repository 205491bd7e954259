#include "gateway/dynamodb/operations/table_change.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "gateway/dynamodb/operations/replicas.h"

namespace ringleader::dynamodb {
namespace {

// Each conflict means that another change succeeded.
constexpr int kChangeAttemptsMax = 32;

struct Change {
  Backend& backend;
  std::string name;
  ChangePlan plan;
  Callback<meta::TableResponse> done;
  int attempts = 0;
};

absl::StatusOr<meta::UpdateTableRequest> PlanChange(
    const Change& change, const absl::StatusOr<meta::TableResponse>& found) {
  RETURN_IF_ERROR(found.status());
  const meta::Table& table = found->table();
  if (table.state() != meta::TABLE_STATE_ACTIVE) {
    return ApiError(
        ErrorType::kResourceInUse,
        absl::StrCat(
            "Attempt to change a resource which is still in use: Table is being ",
            table.state() == meta::TABLE_STATE_CREATING ? "created: " : "deleted: ", table.name()));
  }
  meta::UpdateTableRequest update;
  update.set_name(table.name());
  update.set_id(table.id());
  update.set_expected_revision(table.revision());
  RETURN_IF_ERROR(change.plan(table, update));
  return update;
}

// The caller is meant to see the first phase of a paced index, so that phase is not awaited.
void AwaitChange(const std::shared_ptr<Change>& change, bool is_paced,
                 meta::TableResponse response) {
  auto has_spread = [is_paced, id = response.table().id(),
                     version = response.version()](const client::ClusterMap& map) {
    const client::MapTable* table = map.FindTable(id);
    return map.version() >= version &&
           (is_paced || table == nullptr || !table->description.updating());
  };
  change->backend.AwaitMap(has_spread,
                           [change, response = std::move(response)] { change->done(response); });
}

void AttemptChange(const std::shared_ptr<Change>& change) {
  change->backend.DescribeTable(
      change->name, [change](const absl::StatusOr<meta::TableResponse>& found) {
        absl::StatusOr<meta::UpdateTableRequest> update = PlanChange(*change, found);
        if (!update.ok()) return change->done(update.status());
        const bool is_paced = std::ranges::any_of(update->create_indexes(), &meta::Index::paced);
        change->backend.UpdateTable(
            *std::move(update), [change, is_paced](absl::StatusOr<meta::TableResponse> response) {
              if (response.ok()) return AwaitChange(change, is_paced, *std::move(response));
              if (!absl::IsAborted(response.status())) return change->done(response.status());
              if (++change->attempts < kChangeAttemptsMax) return AttemptChange(change);
              change->done(ApiError(ErrorType::kLimitExceeded, response.status().message()));
            });
      });
}

}  // namespace

void ChangeTable(const CallPtr& call, const std::string& name, ChangePlan plan,
                 Callback<meta::TableResponse> done) {
  ChangePlan checked = [region = call->signed_region, inner = std::move(plan)](
                           const meta::Table& table, meta::UpdateTableRequest& update) {
    const absl::Status status = CheckSignedRegion(table, region);
    return status.ok() ? inner(table, update) : status;
  };
  AttemptChange(
      std::make_shared<Change>(Change{call->backend, name, std::move(checked), std::move(done)}));
}

}  // namespace ringleader::dynamodb
