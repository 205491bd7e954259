#include "gateway/key_value/key_value_shard.h"

#include "client/routing/incarnation.h"
#include "gateway/workers/worker.h"
#include "serving/activity/table_metrics.h"

namespace ringleader::gateway {
namespace {

constexpr size_t kBatchedKeysMax = 200;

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

void KeyValueShard::Execute(data::v1::Request request, client::ResponseCallback done) {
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
  auto answer = [this, number = requests_, incarnation, began = parts_.clock.Now(),
                 counts = parts_.tables.Find(request),
                 access = serving::TableAccessOf(request)](data::v1::Response response) {
    if (const auto result = serving::TableResultOf(response); counts != nullptr && result)
      counts->Record(access, *result, HolderElapsed(began, parts_.clock.Now()));
    if (response.incarnation() == 0) response.set_incarnation(incarnation);
    unanswered_.extract(number).mapped()(std::move(response));
  };
  path_.Execute(std::move(request), std::move(answer));
}

void KeyValueShard::BeginBatch(size_t keys, Task start) {
  batches_.emplace_back(keys, std::move(start));
  StartBatches();
}

void KeyValueShard::EndBatch(size_t keys) {
  batched_keys_ -= keys;
  if (!batches_.empty()) Post([this] { StartBatches(); });
}

void KeyValueShard::StartBatches() {
  while (!batches_.empty() && batched_keys_ + batches_.front().first <= kBatchedKeysMax) {
    auto [keys, start] = std::move(batches_.front());
    batches_.pop_front();
    batched_keys_ += keys;
    start();
  }
}

}  // namespace ringleader::gateway
