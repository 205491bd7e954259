// The commands that scan a database.
#include <algorithm>
#include <utility>

#include "gateway/redis/execution/scans.h"
#include "gateway/redis/server/server_commands.h"

namespace ringleader::redis {
namespace {

constexpr size_t kFlushedKeysMax = 2000;
// DBSIZE scans up to this many keys, so that it can leave out those that have just expired.
constexpr uint64_t kScannedCountMax = 1000;

// Deletes a few keys one by one, and more by replacing their table, which takes constant time.
void Flush(Engine& engine, int database, Done done) {
  Done finish = [&engine, database, then = std::move(done)](const absl::Status& status) mutable {
    // The scan has found no keys if another flush is just deleting the table.
    status.ok() ? engine.databases.AwaitRemoval(database, 0, std::move(then)) : then(status);
  };
  EraseKeys(engine.store, database, "", kFlushedKeysMax,
            [&engine, database, then = std::move(finish)](const absl::Status& status) mutable {
              if (!absl::IsCancelled(status)) return then(status);
              engine.databases.Replace(
                  database, [&engine, database, last = std::move(then)](
                                const absl::StatusOr<bool>& is_replaced) mutable {
                    if (is_replaced.value_or(true)) return last(is_replaced.status());
                    EraseKeys(engine.store, database, "", SIZE_MAX, std::move(last));
                  });
            });
}

// Replies with a key at or after `cursor`, and continues at the start if there is none.
void FindAnyKey(const ServerCallPtr& call, uint64_t cursor, bool may_wrap) {
  constexpr uint32_t kCandidates = 10;
  Engine& engine = call->server.engine;
  engine.store.Scan(call->client.database, cursor, kCandidates,
                    [call, may_wrap, &engine](const absl::StatusOr<Store::Page>& page) {
                      if (!page.ok()) return call->Finish(page.status());
                      const std::vector<ItemSummary>& keys = page->keys;
                      if (keys.empty() && (page->cursor != 0 || may_wrap))
                        return FindAnyKey(call, page->cursor, may_wrap && page->cursor != 0);
                      call->reply.BulkOrNull(
                          keys.empty() ? nullptr : &keys[engine.random.Below(keys.size())].key);
                      call->Finish();
                    });
}

void CountByScan(const ServerCallPtr& call) {
  const auto count = std::make_shared<size_t>(0);
  const auto add = [count](const Store::Page& page, Done next) {
    *count += page.keys.size();
    next(absl::OkStatus());
  };
  VisitPages(call->server.engine.store, call->client.database, 0, add,
             [call, count](const absl::Status& status) {
               call->reply.Count(*count);
               call->Finish(status);
             });
}

}  // namespace

bool HasOnlyFlushMode(const Arguments& arguments, size_t at) {
  if (arguments.size() != at + 1) return arguments.size() == at;
  return IsWord(arguments[at], "sync") || IsWord(arguments[at], "async");
}

void EraseKeys(Store& store, int database, const std::string& prefix, size_t count_max, Done done) {
  const auto left = std::make_shared<size_t>(count_max);
  const auto erase = [&store, database, prefix, left](Store::Page& page, Done next) {
    // DBSIZE would go on counting the expired keys.
    std::vector<ItemSummary>& keys = page.keys;
    keys.insert(keys.end(), page.expired.begin(), page.expired.end());
    if (keys.size() > *left) return next(absl::CancelledError());
    *left -= keys.size();
    Keyspace::Slots erased;
    for (ItemSummary& each : keys) {
      if (absl::StartsWith(each.key, prefix))
        erased[{database, std::move(each.key)}].is_changed = true;
    }
    erased.empty() ? next(absl::OkStatus()) : store.Overwrite(std::move(erased), std::move(next));
  };
  VisitPages(store, database, 0, erase, std::move(done));
}

absl::Status RunListKeys(const ServerCallPtr& call) {
  RETURN_IF_ERROR(call->Authorize(Action::kRead));
  ListKeys({call->server.engine.store, call->server.engine.executor, call->client.database,
            call->arguments, call->client.protocol, call->call->charge()},
           [call](absl::StatusOr<std::string> reply) { call->done(std::move(reply)); });
  return absl::OkStatus();
}

absl::Status RunRandomKey(const ServerCallPtr& call) {
  RETURN_IF_ERROR(call->Authorize(Action::kRead));
  FindAnyKey(call, kCursorMark + call->server.engine.random.Below(kCursorMark), /*may_wrap=*/true);
  return absl::OkStatus();
}

absl::Status RunDatabaseSize(const ServerCallPtr& call) {
  RETURN_IF_ERROR(call->Authorize(Action::kRead));
  Store& store = call->server.engine.store;
  store.CountKeys(call->client.database, [call](const absl::StatusOr<Usage>& usage) {
    if (!usage.ok()) return call->Finish(usage.status());
    if (usage->stored_keys > 0 && usage->stored_keys <= kScannedCountMax) return CountByScan(call);
    call->reply.Count(usage->keys);
    call->Finish();
  });
  return absl::OkStatus();
}

absl::Status RunFlush(const ServerCallPtr& call) {
  const Arguments& arguments = call->arguments;
  if (!HasOnlyFlushMode(arguments, 1)) return SyntaxError();
  const bool is_all = IsWord(arguments[0], "flushall");
  const int begin = is_all ? 0 : call->client.database;
  const int end = is_all ? kDatabases : begin + 1;
  for (int database = begin; database < end; ++database)
    RETURN_IF_ERROR(Check(call->client.login.guard(), Action::kWrite, database, nullptr));
  RETURN_IF_ERROR(call->client.login.CheckMayChange());
  const auto progress =
      std::make_shared<std::pair<int, absl::Status>>(end - begin, absl::OkStatus());
  for (int database = begin; database < end; ++database) {
    Flush(call->server.engine, database,
          [call, progress, database, is_all](const absl::Status& status) {
            progress->second.Update(status);
            call->client.login.RecordChange(
                is_all ? "ringleader:RedisFlushAll" : "ringleader:RedisFlushDb", database, "",
                status, call->server.engine.executor, [call, progress] {
                  if (--progress->first == 0) call->FinishWithOk(progress->second);
                });
          });
  }
  return absl::OkStatus();
}

}  // namespace ringleader::redis
