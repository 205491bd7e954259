#include "gateway/key_value/key_value_shard.h"

#include "client/routing/incarnation.h"
#include "gateway/workers/worker.h"

namespace ringleader::gateway {
namespace {

data::v1::Response ShardHasClosed() { return UnavailableResponse(0, "The server is stopping."); }

}  // namespace

KeyValueShard::KeyValueShard(const KeyValueParts& parts, DataPath& path,
                             std::shared_ptr<flow::ByteBudget> budget, uint64_t seed)
    : parts_(parts),
      path_(path),
      runtime_(std::make_shared<key_value::Runtime>(
          key_value::Runtime::Parts{path.executor(), path.router(), parts.network, parts.threads,
                                    parts.clock, std::move(budget)},
          parts.name, seed)) {}

// The listener is gone, so no caller gets these answers.
KeyValueShard::~KeyValueShard() {
  is_closed_ = true;
  runtime_->Abort();
  for (auto& [number, done] : std::exchange(unanswered_, {})) done(ShardHasClosed());
  runtime_->Detach();
}

void KeyValueShard::Execute(const GatewayCall& call, const GatewayCall::Patience& patience,
                            data::v1::Request request, client::ResponseCallback done) {
  if (is_closed_) return done(ShardHasClosed());
  // A response from the cache has not passed the router, and so has no incarnation.
  uint32_t incarnation = 0;
  if (request.has_get()) {
    const client::ClusterMap& map = path_.router().map();
    const client::MapTable* const table = request.has_table_id()
                                              ? map.FindTable(request.table_id())
                                              : map.FindTable(request.table_name());
    if (table != nullptr) incarnation = client::TableIncarnation(map.formation(), table->schema.id);
  }
  unanswered_.emplace_hint(unanswered_.end(), ++requests_, std::move(done));
  call.Execute(path_, patience, std::move(request),
               [this, number = requests_, incarnation](data::v1::Response&& response) {
                 const client::TimingScope timing(response);
                 if (response.incarnation() == 0) response.set_incarnation(incarnation);
                 unanswered_.extract(number).mapped()(std::move(response));
               });
}

void KeyValueShard::Execute(data::v1::Request request, client::ResponseCallback done) {
  is_closed_ ? done(ShardHasClosed()) : path_.Execute(std::move(request), std::move(done));
}

void KeyValueShard::CallOnTable(absl::string_view method, const std::string& /*table*/,
                                bool /*sets_expiry*/, const google::protobuf::MessageLite& request,
                                Callback<coordinator::v1::TableResponse> done) {
  path_.admin().Call(method, request, path_.router().options().timeout, std::move(done));
}

}  // namespace ringleader::gateway
