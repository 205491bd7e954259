// The calls of a Connection on items. Each builds a native request, and converts its response.
#include <utility>

#include "client/calls/client_request.h"
#include "client/connection/connection.h"
#include "model/codec/key_codec.h"

namespace ringleader::client {
namespace {

template <typename Result>
ResponseCallback Converting(absl::StatusOr<Result> (*convert)(const data::v1::Response&),
                            Callback<Result> done) {
  return [convert, reply = std::move(done)](const data::v1::Response& response) mutable {
    reply(convert(response));
  };
}

}  // namespace

void Connection::ExecuteAll(std::vector<data::v1::Request> requests,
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
    Execute(std::move(requests[i]), [all, i](data::v1::Response&& response) {
      all->responses[i] = std::move(response);
      if (++all->count == all->responses.size()) all->deliver(std::move(all->responses));
    });
  }
}

void Connection::GetAsync(absl::string_view table, const Item& key, const ReadOptions& options,
                          Callback<ReadResult> done) {
  data::v1::Request request = GetRequest(table, key, options);
  std::optional<std::string> cached_key;
  if (cached_ != nullptr && !made_.IsForked()) cached_key = cached_->KeyOf(table, key, options);
  // A response from the cache has not passed the router, and so has no incarnation.
  const uint32_t incarnation =
      cached_key.has_value() ? cached_->keys().IncarnationOf(model::TableInKey(*cached_key)) : 0;
  auto respond = [incarnation, done = std::move(done)](data::v1::Response response,
                                                       bool is_watched) mutable {
    if (response.incarnation() == 0) response.set_incarnation(incarnation);
    absl::StatusOr<ReadResult> result = ReadResultOf(response);
    if (result.ok()) result->watched = is_watched;
    done(std::move(result));
  };
  if (!cached_key.has_value()) {
    return Execute(std::move(request),
                   [respond = std::move(respond)](data::v1::Response&& response) mutable {
                     respond(std::move(response), false);
                   });
  }
  cached_->Read(*std::move(cached_key), options, std::move(request), std::move(respond));
}

void Connection::PutAsync(absl::string_view table, const Item& item, const WriteOptions& options,
                          Callback<WriteResult> done) {
  Write(PutRequest(table, item, options), std::move(done));
}

void Connection::UpdateAsync(absl::string_view table, const Item& key, absl::string_view update,
                             const WriteOptions& options, Callback<WriteResult> done) {
  Write(UpdateRequest(table, key, update, options), std::move(done));
}

void Connection::RemoveAsync(absl::string_view table, const Item& key, const WriteOptions& options,
                             Callback<WriteResult> done) {
  Write(DeleteRequest(table, key, options), std::move(done));
}

void Connection::Write(data::v1::Request request, Callback<WriteResult> done) {
  const bool returns_values = request.put().return_values() != data::v1::RETURN_VALUES_NONE ||
                              request.update().return_values() != data::v1::RETURN_VALUES_NONE ||
                              request.delete_().return_values() != data::v1::RETURN_VALUES_NONE;
  if (!request.has_unchanged() || !returns_values || made_.IsForked())
    return Execute(std::move(request), Converting(&WriteResultOf, std::move(done)));
  executor_->Post([reply = std::move(done)]() mutable {
    reply(MakeError(ErrorKind::kValidation, "a write with if_version cannot have return_values"));
  });
}

void Connection::QueryAsync(absl::string_view table, const QueryOptions& options,
                            Callback<QueryPage> done) {
  ResponseCallback reply = Converting(&QueryPageOf, std::move(done));
  cached_ == nullptr || made_.IsForked()
      ? Execute(QueryRequest(table, options), std::move(reply))
      : cached_->ReadPage(QueryRequest(table, options), std::move(reply));
}

void Connection::ScanAsync(absl::string_view table, const QueryOptions& options,
                           Callback<QueryPage> done) {
  Execute(ScanRequest(table, options), Converting(&QueryPageOf, std::move(done)));
}

void Connection::SearchAsync(absl::string_view table, const SearchOptions& options,
                             Callback<std::vector<SearchMatch>> done) {
  Execute(SearchRequest(table, options), Converting(&SearchMatchesOf, std::move(done)));
}

void Connection::TransactWriteAsync(const std::vector<TransactionAction>& actions,
                                    const TransactionOptions& options,
                                    Callback<TransactionResult> done) {
  Execute(TransactWriteRequest(actions, options),
          Converting(&TransactionResultOf, std::move(done)));
}

void Connection::TransactGetAsync(const std::vector<TransactionRead>& reads,
                                  std::chrono::milliseconds timeout,
                                  Callback<std::vector<ReadResult>> done) {
  Execute(TransactGetRequest(reads, timeout), Converting(&ReadResultsOf, std::move(done)));
}

}  // namespace ringleader::client
