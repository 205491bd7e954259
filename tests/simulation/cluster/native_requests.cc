#include "tests/simulation/cluster/native_requests.h"

#include "absl/strings/str_cat.h"
#include "model/item_codec.h"
#include "model/json.h"

namespace ringleader::simulation {

std::string EncodedJson(absl::string_view json) {
  return model::EncodeItem(model::ItemFromPlainJson(json).value());
}

int64_t NumberIn(absl::string_view item, absl::string_view name) {
  const Item decoded = model::DecodeItem(item).value();
  int64_t number = 0;
  if (const AttributeValue* value = decoded.Find(name)) CHECK(value->number().ToInt64(&number));
  return number;
}

std::string KeyWithId(absl::string_view id) {
  Item key;
  key.Set("id", AttributeValue::String(std::string(id)));
  return model::EncodeItem(key);
}

data::v1::Request GetById(absl::string_view table, absl::string_view id) {
  data::v1::Request request;
  request.set_table_name(std::string(table));
  request.mutable_get()->set_key(KeyWithId(id));
  return request;
}

data::v1::Request PutJson(absl::string_view table, absl::string_view json) {
  data::v1::Request request;
  request.set_table_name(std::string(table));
  request.mutable_put()->set_item(EncodedJson(json));
  return request;
}

data::v1::Request DeleteById(absl::string_view table, absl::string_view id) {
  data::v1::Request request;
  request.set_table_name(std::string(table));
  request.mutable_delete_()->set_key(KeyWithId(id));
  return request;
}

data::v1::Request AddById(absl::string_view table, absl::string_view id,
                          absl::string_view attribute, int64_t amount,
                          absl::string_view condition) {
  data::v1::Request request;
  request.set_table_name(std::string(table));
  request.mutable_update()->set_key(KeyWithId(id));
  data::v1::Expressions& expressions = *request.mutable_update()->mutable_expressions();
  expressions.set_update(absl::StrCat("ADD ", attribute, " :n"));
  expressions.set_condition(std::string(condition));
  Item values;
  values.Set(":n", AttributeValue::Number(model::Decimal(amount)));
  expressions.set_values(model::EncodeItem(values));
  return request;
}

data::v1::Request CheckById(absl::string_view table, absl::string_view id,
                            absl::string_view condition, int64_t number) {
  data::v1::Request request;
  request.set_table_name(std::string(table));
  request.mutable_check()->set_key(KeyWithId(id));
  data::v1::Expressions& expressions = *request.mutable_check()->mutable_expressions();
  expressions = AddById(table, id, "", number, condition).update().expressions();
  expressions.clear_update();
  return request;
}

data::v1::Request WriteTransaction(std::vector<data::v1::Request> actions,
                                   const std::string& token) {
  data::v1::Request request;
  request.mutable_transact_write()->set_request_token(token);
  for (data::v1::Request& action : actions)
    *request.mutable_transact_write()->add_actions() = std::move(action);
  return request;
}

data::v1::Request ReadTransactionOf(absl::string_view table, const std::vector<std::string>& ids) {
  data::v1::Request request;
  for (const std::string& id : ids)
    *request.mutable_transact_get()->add_gets() = GetById(table, id);
  return request;
}

NativeClient::NativeClient(ClusterWorld& world) : world_(world) {
  world.administration().RunAndWait([this](client::RequestSender& router) { router_ = &router; });
}

data::v1::Response NativeClient::Execute(data::v1::Request request) {
  client::Awaited<data::v1::Response> awaited;
  Send(std::move(request), awaited.Done());
  return awaited.Wait();
}

absl::StatusOr<coordinator::v1::Table> NativeClient::CreateTable(const std::string& name,
                                                                 coordinator::v1::StreamView view,
                                                                 bool has_index) {
  coordinator::v1::CreateTableRequest create;
  create.set_name(name);
  create.mutable_schema()->mutable_partition_key()->set_name("id");
  create.mutable_schema()->mutable_stream()->set_view(view);
  coordinator::v1::Index& index = *create.mutable_schema()->add_indexes();
  index.set_name("by-balance");
  index.set_global(true);
  coordinator::v1::KeyAttribute& key = *index.add_partition_key();
  key.set_name("balance");
  key.set_type(coordinator::v1::KEY_TYPE_NUMBER);
  if (!has_index) create.mutable_schema()->clear_indexes();
  const auto created =
      world_.administration().Administer<coordinator::v1::TableResponse>("CreateTable", create);
  const auto is_active = [name](const client::ClusterMap& current) {
    const client::MapTable* table = current.FindTable(name);
    return table != nullptr && table->description.state() == coordinator::v1::TABLE_STATE_ACTIVE;
  };
  if (world_.administration().AwaitMapWhere(std::chrono::seconds(5), is_active) &&
      is_active(map())) {
    return map().FindTable(name)->description;
  }
  return absl::UnavailableError(
      absl::StrCat("table ", name, " is not active: ", created.status().ToString()));
}

std::vector<data::v1::Request> NativeClient::ShardReads(const coordinator::v1::Table& table) const {
  std::vector<data::v1::Request> reads;
  for (const coordinator::v1::Partition* partition : map().partitions()) {
    data::v1::ReadChanges& read = *reads.emplace_back().mutable_read_changes();
    read.set_table(table.id());
    read.set_stream(table.schema().stream().id());
    read.set_shard(partition->id());
    read.set_first_token(partition->first_token());
  }
  return reads;
}

absl::Status AwaitSuccess(Simulation& simulation, Duration within,
                          absl::FunctionRef<absl::Status()> attempt) {
  const Duration deadline = simulation.now() + within;
  while (true) {
    absl::Status status = attempt();
    if (status.ok() || simulation.now() > deadline) return status;
    simulation.RunFor(std::chrono::milliseconds(200));
  }
}

}  // namespace ringleader::simulation
