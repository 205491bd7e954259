#include "client/request_client.h"

#include <utility>

#include "client/client_request.h"

namespace ringleader::client {

void RequestClient::ExecuteAll(std::vector<data::v1::Request> requests,
                               absl::AnyInvocable<void(std::vector<data::v1::Response>)> done) {
  if (requests.empty()) return done({});
  // Callbacks run one at a time, so this needs no lock.
  struct Gathered {
    std::vector<data::v1::Response> responses;
    size_t count = 0;
    decltype(done) deliver;
  };
  const auto all = std::make_shared<Gathered>();
  all->responses.resize(requests.size());
  all->deliver = std::move(done);
  for (size_t i = 0; i < requests.size(); ++i) {
    Execute(std::move(requests[i]), [all, i](data::v1::Response response) {
      all->responses[i] = std::move(response);
      if (++all->count == all->responses.size()) all->deliver(std::move(all->responses));
    });
  }
}

void RequestClient::GetAsync(absl::string_view table, const Item& key, const ReadOptions& options,
                             Callback<ReadResult> done) {
  Execute(GetRequest(table, key, options),
          [done = std::move(done)](const data::v1::Response& response) mutable {
            done(ReadResultOf(response));
          });
}

void RequestClient::Write(data::v1::Request request, const WriteOptions& options,
                          Callback<WriteResult> done) {
  const bool compares = options.if_version.has_value();
  if (compares) request = CompareAndSetRequest(std::move(request), *options.if_version);
  Execute(std::move(request),
          [compares, done = std::move(done)](const data::v1::Response& response) mutable {
            done(compares ? CompareAndSetResultOf(response) : WriteResultOf(response));
          });
}

void RequestClient::PutAsync(absl::string_view table, const Item& item, const WriteOptions& options,
                             Callback<WriteResult> done) {
  Write(PutRequest(table, item, options), options, std::move(done));
}

void RequestClient::UpdateAsync(absl::string_view table, const Item& key, absl::string_view update,
                                const WriteOptions& options, Callback<WriteResult> done) {
  Write(UpdateRequest(table, key, update, options), options, std::move(done));
}

void RequestClient::RemoveAsync(absl::string_view table, const Item& key,
                                const WriteOptions& options, Callback<WriteResult> done) {
  Write(DeleteRequest(table, key, options), options, std::move(done));
}

void RequestClient::QueryAsync(absl::string_view table, const QueryOptions& options,
                               Callback<QueryPage> done) {
  Execute(QueryRequest(table, options),
          [done = std::move(done)](const data::v1::Response& response) mutable {
            done(QueryPageOf(response));
          });
}

void RequestClient::ScanAsync(absl::string_view table, const QueryOptions& options,
                              Callback<QueryPage> done) {
  Execute(ScanRequest(table, options),
          [done = std::move(done)](const data::v1::Response& response) mutable {
            done(QueryPageOf(response));
          });
}

void RequestClient::SearchAsync(absl::string_view table, const SearchOptions& options,
                                Callback<std::vector<SearchMatch>> done) {
  Execute(SearchRequest(table, options),
          [done = std::move(done)](const data::v1::Response& response) mutable {
            done(SearchMatchesOf(response));
          });
}

void RequestClient::TransactWriteAsync(const std::vector<TransactionAction>& actions,
                                       const TransactionOptions& options,
                                       Callback<TransactionResult> done) {
  Execute(TransactWriteRequest(actions, options),
          [done = std::move(done)](const data::v1::Response& response) mutable {
            done(TransactionResultOf(response));
          });
}

void RequestClient::TransactGetAsync(const std::vector<TransactionRead>& reads,
                                     std::chrono::milliseconds timeout,
                                     Callback<std::vector<ReadResult>> done) {
  Execute(TransactGetRequest(reads, timeout),
          [done = std::move(done)](const data::v1::Response& response) mutable {
            done(ReadResultsOf(response));
          });
}

}  // namespace ringleader::client
