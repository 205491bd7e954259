// Backend is the gateway's access to the cluster: items through the coordinator's DataDoor and its
// lease cache, tables through the metadata leader. It converts their errors to those of errors.h.
//
// Threads: any thread may call any method. Callbacks run on the DataDoor's executor, except that a
// read from the cache or an immediate refusal calls back before the method returns. A callback is
// destroyed without a call if the coordinator stops first.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_BACKEND_H_
#define RINGLEADER_GATEWAY_DYNAMODB_BACKEND_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "client/routing/map.h"
#include "common/env/executor.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::coordinator {
class DataDoor;
}  // namespace ringleader::coordinator

namespace ringleader::dynamodb {

namespace meta = coordinator::v1;

class CallAccess;

template <typename T>
using Callback = absl::AnyInvocable<void(absl::StatusOr<T>)>;

// Returns the index of that name, or null.
const meta::Index* FindIndex(const meta::TableSchema& schema, absl::string_view name);

class Backend {
 public:
  // `door` outlives every call of a method.
  explicit Backend(coordinator::DataDoor& door) : door_(door) {}
  // Returns a backend for one call in a secured cluster. It authorizes every native request.
  std::shared_ptr<Backend> For(std::shared_ptr<const CallAccess> access) const;
  // Returns null if nothing is checked.
  const CallAccess* access() const { return access_.get(); }
  // Returns 0 while this process has no map.
  uint32_t ClusterVersion() const;

  // Returns the time of day. Operations use no other clock, so that the simulator can run them.
  int64_t NowMs() const;

  // Returns an error unless the cluster version has transactions and streams.
  absl::Status CheckHasTransactions() const;

  // A canceled transaction is not an error here: `done` gets the response, which has the reasons.
  void Execute(data::v1::Request request, Callback<data::v1::Response> done);
  // Executes a Get, Query or Scan at the leader, where a lease makes a linearizable read as cheap
  // as any other. Unless `is_consistent`, any replica answers when the leader does not answer soon.
  void Read(data::v1::Request request, bool is_consistent, Callback<data::v1::Response> done);
  // Reads like Read, but returns the whole item. The Get's projection tells the authorizer which
  // attributes the gateway will pass on.
  void ReadWholeItem(data::v1::Request get, bool is_consistent, Callback<data::v1::Response> done);

  // A batch authorizes all of its requests before it runs the first. A Get runs as ReadWholeItem.
  absl::Status Authorize(data::v1::Request& request) const;
  void RunAuthorized(data::v1::Request request, bool is_consistent,
                     Callback<data::v1::Response> done);

  // Finds an active table. The metadata leader is asked only if this coordinator's map lacks the
  // table, or lacks `index` (which may be empty). The pointer is valid during the callback.
  void FindTable(std::string name, std::string index, Callback<const client::MapTable*> done);
  // Runs `read` with this coordinator's map, on the DataDoor's executor.
  void ReadMap(absl::AnyInvocable<void(const client::ClusterMap&)> read);
  // Runs `done` when `is_reached` holds for this coordinator's map, or after a few seconds.
  void AwaitMap(std::function<bool(const client::ClusterMap&)> is_reached, Task done);

  // A missing table is a ResourceNotFoundException. A changed revision is ABORTED.
  void DescribeTable(const std::string& name, Callback<meta::TableResponse> done);
  void CreateTable(meta::CreateTableRequest request, Callback<meta::TableResponse> done);
  void UpdateTable(meta::UpdateTableRequest request, Callback<meta::TableResponse> done);
  void DeleteTable(meta::TableRequest request, Callback<meta::TableResponse> done);
  void ListTables(meta::ListTablesRequest request, Callback<meta::ListTablesResponse> done);
  // An empty name selects the streams of all tables.
  void ListStreams(const std::string& table, Callback<meta::ListStreamsResponse> done);

  // Makes one of the backup calls. `method` is a constant. Errors are those of the client library.
  void CallBackups(absl::string_view method, meta::BackupRequest request,
                   Callback<meta::BackupResponse> done);

  // The bytes of items that all running BatchGetItem calls have collected.
  std::atomic<uint64_t>& batch_bytes() { return *batch_bytes_; }

 private:
  // Returns false after it has taken `done` to refuse the request.
  bool Admit(data::v1::Request& request, Callback<data::v1::Response>& done);
  void Send(data::v1::Request request, Callback<data::v1::Response> done);
  void SendRead(data::v1::Request request, bool is_consistent, Callback<data::v1::Response> done);
  template <typename Request, typename Response>
  void CallCatalog(absl::string_view method, std::string table, Request request,
                   Callback<Response> done);
  // Calls a method only if the cluster version has indexes and settings.
  template <typename Request>
  void CallNewCatalog(absl::string_view method, Request request,
                      Callback<meta::TableResponse> done);
  void AwaitMapUntil(Duration deadline, std::function<bool(const client::ClusterMap&)> is_reached,
                     Task done);

  coordinator::DataDoor& door_;
  std::shared_ptr<std::atomic<uint64_t>> batch_bytes_ = std::make_shared<std::atomic<uint64_t>>(0);
  std::shared_ptr<const CallAccess> access_;  // null: nothing is checked
};

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_BACKEND_H_
