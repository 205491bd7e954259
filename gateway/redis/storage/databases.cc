#include "gateway/redis/storage/databases.h"

#include <bit>
#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/grpc/data_door.h"
#include "gateway/redis/storage/item_format.h"
#include "model/large_items.h"
#include "ringleader/error.h"

namespace ringleader::redis {
namespace {

namespace meta = coordinator::v1;

constexpr Duration kCatalogTimeout = std::chrono::seconds(10);
constexpr Duration kLimitPollPeriod = std::chrono::seconds(1);

absl::Status CatalogFailure(const std::string& table, const absl::Status& status) {
  const bool is_final = KindOf(status) == ErrorKind::kValidation;
  return absl::UnavailableError(absl::StrCat(is_final ? "ERR" : "TRYAGAIN", " the table ", table,
                                             " is not available: ", status.message()));
}

bool IsActive(const client::ClusterMap& map, const std::string& name) {
  const client::MapTable* const table = map.FindTable(name);
  return table != nullptr && table->description.state() == meta::TABLE_STATE_ACTIVE;
}

// This and the next function run on the door's executor.
void AwaitTable(client::Router& router, const std::string& name, Duration deadline, Done done) {
  if (IsActive(router.map(), name)) return done(absl::OkStatus());
  if (router.Now() >= deadline)
    return done(CatalogFailure(name, absl::UnavailableError("it is still being created")));
  router.WhenMapChanges(deadline - router.Now(),
                        [&router, name, deadline, done = std::move(done)]() mutable {
                          AwaitTable(router, name, deadline, std::move(done));
                        });
}

void EnsureTable(coordinator::DataDoor& door, const std::string& name, Done done) {
  client::Router& router = door.router();
  if (IsActive(router.map(), name)) return done(absl::OkStatus());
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
  door.admin().Call<meta::TableResponse>(
      "CreateTable", request, kCatalogTimeout,
      [&router, name,
       done = std::move(done)](const absl::StatusOr<meta::TableResponse>& response) mutable {
        if (!response.ok() && KindOf(response.status()) != ErrorKind::kTableExists)
          return done(CatalogFailure(name, response.status()));
        AwaitTable(router, name, router.Now() + kCatalogTimeout, std::move(done));
      });
}

// Calls `done` on `executor`.
template <typename Request>
void CallCatalog(coordinator::DataDoor& door, Executor& executor, const char* method,
                 Request request, Callback<meta::TableResponse> done) {
  Callback<meta::TableResponse> forward =
      [&executor, done = std::move(done)](absl::StatusOr<meta::TableResponse> response) mutable {
        executor.Post([done = std::move(done), response = std::move(response)]() mutable {
          done(std::move(response));
        });
      };
  door.executor().Post([&door, method, request = std::move(request),
                        forward = std::move(forward)]() mutable {
    door.admin().Call<meta::TableResponse>(method, request, kCatalogTimeout, std::move(forward));
  });
}

}  // namespace

Databases::Databases(coordinator::DataDoor& door, Executor& executor)
    : door_(door), executor_(executor) {
  for (int database = 0; database < kDatabases; ++database)
    states_[database].name = absl::StrCat(model::kReservedTablePrefix, "redis:", database);
  states_[kScriptDatabase].name = absl::StrCat(model::kReservedTablePrefix, "redis:scripts");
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
  door_.executor().Post([this, database] {
    EnsureTable(door_, TableName(database), [this, database](const absl::Status& status) {
      executor_.Post([this, database, status] { Created(database, status); });
    });
  });
}

void Databases::Created(int database, const absl::Status& status) {
  states_[database].is_ready = status.ok();
  for (Done& done : std::exchange(states_[database].waiting, {})) done(status);
}

void Databases::ForgetTables() {
  for (State& state : states_) state.is_ready = false;
}

absl::Status Databases::CheckRoom(int database) const {
  const Size& size = states_[database].size;
  if (size.bytes_max == 0 || size.bytes <= size.bytes_max + size.bytes_max / 4)
    return absl::OkStatus();
  return absl::ResourceExhaustedError("OOM command not allowed when used memory > 'maxmemory'.");
}

void Databases::Measure(int database, Callback<Size> done) {
  meta::TableRequest request;
  request.set_name(TableName(database));
  CallCatalog(door_, executor_, "DescribeTable", std::move(request),
              [this, database, done = std::move(done)](
                  const absl::StatusOr<meta::TableResponse>& response) mutable {
                if (KindOf(response.status()) == ErrorKind::kNotFound) return done(Size());
                if (!response.ok())
                  return done(CatalogFailure(TableName(database), response.status()));
                Size size{.bytes_max = response->table().schema().bytes_max()};
                for (const meta::Statistics& part : response->statistics())
                  size.bytes += part.bytes();
                done(states_[database].size = size);
              });
}

void Databases::SetLimit(int database, uint64_t bytes_max, Done done) {
  WhenReady(1U << database, [=, this, done = std::move(done)](absl::Status ready) mutable {
    if (!ready.ok()) return done(std::move(ready));
    meta::UpdateTableRequest request;
    request.set_name(TableName(database));
    request.set_bytes_max(bytes_max);
    CallCatalog(door_, executor_, "UpdateTable", std::move(request),
                [=, this, done = std::move(done)](
                    const absl::StatusOr<meta::TableResponse>& response) mutable {
                  if (!response.ok())
                    return done(CatalogFailure(TableName(database), response.status()));
                  states_[database].size.bytes_max = bytes_max;
                  done(absl::OkStatus());
                });
  });
}

void Databases::Poll() {
  executor_.PostAfter(kLimitPollPeriod, [this] { Poll(); });
  door_.executor().Post([this] {
    for (int database = 0; database < kDatabases; ++database) {
      const client::MapTable* const table = door_.router().map().FindTable(TableName(database));
      if (table == nullptr) continue;
      executor_.Post(
          [this, database, limit = table->schema.bytes_max] { TakeLimit(database, limit); });
    }
  });
}

// Only a database with a limit costs calls to the metadata leader.
void Databases::TakeLimit(int database, uint64_t bytes_max) {
  State& state = states_[database];
  state.size.bytes_max = bytes_max;
  if (bytes_max == 0 || std::exchange(state.is_measuring, true)) return;
  Measure(database, [&state](const absl::StatusOr<Size>&) { state.is_measuring = false; });
}

}  // namespace ringleader::redis
