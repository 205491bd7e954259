#include "client/calls/client_request.h"

#include <algorithm>
#include <string>

#include "client/calls/errors.h"
#include "client/routing/incarnation.h"
#include "common/base/status.h"
#include "model/item_codec.h"

namespace ringleader::client {
namespace {

data::v1::Consistency WireConsistency(Consistency consistency) {
  return consistency == Consistency::kEventual ? data::v1::CONSISTENCY_EVENTUAL
                                               : data::v1::CONSISTENCY_LINEARIZABLE;
}

data::v1::ReturnValues WireReturnValues(ReturnValues values) {
  switch (values) {
    case ReturnValues::kNone:
      return data::v1::RETURN_VALUES_NONE;
    case ReturnValues::kAllOld:
      return data::v1::RETURN_VALUES_ALL_OLD;
    case ReturnValues::kUpdatedOld:
      return data::v1::RETURN_VALUES_UPDATED_OLD;
    case ReturnValues::kAllNew:
      return data::v1::RETURN_VALUES_ALL_NEW;
    case ReturnValues::kUpdatedNew:
      return data::v1::RETURN_VALUES_UPDATED_NEW;
  }
  return data::v1::RETURN_VALUES_NONE;
}

data::v1::Request NewRequest(absl::string_view table, std::chrono::milliseconds timeout) {
  data::v1::Request request;
  request.set_table_name(std::string(table));
  request.set_timeout_ms(
      static_cast<uint32_t>(std::clamp<int64_t>(timeout.count(), 0, UINT32_MAX)));
  return request;
}

void SetNames(const Names& names, data::v1::Expressions* expressions) {
  for (const auto& [placeholder, name] : names) (*expressions->mutable_names())[placeholder] = name;
}

template <typename Operation>
void SetWriteOptions(const WriteOptions& options, Operation* operation) {
  operation->set_return_values(WireReturnValues(options.return_values));
  operation->set_return_item_on_condition_failure(options.return_item_on_condition_failure);
  if (options.condition.empty() && options.names.empty() && options.values.empty()) return;
  data::v1::Expressions* expressions = operation->mutable_expressions();
  expressions->set_condition(options.condition);
  SetNames(options.names, expressions);
  if (!options.values.empty()) expressions->set_values(model::EncodeItem(options.values));
}

template <typename Operation>
void SetQueryOptions(const QueryOptions& options, Operation* operation) {
  data::v1::Expressions* expressions = operation->mutable_expressions();
  expressions->set_filter(options.filter);
  expressions->set_projection(options.projection);
  SetNames(options.names, expressions);
  if (!options.values.empty()) expressions->set_values(model::EncodeItem(options.values));
  operation->set_consistency(WireConsistency(options.consistency));
  operation->set_limit(options.limit);
  operation->set_count_only(options.count_only);
  operation->set_index_name(options.index);
  operation->set_all_attributes(options.all_attributes);
  if (!options.start_key.empty()) {
    operation->set_exclusive_start_key(model::EncodeItem(options.start_key));
  }
}

// Bytes from a server that are no item: nothing the caller did.
absl::StatusOr<Item> ItemOf(const std::string& bytes) {
  auto item = model::DecodeItem(bytes);
  if (!item.ok()) {
    return MakeError(
        ErrorKind::kInternal,
        absl::StrCat("the server sent an item that can't be read: ", item.status().message()));
  }
  return item;
}

data::v1::Request ActionRequest(const TransactionAction& action) {
  const WriteOptions options{
      .condition = action.condition,
      .names = action.names,
      .values = action.values,
      .return_item_on_condition_failure = action.return_item_on_condition_failure};
  if (action.kind == TransactionAction::Kind::kPut) {
    data::v1::Request put = PutRequest(action.table, action.item, options);
    put.mutable_put()->mutable_expressions();  // a token's stored digest covers the empty message
    return put;
  }
  if (action.kind == TransactionAction::Kind::kUpdate) {
    return UpdateRequest(action.table, action.item, action.update, options);
  }
  data::v1::Request request = DeleteRequest(action.table, action.item, options);
  request.mutable_delete_()->mutable_expressions();
  if (action.kind == TransactionAction::Kind::kRemove) return request;
  data::v1::Check check;
  check.set_key(request.delete_().key());
  *check.mutable_expressions() = request.delete_().expressions();
  check.set_return_item_on_condition_failure(action.return_item_on_condition_failure);
  *request.mutable_check() = std::move(check);
  return request;
}

void SetUnchanged(const std::optional<ReadVersion>& version, data::v1::Request& action) {
  static_assert(ReadVersion::kItemBits == kItemVersionBits);
  if (!version.has_value()) return;
  action.mutable_unchanged()->set_item_version(version->number());
  // For a missing item, it is enough that the item is missing now.
  action.mutable_unchanged()->set_read_index(UINT64_MAX);
}

}  // namespace

data::v1::Request GetRequest(absl::string_view table, const Item& key, const ReadOptions& options) {
  data::v1::Request request = NewRequest(table, options.timeout);
  data::v1::Get* get = request.mutable_get();
  get->set_key(model::EncodeItem(key));
  get->set_consistency(WireConsistency(options.consistency));
  if (options.projection.empty() && options.names.empty()) return request;
  get->mutable_expressions()->set_projection(options.projection);
  SetNames(options.names, get->mutable_expressions());
  return request;
}

data::v1::Request PutRequest(absl::string_view table, const Item& item,
                             const WriteOptions& options) {
  data::v1::Request request = NewRequest(table, options.timeout);
  request.mutable_put()->set_item(model::EncodeItem(item));
  SetWriteOptions(options, request.mutable_put());
  SetUnchanged(options.if_version, request);
  return request;
}

data::v1::Request UpdateRequest(absl::string_view table, const Item& key, absl::string_view update,
                                const WriteOptions& options) {
  data::v1::Request request = NewRequest(table, options.timeout);
  request.mutable_update()->set_key(model::EncodeItem(key));
  SetWriteOptions(options, request.mutable_update());
  SetUnchanged(options.if_version, request);
  request.mutable_update()->mutable_expressions()->set_update(std::string(update));
  return request;
}

data::v1::Request DeleteRequest(absl::string_view table, const Item& key,
                                const WriteOptions& options) {
  data::v1::Request request = NewRequest(table, options.timeout);
  request.mutable_delete_()->set_key(model::EncodeItem(key));
  SetWriteOptions(options, request.mutable_delete_());
  SetUnchanged(options.if_version, request);
  return request;
}

data::v1::Request QueryRequest(absl::string_view table, const QueryOptions& options) {
  data::v1::Request request = NewRequest(table, options.timeout);
  SetQueryOptions(options, request.mutable_query());
  request.mutable_query()->mutable_expressions()->set_key_condition(options.key_condition);
  request.mutable_query()->set_backward(options.backward);
  return request;
}

data::v1::Request ScanRequest(absl::string_view table, const QueryOptions& options) {
  data::v1::Request request = NewRequest(table, options.timeout);
  SetQueryOptions(options, request.mutable_scan());
  request.mutable_scan()->set_segment(options.segment);
  request.mutable_scan()->set_segments(options.segments);
  return request;
}

data::v1::Request SearchRequest(absl::string_view table, const SearchOptions& options) {
  data::v1::Request request = NewRequest(table, options.timeout);
  data::v1::Search& search = *request.mutable_search();
  search.set_index_name(options.index);
  search.mutable_vector()->Add(options.vector.begin(), options.vector.end());
  search.set_top_k(options.top_k);
  data::v1::Expressions* expressions = search.mutable_expressions();
  expressions->set_key_condition(options.condition);
  expressions->set_projection(options.projection);
  SetNames(options.names, expressions);
  expressions->set_values(model::EncodeItem(options.values));
  return request;
}

data::v1::Request TransactWriteRequest(const std::vector<TransactionAction>& actions,
                                       const TransactionOptions& options) {
  data::v1::Request request = NewRequest("", options.timeout);
  request.clear_table();
  data::v1::TransactWrite& write = *request.mutable_transact_write();
  write.set_request_token(options.request_token);
  for (const TransactionAction& action : actions) {
    data::v1::Request& added = *write.add_actions() = ActionRequest(action);
    SetUnchanged(action.if_version, added);
  }
  return request;
}

data::v1::Request TransactGetRequest(const std::vector<TransactionRead>& reads,
                                     std::chrono::milliseconds timeout) {
  data::v1::Request request = NewRequest("", timeout);
  request.clear_table();
  data::v1::TransactGet& get = *request.mutable_transact_get();
  for (const TransactionRead& read : reads) {
    *get.add_gets() =
        GetRequest(read.table, read.key, {.projection = read.projection, .names = read.names});
  }
  return request;
}

absl::StatusOr<ReadResult> ReadResultOf(const data::v1::Response& response) {
  RETURN_IF_ERROR(StatusOfResponse(response));
  ReadResult result{.found = response.found(),
                    .item_version = response.item_version(),
                    .request_id = response.id(),
                    .incarnation = response.incarnation()};
  if (result.found) {
    ASSIGN_OR_RETURN(result.item, ItemOf(response.item()));
  }
  return result;
}

absl::StatusOr<WriteResult> WriteResultOf(const data::v1::Response& response) {
  RETURN_IF_ERROR(StatusOfResponse(response));
  WriteResult result{.item_version = response.item_version(), .request_id = response.id()};
  ASSIGN_OR_RETURN(result.item, ItemOf(response.item()));
  return result;
}

absl::StatusOr<QueryPage> QueryPageOf(const data::v1::Response& response) {
  RETURN_IF_ERROR(StatusOfResponse(response));
  QueryPage page{.count = response.page().count(),
                 .scanned_count = response.page().scanned_count(),
                 .request_id = response.id()};
  for (const std::string& bytes : response.page().items()) {
    ASSIGN_OR_RETURN(Item item, ItemOf(bytes));
    page.items.push_back(std::move(item));
  }
  ASSIGN_OR_RETURN(page.last_key, ItemOf(response.page().last_evaluated_key()));
  return page;
}

absl::StatusOr<std::vector<SearchMatch>> SearchMatchesOf(const data::v1::Response& response) {
  RETURN_IF_ERROR(StatusOfResponse(response));
  std::vector<SearchMatch> matches;
  for (const data::v1::Matches::Match& match : response.matches().matches()) {
    ASSIGN_OR_RETURN(Item item, ItemOf(match.item()));
    matches.push_back({std::move(item), match.score()});
  }
  return matches;
}

absl::StatusOr<TransactionResult> TransactionResultOf(const data::v1::Response& response) {
  RETURN_IF_ERROR(StatusOfResponse(response));
  return TransactionResult{.replayed = response.replayed(), .request_id = response.id()};
}

absl::StatusOr<std::vector<ReadResult>> ReadResultsOf(const data::v1::Response& response) {
  RETURN_IF_ERROR(StatusOfResponse(response));
  std::vector<ReadResult> results;
  for (const data::v1::Response& result : response.results()) {
    ASSIGN_OR_RETURN(results.emplace_back(), ReadResultOf(result));
    results.back().request_id = response.id();
  }
  return results;
}

absl::Status AppendStreamRecords(uint64_t shard, const data::v1::Response& response,
                                 std::vector<StreamRecord>& records) {
  static_assert(static_cast<int>(StreamRecord::Kind::kRemove) ==
                data::v1::ChangeRecord::KIND_REMOVE);
  RETURN_IF_ERROR(StatusOfResponse(response));
  for (const data::v1::ChangeRecord& change : response.changes().records()) {
    StreamRecord record{.kind = static_cast<StreamRecord::Kind>(change.kind()),
                        .time_us = change.time_us(),
                        .expired = change.expired(),
                        .shard = shard,
                        .sequence = change.sequence()};
    ASSIGN_OR_RETURN(record.key, ItemOf(change.key()));
    ASSIGN_OR_RETURN(record.old_item, ItemOf(change.old_item()));
    ASSIGN_OR_RETURN(record.new_item, ItemOf(change.new_item()));
    records.push_back(std::move(record));
  }
  return absl::OkStatus();
}

}  // namespace ringleader::client
