// RINGLEADER.SNAPSHOT METHOD REQUEST passes a call on a snapshot of all databases to the
// coordinators, so that `ringctl redis export` needs only a Redis port and the right to read keys.
// The request is a serialized BackupRequest. The reply is a BackupResponse, which has the outcome.
#include <utility>

#include "gateway/redis/server/server_commands.h"
#include "gateway/workers/worker.h"
#include "jobs/snapshot/page_merger.h"
#include "model/item_codec.h"
#include "ringleader/error.h"

namespace ringleader::redis {
namespace {

using coordinator::v1::BackupRequest;
using coordinator::v1::BackupResponse;

constexpr Duration kSnapshotCallTimeout = std::chrono::seconds(15);

std::string SerializedAnswer(const absl::StatusOr<BackupResponse>& answer) {
  if (answer.ok()) return answer->SerializeAsString();
  const ErrorKind kind = KindOf(answer.status());
  BackupResponse refusal;
  refusal.mutable_outcome()->set_error(
      kind == ErrorKind::kValidation ? coordinator::v1::ERROR_INVALID
      : kind == ErrorKind::kConflict ? coordinator::v1::ERROR_CONFLICT
                                     : coordinator::v1::ERROR_UNAVAILABLE);
  refusal.mutable_outcome()->set_message(model::Readable(answer.status().message()));
  return refusal.SerializeAsString();
}

}  // namespace

absl::Status RunSnapshot(const ServerCallPtr& call) {
  for (int database = 0; database < kDatabases; ++database)
    RETURN_IF_ERROR(Check(call->client.login.guard(), Action::kRead, database, nullptr));
  const std::string& method = call->arguments[1];
  BackupRequest request;
  if ((method != "BeginSnapshot" && method != "ReadSnapshot" && method != "EndSnapshot") ||
      !request.ParseFromString(call->arguments[2])) {
    return Refusal("RINGLEADER.SNAPSHOT serves only `ringctl redis export`");
  }
  request.set_table(snapshot::kRedisSubject);
  gateway::Worker& worker = call->server.engine.databases.worker();
  // The call belongs to its own executor, so the last reference returns there.
  auto reply = [&executor = call->server.engine.executor, waiting = ServerCallPtr(call)](
                   const absl::StatusOr<BackupResponse>& answer) mutable {
    executor.Post([answered = std::move(waiting), bytes = SerializedAnswer(answer)] {
      answered->reply.Bulk(bytes);
      answered->Finish();
    });
  };
  worker.executor().Post([&worker, method, request, done = std::move(reply)]() mutable {
    worker.admin().Call<BackupResponse>(method, request, kSnapshotCallTimeout, std::move(done));
  });
  return absl::OkStatus();
}

}  // namespace ringleader::redis
