// Backend is the DynamoDB API's access to the cluster: items through a DataPath and its lease
// cache, tables through the metadata leader. It converts their errors to those of errors.h.
//
// Threads: any thread may call any method. Callbacks run on the executor of the backend's path,
// except that a read from the cache or an immediate refusal calls back before the method returns,
// and that a large page goes to the bulk executor. A callback is destroyed without a call if the
// gateway stops first.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_BACKEND_H_
#define RINGLEADER_GATEWAY_DYNAMODB_BACKEND_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "client/routing/map.h"
#include "common/base/mutex.h"
#include "common/env/executor.h"
#include "common/env/random.h"
#include "dynamodb/tables/key_schema.h"
#include "gateway/dynamodb/local_options.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/coordinator/v1/regions.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::gateway {
class DataPath;
class GatewayCall;
}  // namespace ringleader::gateway

namespace ringleader::dynamodb {

namespace meta = coordinator::v1;

class CallAccess;

template <typename T>
using Callback = absl::AnyInvocable<void(absl::StatusOr<T>)>;

// A response above this size is encoded on a bulk executor, where it delays no small one.
inline constexpr size_t kBulkBytesMin = 32 << 10;

// Converts the error of a native response to one of errors.h.
absl::Status DataError(const data::v1::Response& response);

// The state that all backends of a gateway share. Thread-safe.
class BackendState {
 public:
  explicit BackendState(Random random, LocalOptions local = {})
      : local_(std::move(local)), random_(random) {}

  const LocalOptions& local() const { return local_; }

  uint64_t NewRequestId() {
    MutexLock lock(mutex_);
    return random_.Next() | 1;  // 0 means none
  }
  // The state of encryption that the metadata leader has last reported.
  std::atomic<meta::Encryption>& encryption() { return encryption_; }

 private:
  const LocalOptions local_;
  std::atomic<meta::Encryption> encryption_{meta::ENCRYPTION_NONE};
  Mutex mutex_;
  Random random_ ABSL_GUARDED_BY(mutex_);
};

class Backend {
 public:
  // The arguments outlive every call of a method.
  Backend(gateway::DataPath& path, Clock& clock, Executor& bulk, BackendState& state)
      : path_(path), clock_(clock), bulk_(bulk), state_(state) {}
  // Returns a backend whose native requests belong to `call`. A caching client cannot tell a hit
  // from a read that it has sent here, so those are all linearizable.
  std::shared_ptr<Backend> For(std::shared_ptr<gateway::GatewayCall> call,
                               std::shared_ptr<const CallAccess> access, bool is_caching) const;
  // Returns null if nothing is checked.
  const CallAccess* access() const { return access_.get(); }
  gateway::DataPath& path() const { return path_; }
  const LocalOptions& local() const { return state_.local(); }
  uint64_t NewRequestId() { return state_.NewRequestId(); }

  // Returns the time of day. Operations use no other clock, so that the simulator can run them.
  int64_t NowMs() const;

  // A canceled transaction is not an error here: `done` gets the response, which has the reasons.
  void Execute(data::v1::Request request, Callback<data::v1::Response> done);
  // Executes a Get, Query or Scan at the leader, where a lease makes a linearizable read as cheap
  // as any other. Unless `is_consistent`, any replica answers when the leader does not answer soon;
  // for a caching client, only from a global index.
  // A large page is delivered on the bulk executor, so a call may have one page under way at most.
  void Read(data::v1::Request request, bool is_consistent, Callback<data::v1::Response> done);
  // Reads like Read, but returns the whole item. The Get's projection tells the authorizer which
  // attributes the gateway will pass on.
  void ReadWholeItem(data::v1::Request get, bool is_consistent, Callback<data::v1::Response> done);

  // A batch authorizes all of its requests before it runs the first. A Get runs as ReadWholeItem.
  absl::Status Authorize(data::v1::Request& request) const;
  void RunAuthorized(data::v1::Request request, bool is_consistent,
                     Callback<data::v1::Response> done);

  // Finds an active table. The metadata leader is asked only if the path's map lacks the
  // table, or lacks `index` (which may be empty). The pointer is valid during the callback.
  void FindTable(std::string name, std::string index, Callback<const client::MapTable*> done);
  // Runs `read` with the path's map, on its executor.
  void ReadMap(absl::AnyInvocable<void(const client::ClusterMap&)> read);
  // Runs `done` when `is_reached` holds for the path's map, or after a few seconds.
  void AwaitMap(std::function<bool(const client::ClusterMap&)> is_reached, Task done);

  // A missing table is a ResourceNotFoundException. A changed revision is ABORTED.
  void DescribeTable(const std::string& name, Callback<meta::TableResponse> done);
  void DescribeTable(meta::TableRequest request, Callback<meta::TableResponse> done);
  // Answers from the map, without statistics, if the metadata leader does not answer soon.
  void DescribeTableOrRecall(const std::string& name, Callback<meta::TableResponse> done);
  void CreateTable(meta::CreateTableRequest request, Callback<meta::TableResponse> done);
  void UpdateTable(meta::UpdateTableRequest request, Callback<meta::TableResponse> done);
  void DeleteTable(meta::TableRequest request, Callback<meta::TableResponse> done);
  // Adds or removes a replica of a global table.
  void ChangeReplicas(bool adds, meta::RegionRequest request, Callback<meta::RegionResponse> done);
  // Asks another region for its replica of a global table.
  void DescribeReplica(const std::string& table, const std::string& region,
                       Callback<meta::RegionResponse> done);
  void ListTables(meta::ListTablesRequest request, Callback<meta::ListTablesResponse> done);
  // An empty name selects the streams of all tables. When `done` runs, the path's map is as new
  // as the answer, so it has every shard that existed when the call began.
  void ListStreams(const std::string& table, Callback<meta::ListStreamsResponse> done);

  // Makes one of the backup calls. `method` is a constant. Errors are those of the client library.
  void CallBackups(absl::string_view method, meta::BackupRequest request,
                   Callback<meta::BackupResponse> done);

  // See GatewayCall::Hold.
  [[nodiscard]] bool Hold(uint64_t bytes);
  // RequestAdmission bounds the memory of the tasks that wait there.
  void RunInBulk(Task task) { bulk_.IsCurrent() ? task() : bulk_.Post(std::move(task)); }

 private:
  // Returns false after it has taken `done` to refuse the request.
  bool Admit(data::v1::Request& request, Callback<data::v1::Response>& done);
  void SendNative(data::v1::Request request, absl::AnyInvocable<void(data::v1::Response&&)> done);
  void Send(data::v1::Request request, Callback<data::v1::Response> done);
  void SendRead(data::v1::Request request, bool is_consistent, Callback<data::v1::Response> done);
  // Repeats a read that its leader has not answered soon.
  void ReadAgain(data::v1::Request request, Callback<data::v1::Response> done);
  template <typename Request, typename Response>
  void CallCatalog(absl::string_view method, std::string table, Request request,
                   Callback<Response> done);

  gateway::DataPath& path_;
  Clock& clock_;
  Executor& bulk_;
  BackendState& state_;
  std::shared_ptr<gateway::GatewayCall> call_;  // null in the agent, and for no particular call
  std::shared_ptr<const CallAccess> access_;    // null: nothing is checked
  bool is_caching_ = false;
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_BACKEND_H_
