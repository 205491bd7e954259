// A client process's whole machinery: the router with its map, channels and administration, on one
// executor. Client::Connect makes one over gRPC; ringctl and tests use it as it is.
//
// Threads: every method from any thread; callbacks on the executor.
#ifndef RINGLEADER_CLIENT_CONNECTION_CONNECTION_H_
#define RINGLEADER_CLIENT_CONNECTION_CONNECTION_H_

#include <atomic>
#include <memory>
#include <string>

#include "client/cache/cached_reads.h"
#include "client/calls/admin.h"
#include "client/calls/await.h"
#include "client/calls/bucket_sender.h"
#include "client/connection/client_metrics.h"
#include "client/connection/exit_hook.h"
#include "client/routing/map_watcher.h"
#include "common/base/fork_mark.h"
#include "common/base/status.h"
#include "ringleader/client.h"

namespace ringleader {
class TlsIdentity;
}  // namespace ringleader

namespace ringleader::client {

// Reads the folder of ClientOptions::certificates. Returns null if `folder` is empty.
absl::StatusOr<std::shared_ptr<TlsIdentity>> OpenCertificates(const std::string& folder);

RouterOptions RouterOptionsOf(const ClientOptions& options);

// Returns the network of a client, which has TLS and credentials if `identity` is not null. With a
// `ticket_timeout`, it also waits for the ticket that requests for items need.
absl::StatusOr<std::unique_ptr<Network>> OpenClientNetwork(ClientOptions options,
                                                           std::shared_ptr<TlsIdentity> identity,
                                                           bool owns_process,
                                                           std::optional<Duration> ticket_timeout);

class Connection : public Client, public BucketSender {
 public:
  // Seams outlive the connection; the network is its own.
  Connection(const RouterOptions& options, std::unique_ptr<Network> network, Threads& threads,
             Clock& clock, Random random, const CacheOptions& cache = {},
             const CacheLaneOptions& lane = {});
  ~Connection() override;

  // Makes the program's normal exit release the leases of the cache and of the watches.
  void ReleaseLeasesAtExit();

  // Waits for the map. An error says what the coordinators answered.
  absl::Status AwaitMap(Duration timeout);
  // Until the map is as wanted. False: it was not within `timeout`.
  bool AwaitMapWhere(Duration timeout, absl::AnyInvocable<bool(const ClusterMap&)> is_wanted);

  void GetAsync(absl::string_view table, const Item& key, const ReadOptions& options,
                Callback<ReadResult> done) override;
  void PutAsync(absl::string_view table, const Item& item, const WriteOptions& options,
                Callback<WriteResult> done) override;
  void UpdateAsync(absl::string_view table, const Item& key, absl::string_view update,
                   const WriteOptions& options, Callback<WriteResult> done) override;
  void RemoveAsync(absl::string_view table, const Item& key, const WriteOptions& options,
                   Callback<WriteResult> done) override;
  void QueryAsync(absl::string_view table, const QueryOptions& options,
                  Callback<QueryPage> done) override;
  void ScanAsync(absl::string_view table, const QueryOptions& options,
                 Callback<QueryPage> done) override;
  void SearchAsync(absl::string_view table, const SearchOptions& options,
                   Callback<std::vector<SearchMatch>> done) override;
  void TransactWriteAsync(const std::vector<TransactionAction>& actions,
                          const TransactionOptions& options,
                          Callback<TransactionResult> done) override;
  void TransactGetAsync(const std::vector<TransactionRead>& reads,
                        std::chrono::milliseconds timeout,
                        Callback<std::vector<ReadResult>> done) override;
  void Execute(data::v1::Request request, ResponseCallback done) override;
  // Sends the requests in parallel, and returns their responses in the same order.
  void ExecuteAll(std::vector<data::v1::Request> requests,
                  absl::AnyInvocable<void(std::vector<data::v1::Response>)> done);
  void CallOnTable(absl::string_view method, const std::string& table, bool sets_expiry,
                   const google::protobuf::MessageLite& request,
                   Callback<coordinator::v1::TableResponse> done) override;
  absl::StatusOr<std::unique_ptr<StreamReader>> OpenStream(absl::string_view table,
                                                           const StreamOptions& options) override;
  absl::StatusOr<TableDescription> CreateTable(absl::string_view name,
                                               const KeySchema& key) override;
  absl::StatusOr<TableDescription> CreateTableWithOptions(absl::string_view name,
                                                          const KeySchema& key,
                                                          const TableOptions& options) override;
  // `settings` is a serialized dynamodb.v1.TableSettings.
  absl::StatusOr<TableDescription> CreateTableWithSettings(absl::string_view name,
                                                           const KeySchema& key,
                                                           const TableOptions& options,
                                                           const std::string& settings);
  absl::StatusOr<TableDescription> UpdateTable(absl::string_view name,
                                               const TableUpdate& update) override;
  absl::StatusOr<TableDescription> DescribeTable(absl::string_view name) override;
  absl::Status DeleteTable(absl::string_view name) override;
  absl::StatusOr<std::vector<std::string>> ListTables() override;
  CacheStatistics cache_statistics() const override;
  std::optional<ReadResult> GetFromMemory(absl::string_view table, const Item& key,
                                          const ReadOptions& options) override;
  std::optional<QueryPage> QueryFromMemory(absl::string_view table,
                                           const QueryOptions& options) override;
  std::vector<ClientMetric> metrics() const override;
  // What is cached here, for observers in tests; null: nothing is kept.
  const ItemCache* memory() const { return cached_ == nullptr ? nullptr : &cached_->memory(); }

  // One call of the Cluster service, and its answer. Waits.
  template <typename Response>
  absl::StatusOr<Response> Administer(absl::string_view name,
                                      const google::protobuf::MessageLite& request);

  // One unary call of a node, by its address: bytes in, bytes out. Waits.
  absl::StatusOr<std::string> CallNode(const std::string& address, absl::string_view method,
                                       std::string request);
  // Sends an empty request to all addresses at once, and returns the answers in their order. Waits.
  std::vector<absl::StatusOr<std::string>> CallEach(const std::vector<std::string>& addresses,
                                                    absl::string_view method, Duration timeout);

  // Like ExecuteAll, but waits.
  std::vector<data::v1::Response> ExecuteAndWait(std::vector<data::v1::Request> requests);

  // The parts for a program that runs its own tasks on the executor. Only those tasks may use the
  // last three. The last is null without a cache.
  Executor& executor() { return *executor_; }
  RequestSender& router();
  Admin& admin() { return *admin_; }
  CachedReads* cached_reads() override { return cached_.get(); }

  // Runs `task` on the executor and waits until it has run.
  void RunAndWait(absl::AnyInvocable<void(RequestSender&)> task);

 private:
  class Reader;  // connection_streams.cc

  void CheckMayWait() const override;
  absl::Status CheckProcess() const;  // kUnavailable: in a child that was forked since
  void Write(data::v1::Request request, Callback<WriteResult> done);
  key_value::Runtime* key_value_runtime() override { return key_value_.get(); }
  void Abandon();
  void CloseRouter(absl::AnyInvocable<void(bool)> done, int rounds = 0);

  const ForkMark made_;
  RequestMeters meters_;
  std::atomic<uint64_t> next_request_id_;  // starts at a random number
  std::unique_ptr<Network> network_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<Executor> notices_;  // where on_invalidated runs; null: there is none
  std::unique_ptr<Router> router_;
  std::unique_ptr<Admin> admin_;
  std::shared_ptr<MapWatcher> watcher_;
  std::unique_ptr<CachedReads> cached_;  // null: nothing is kept
  std::shared_ptr<key_value::Runtime> key_value_;
  std::unique_ptr<ExitHook> exit_hook_;
};

template <typename Response>
absl::StatusOr<Response> Connection::Administer(absl::string_view name,
                                                const google::protobuf::MessageLite& request) {
  CheckMayWait();
  RETURN_IF_ERROR(CheckProcess());
  Awaited<absl::StatusOr<Response>> awaited;
  executor_->Post(
      [&] { admin_->Call<Response>(name, request, router().options().timeout, awaited.Done()); });
  return awaited.Wait();
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_CONNECTION_CONNECTION_H_
