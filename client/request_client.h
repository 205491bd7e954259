// RequestClient is a Client whose calls on items become requests of the wire. Buckets and locks
// need no more than this. A Connection sends the requests itself, and a gateway sends them on
// behalf of one caller (gateway/key_value/).
#ifndef RINGLEADER_CLIENT_REQUEST_CLIENT_H_
#define RINGLEADER_CLIENT_REQUEST_CLIENT_H_

#include <memory>
#include <vector>

#include "client/routing/request_sender.h"
#include "ringleader/client.h"

namespace ringleader::client {

class RequestClient : public Client {
 public:
  // Calls `done` once. The response to a get has its table's incarnation.
  virtual void Execute(data::v1::Request request, ResponseCallback done) = 0;
  // Sends the requests in parallel, and returns their responses in the same order.
  void ExecuteAll(std::vector<data::v1::Request> requests,
                  absl::AnyInvocable<void(std::vector<data::v1::Response>)> done);
  // Calls DescribeTable, CreateTable or UpdateTable of the metadata leader. The last two set the
  // expiry attribute of `table` if `sets_expiry` is true. Only the executor may call it.
  virtual void CallOnTable(absl::string_view method, const std::string& table, bool sets_expiry,
                           const google::protobuf::MessageLite& request,
                           Callback<coordinator::v1::TableResponse> done) = 0;
  // Returns an owner of this client, or null if its user keeps it alive.
  virtual std::shared_ptr<void> Retain() { return nullptr; }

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

 protected:
  virtual void Write(data::v1::Request request, const WriteOptions& options,
                     Callback<WriteResult> done);
};

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_REQUEST_CLIENT_H_
