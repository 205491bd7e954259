#include "gateway/redis/storage/databases.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/workers/worker.h"
#include "model/large_items.h"
#include "redis/items/item_format.h"
#include "ringleader/error.h"

namespace ringleader::redis {
namespace {

namespace meta = coordinator::v1;

constexpr Duration kCatalogTimeout = std::chrono::seconds(10);
constexpr Duration kLimitPollPeriod = std::chrono::seconds(1);
constexpr Duration kFirstMapPollPeriod = std::chrono::milliseconds(20);

absl::Status CatalogFailure(const std::string& table, const absl::Status& status) {
  const bool is_final = KindOf(status) == ErrorKind::kValidation;
  return absl::UnavailableError(absl::StrCat(is_final ? "ERR" : "TRYAGAIN", " the table ", table,
                                             " is not available: ", status.message()));
}

bool IsActive(const client::ClusterMap& map, const std::string& name) {
  const client::MapTable* const table = map.FindTable(name);
  return table != nullptr && table->description.state() == meta::TABLE_STATE_ACTIVE;
}

// Runs on the worker's executor.
void EnsureTable(gateway::Worker& worker, const std::string& name, Done done) {
  if (IsActive(worker.router().map(), name)) return done(absl::OkStatus());
  meta::CreateTableRequest request;
  request.set_name(name);
  request.set_deletion_protection(true);
  meta::TableSchema& schema = *request.mutable_schema();
  schema.mutable_partition_key()->set_name(kSlotAttribute);
  schema.mutable_partition_key()->set_type(meta::KEY_TYPE_BINARY);
  schema.mutable_sort_key()->set_name(kSortAttribute);
  schema.mutable_sort_key()->set_type(meta::KEY_TYPE_BINARY);
  schema.set_expiry_attribute(kExpiryAttribute);
  schema.set_large_items(true);
  worker.admin().Call<meta::TableResponse>(
      "CreateTable", request, kCatalogTimeout,
      [&worker, name,
       done = std::move(done)](const absl::StatusOr<meta::TableResponse>& response) mutable {
        const ErrorKind kind = KindOf(response.status());
        if (!response.ok() && kind != ErrorKind::kTableExists && kind != ErrorKind::kTableInUse)
          return done(CatalogFailure(name, response.status()));
        worker.AwaitMap(
            kCatalogTimeout, [name](const client::ClusterMap& map) { return IsActive(map, name); },
            [name, then = std::move(done)](bool is_active) mutable {
              if (is_active) return then(absl::OkStatus());
              then(CatalogFailure(name, absl::UnavailableError("it is still being created")));
            });
      });
}

// Calls `done` on `executor`.
template <typename Request>
void CallCatalog(gateway::Worker& worker, Executor& executor, const char* method, Request request,
                 Callback<meta::TableResponse> done) {
  Callback<meta::TableResponse> forward =
      [&executor, done = std::move(done)](absl::StatusOr<meta::TableResponse> response) mutable {
        executor.Post([done = std::move(done), response = std::move(response)]() mutable {
          done(std::move(response));
        });
      };
  worker.executor().Post([&worker, method, request = std::move(request),
                          forward = std::move(forward)]() mutable {
    worker.admin().Call<meta::TableResponse>(method, request, kCatalogTimeout, std::move(forward));
  });
}

}  // namespace

Databases::Databases(gateway::Worker& worker, Executor& executor, SharedState& shared)
    : worker_(worker), executor_(executor), shared_(shared) {
  for (int database = 0; database < kDatabases; ++database)
    states_[database].name = absl::StrCat(model::kReservedTablePrefix, "redis:", database);
  states_[kScriptDatabase].name = absl::StrCat(model::kReservedTablePrefix, "redis:scripts");
  states_[kMessageDatabase].name = absl::StrCat(model::kReservedTablePrefix, "redis:messages");
}

void Databases::WhenReady(uint32_t databases, Done done) {
  while (databases != 0 && states_[std::countr_zero(databases)].is_ready)
    databases &= databases - 1;
  if (databases == 0) return done(absl::OkStatus());
  const int database = std::countr_zero(databases);
  std::vector<Done>& waiting = states_[database].waiting;
  waiting.emplace_back([this, databases, done = std::move(done)](absl::Status status) mutable {
    status.ok() ? WhenReady(databases, std::move(done)) : done(std::move(status));
  });
  if (waiting.size() > 1) return;
  worker_.executor().Post([this, database] {
    EnsureTable(worker_, TableName(database), [this, database](const absl::Status& status) {
      executor_.Post([this, database, status] { Created(database, status); });
    });
  });
}

void Databases::Created(int database, const absl::Status& status) {
  states_[database].is_ready = status.ok();
  if (status.ok()) shared_.databases[database].exists = true;
  for (Done& done : std::exchange(states_[database].waiting, {})) done(status);
}

void Databases::ForgetTables() {
  for (State& state : states_) state.is_ready = false;
}

absl::Status Databases::CheckRoom(int database) const {
  const DatabaseState& state = shared_.databases[database];
  const uint64_t limit = state.limit();
  if (limit == 0) return absl::OkStatus();
  const EvictionPolicy policy = state.policy_in_effect();
  const bool evicts = policy != EvictionPolicy::kNone;
  const bool is_full = !EvictsAllKeys(policy) && state.room.IsFull(limit, evicts);
  if (!is_full) return absl::OkStatus();
  return absl::ResourceExhaustedError("OOM command not allowed when used memory > 'maxmemory'.");
}

void Databases::Measure(int database, Callback<Size> done) {
  meta::TableRequest request;
  request.set_name(TableName(database));
  CallCatalog(worker_, executor_, "DescribeTable", std::move(request),
              [this, database, done = std::move(done)](
                  const absl::StatusOr<meta::TableResponse>& response) mutable {
                if (KindOf(response.status()) == ErrorKind::kNotFound) return done(Size());
                if (!response.ok())
                  return done(CatalogFailure(TableName(database), response.status()));
                if (response->table().state() == meta::TABLE_STATE_ACTIVE)
                  shared_.databases[database].exists = true;
                Size size{.bytes_max = response->table().schema().bytes_max()};
                for (const meta::Statistics& part : response->statistics())
                  size.bytes += part.bytes();
                shared_.databases[database].bytes = size.bytes;
                shared_.databases[database].bytes_max = size.bytes_max;
                done(size);
              });
}

void Databases::SetLimit(int database, uint64_t bytes_max, Done done) {
  WhenReady(1U << database, [=, this, done = std::move(done)](absl::Status ready) mutable {
    if (!ready.ok()) return done(std::move(ready));
    meta::UpdateTableRequest request;
    request.set_name(TableName(database));
    request.set_bytes_max(bytes_max);
    CallCatalog(worker_, executor_, "UpdateTable", std::move(request),
                [=, this, done = std::move(done)](
                    const absl::StatusOr<meta::TableResponse>& response) mutable {
                  if (!response.ok())
                    return done(CatalogFailure(TableName(database), response.status()));
                  shared_.databases[database].bytes_max = bytes_max;
                  done(absl::OkStatus());
                });
  });
}

void Databases::Replace(int database, Callback<bool> done) {
  using Answer = absl::StatusOr<meta::TableResponse>;
  meta::TableRequest describe;
  describe.set_name(TableName(database));
  Callback<meta::TableResponse> unprotect = [this, database, then = std::move(done)](
                                                const Answer& described) mutable {
    // A backup that is under way needs its table.
    if (!described.ok() || described->table().backing_up()) return then(false);
    meta::UpdateTableRequest update;
    update.set_name(TableName(database));
    update.set_id(described->table().id());
    update.set_deletion_protection(false);
    CallCatalog(worker_, executor_, "UpdateTable", std::move(update),
                [this, database, last = std::move(then)](const Answer& updated) mutable {
                  if (!updated.ok()) return last(false);
                  DeleteAndCreate(database, updated->table().id(),
                                  updated->table().schema().bytes_max(),
                                  [finish = std::move(last)](const absl::Status& status) mutable {
                                    status.ok() ? finish(true) : finish(status);
                                  });
                });
  };
  CallCatalog(worker_, executor_, "DescribeTable", std::move(describe), std::move(unprotect));
}

void Databases::DeleteAndCreate(int database, uint64_t id, uint64_t bytes_max, Done done) {
  Done create = [this, database, bytes_max,
                 then = std::move(done)](const absl::Status& removed) mutable {
    if (!removed.ok()) return then(removed);
    states_[database].is_ready = false;
    shared_.databases[database].bytes = 0;
    shared_.databases[database].room.Open();
    bytes_max == 0 ? WhenReady(1U << database, std::move(then))
                   : SetLimit(database, bytes_max, std::move(then));
  };
  meta::TableRequest request;
  request.set_name(TableName(database));
  request.set_id(id);
  // A call that fails may have been applied, so only the map decides.
  CallCatalog(worker_, executor_, "DeleteTable", std::move(request),
              [this, database, id,
               then = std::move(create)](const absl::StatusOr<meta::TableResponse>&) mutable {
                AwaitRemoval(database, id, std::move(then));
              });
}

void Databases::AwaitRemoval(int database, uint64_t deleted, Done done) {
  const std::string& name = TableName(database);
  const auto is_removed = [&name, deleted](const client::ClusterMap& map) {
    const client::MapTable* const table = map.FindTable(name);
    return table == nullptr || (table->description.id() != deleted &&
                                table->description.state() != meta::TABLE_STATE_DELETING);
  };
  worker_.executor().Post([this, &name, is_removed, then = std::move(done)]() mutable {
    worker_.AwaitMap(
        kCatalogTimeout, is_removed, [this, &name, last = std::move(then)](bool is_gone) mutable {
          const absl::Status status =
              is_gone ? absl::OkStatus()
                      : CatalogFailure(name, absl::UnavailableError("it is still being deleted"));
          executor_.Post([status, finish = std::move(last)]() mutable { finish(status); });
        });
  });
}

void Databases::Poll() {
  executor_.PostAfter(has_map_ ? kLimitPollPeriod : kFirstMapPollPeriod, [this] { Poll(); });
  worker_.executor().Post([this] {
    const client::ClusterMap& map = worker_.router().map();
    has_map_ = map.routable();
    for (int database = 0; database <= kMessageDatabase; ++database) {
      const client::MapTable* const table = map.FindTable(TableName(database));
      shared_.databases[database].exists = IsActive(map, TableName(database));
      if (table != nullptr) shared_.databases[database].bytes_max = table->schema.bytes_max;
    }
  });
}

}  // namespace ringleader::redis
