#include "redis/items/batch.h"

#include <algorithm>
#include <utility>

#include "model/item_codec.h"
#include "redis/commands/notifications.h"
#include "redis/items/actions.h"
#include "ringleader/data/v1/redis.pb.h"

namespace ringleader::redis {
namespace {

// Bounds both the items that a batch reads and those that it writes.
constexpr size_t kBatchItemBytesMax = 256 << 10;
// Each run of a command counts as a pass over all held bytes for each of its keys.
constexpr size_t kBatchWorkBytesMax = 4 << 20;
constexpr size_t kBatchRecordsMax = 64;
// A batch uses one table, so the number of its database does not matter.
constexpr int kBatchDatabase = 0;

// BatchRun is one run of a batch. Its functions return false to decline the batch.
class BatchRun {
 public:
  BatchRun(const data::v1::RedisBatch& batch, const PartitionView& partition)
      : partition_(partition),
        keyspace_(partition.now_ms, std::max(partition.latest_ms, batch.latest_ms())),
        random_(batch.seed()) {
    keyspace_.events() = batch.events();
    keyspace_.expanded_bytes_max() = kBatchItemBytesMax;
  }

  bool LoadKey(const std::string& name, const data::v1::Request& action);
  bool RunJob(const data::v1::RedisBatch::Job& job);
  bool Finish(BatchEffects& effects);

 private:
  // Leaves `item` empty if it does not exist.
  bool Read(const model::Item& key, std::optional<model::Item>& item);
  bool LoadPages();
  bool Run(const Request& request, ReplyWriter reply);

  const PartitionView& partition_;
  Keyspace keyspace_;
  Random random_;
  data::v1::RedisOutcome outcome_;
  size_t read_bytes_ = 0;
  size_t work_bytes_ = 0;
  size_t reply_bytes_ = 0;
  size_t commands_ = 0;
};

bool BatchRun::Read(const model::Item& key, std::optional<model::Item>& item) {
  const absl::StatusOr<std::optional<std::string>> found = partition_.read(key);
  if (!found.ok()) return false;
  const std::optional<std::string>& bytes = *found;
  if (!bytes.has_value()) return true;
  read_bytes_ += bytes->size();
  if (read_bytes_ > kBatchItemBytesMax) return false;
  keyspace_.Charge(bytes->size());
  absl::StatusOr<model::Item> decoded = model::DecodeItem(*bytes);
  if (decoded.ok()) item = *std::move(decoded);
  return item.has_value();
}

bool BatchRun::LoadKey(const std::string& name, const data::v1::Request& action) {
  model::Item key;
  SetItemKey(name, key);
  std::optional<model::Item> item;
  if (!Read(key, item)) return false;
  Slot slot;
  if (action.has_unchanged())
    slot.version = {action.unchanged().item_version(), action.unchanged().read_index()};
  if (item.has_value()) {
    slot.value = ValueOf(kBatchDatabase, *item);
    if (!slot.value.has_value()) return false;
    // The gateway announces the expiry, or aborts the EXEC that has watched the key.
    const bool is_announced = Notifies(keyspace_.events(), 'x') ||
                              (slot.value->expiring_hash() != nullptr && keyspace_.events() != 0);
    if (IsExpired(slot.value->changes_ms(), keyspace_.now_ms()) &&
        (action.has_unchanged() || is_announced)) {
      return false;
    }
  }
  keyspace_.Add({kBatchDatabase, name}, std::move(slot));
  return true;
}

// A page has another stamp while a transaction across partitions is partly applied.
bool BatchRun::LoadPages() {
  for (const auto& [key, wanted] : keyspace_.pages().TakeMissing()) {
    std::optional<model::Item> item;
    if (!Read(KeyOfRecord(PageRecord(key)), item) || !item.has_value()) return false;
    const PagePtr page = PageOfRecord(RecordOf(kBatchDatabase, *item));
    if (page == nullptr || page->stamp != wanted.stamp) return false;
    keyspace_.pages().Add(page);
  }
  return !keyspace_.has_missing();
}

bool BatchRun::Run(const Request& request, ReplyWriter reply) {
  const std::vector<size_t> keys = request.KeyArguments();
  for (const size_t at : keys) {
    if (!keyspace_.Has({kBatchDatabase, request.arguments[at]})) return false;
  }
  // Only the gateway knows the caller's rights.
  bool needs_rights = false;
  const Guard guard = [&needs_rights](Action, int, const std::string*) {
    needs_rights = true;
    return absl::PermissionDeniedError("");
  };
  int database = kBatchDatabase;
  do {
    work_bytes_ += keys.size() * keyspace_.charged_bytes();
    if (work_bytes_ > kBatchWorkBytesMax) return false;
    if (RunCommand(*request.command,
                   {request.arguments, keyspace_, reply, database, random_, guard})) {
      return !needs_rights && !keyspace_.wait().has_value() && keyspace_.publications().empty() &&
             !keyspace_.has_overexpanded();
    }
  } while (LoadPages());
  return false;
}

bool BatchRun::RunJob(const data::v1::RedisBatch::Job& job) {
  std::string& output = *outcome_.add_replies();
  for (const data::v1::RedisBatch::Command& command : job.commands()) {
    if (command.arguments().empty() || ++commands_ > kBatchCommandsMax) return false;
    Request request{nullptr, Arguments(command.arguments().begin(), command.arguments().end())};
    request.command = ResolveCommand(request.arguments).value_or(nullptr);
    if (request.command == nullptr || !FitsBatch(request) ||
        !Run(request, ReplyWriter(output, job.is_resp3() ? 3 : 2)) ||
        reply_bytes_ + output.size() > kBatchOutcomeBytesMax) {
      return false;
    }
  }
  reply_bytes_ += output.size();
  return true;
}

bool BatchRun::Finish(BatchEffects& effects) {
  size_t bytes = 0;
  const auto add = [&](data::v1::Request action) {
    bytes += action.put().item().size();
    effects.actions.Add(std::move(action));
    return bytes <= kBatchItemBytesMax;
  };
  std::vector<Record> records;
  for (const auto& [key, slot] : keyspace_.slots()) {
    absl::StatusOr<data::v1::Request> action =
        ActionOfSlot(key, slot, {.events = keyspace_.events()}, random_, records);
    if (!action.ok() || !add(*std::move(action))) return false;
    if (slot.wakes_waiters()) outcome_.set_wakes_waiters(true);
  }
  if (records.size() > kBatchRecordsMax) return false;
  for (Record& record : records) {
    if (record.database != kBatchDatabase || !partition_.owns(KeyOfRecord(record)) ||
        !add(ActionOfRecord(record))) {
      return false;
    }
    if (record.holds_page) effects.response.mutable_page()->add_items(std::move(record.data));
  }
  outcome_.set_grown_bytes(keyspace_.GrownBytes());
  outcome_.set_hits(keyspace_.hits());
  outcome_.set_misses(keyspace_.misses());
  effects.response.set_item(outcome_.SerializeAsString());
  return effects.response.item().size() <= kBatchOutcomeBytesMax;
}

}  // namespace

bool FitsBatch(const Request& request) {
  const Command& command = *request.command;
  // A gateway also has commands of its own, which are not in the table.
  if (command.Has(kScript | kSession | kServer | kOtherKeys) ||
      FindCommand(command.name) != &command) {
    return false;
  }
  return !command.Has(kCostly) || request.arguments.size() == 2;
}

std::optional<BatchEffects> RunBatch(const data::v1::TransactWrite& transaction,
                                     const PartitionView& partition) {
  data::v1::RedisBatch batch;
  if (transaction.redis_batch().size() > kBatchBytesMax ||
      !batch.ParseFromString(transaction.redis_batch()) || batch.jobs().empty() ||
      batch.keys_size() != transaction.actions_size() ||
      std::cmp_greater(batch.keys_size(), kBatchKeysMax)) {
    return std::nullopt;
  }
  BatchRun run(batch, partition);
  for (int i = 0; i < batch.keys_size(); ++i) {
    if (!run.LoadKey(batch.keys(i), transaction.actions(i))) return std::nullopt;
  }
  for (const data::v1::RedisBatch::Job& job : batch.jobs()) {
    if (!run.RunJob(job)) return std::nullopt;
  }
  BatchEffects effects;
  if (!run.Finish(effects)) return std::nullopt;
  return effects;
}

}  // namespace ringleader::redis
