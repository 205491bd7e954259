#include "gateway/console/region_calls.h"

#include <utility>

#include "gateway/console/message_json.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/backup_errors.h"
#include "ringleader/coordinator/v1/regions.pb.h"

namespace ringleader::console {
namespace {

using coordinator::v1::RegionResponse;

constexpr Duration kListRegionsTimeout = std::chrono::seconds(10);

}  // namespace

void RunListRegions(gateway::Worker& worker, const ConsoleCall& call, CallDone done) {
  if (call.caller != nullptr) {
    const absl::Status allowed = call.authorizer->Authorize(call.caller, kListRegions, {});
    if (!allowed.ok()) return done(dynamodb::AccessError(allowed));
  }
  auto finish = [authorizer = call.authorizer, caller = call.caller,
                 reply = std::move(done)](const absl::StatusOr<RegionResponse>& response) mutable {
    absl::StatusOr<std::string> json =
        response.ok()
            ? ResponseJson(*response)
            : dynamodb::BackupError(response.status(), dynamodb::ErrorType::kResourceNotFound,
                                    dynamodb::ErrorType::kResourceInUse);
    const absl::Status outcome = json.status();
    dynamodb::RecordOutcome(
        authorizer, {.caller = caller, .action = kListRegions, .is_read_only = true}, outcome,
        [send = std::move(reply), result = std::move(json)]() mutable { send(std::move(result)); });
  };
  worker.executor().Post([&worker, reply = std::move(finish)]() mutable {
    worker.admin().Call<RegionResponse>("/ringleader.coordinator.v1.Regions/ListRegions",
                                        coordinator::v1::RegionRequest(), kListRegionsTimeout,
                                        std::move(reply));
  });
}

}  // namespace ringleader::console
