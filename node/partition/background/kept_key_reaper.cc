#include "node/partition/background/kept_key_reaper.h"

#include <algorithm>
#include <vector>

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "model/item_codec.h"
#include "model/kept_key.h"
#include "node/execution/index_reads.h"

namespace ringleader {
namespace {

constexpr Duration kReaperPeriod = std::chrono::milliseconds(250);
// An outage is noticed within these times. Both are below two thirds of the shortest term, which a
// live owner has left.
constexpr Duration kQuorumSilenceMax = std::chrono::seconds(1);
constexpr Duration kCoordinatorSilenceMax = std::chrono::milliseconds(1750);
constexpr size_t kOpenKeptDeletesMax = 4096;

}  // namespace

absl::Status KeptKeyReaper::Advance() {
  KeptItems::ByKey& kept = context_.state.kept_items().by_key();
  if (kept.empty() || context_.place.background == nullptr) return absl::OkStatus();
  const Instant now = context_.Now();
  if (last_turn_.has_value() && WaiterElapsed(*last_turn_, now) < kReaperPeriod)
    return absl::OkStatus();
  const bool is_first = !std::exchange(last_turn_, now).has_value();
  if (is_first || (!IsServing(now) && !MUTANT("kept-keys-end-in-outage"))) serving_since_ = now;
  AskQuorum(now);
  if (answers_->open_deletes > 0) return absl::OkStatus();
  const Duration served = WaiterElapsed(serving_since_, now);
  std::vector<std::string> due;
  for (auto& [key, each] : kept) {
    // No owner can renew a key while its table is being restored.
    const auto table = context_.state.tables().find(model::TableInKey(key));
    if (table != context_.state.tables().end() && table->second->is_restoring) each.noted = now;
    if (std::min(served, WaiterElapsed(each.noted, now)) >= each.term) due.push_back(key);
    if (due.size() == kOpenKeptDeletesMax) break;
  }
  leveldb::WriteBatch forgotten;
  const size_t listed = kept.size();
  for (const std::string& key : due) {
    ASSIGN_OR_RETURN(const bool is_submitted, SubmitDelete(key));
    if (!is_submitted) context_.state.kept_items().Forget(key, forgotten);
  }
  return kept.size() == listed ? absl::OkStatus() : context_.state.store().WriteLocal(forgotten);
}

void KeptKeyReaper::AskQuorum(const Instant& now) {
  const ReplicaPointer replica = replica_.lock();
  if (replica == nullptr || std::exchange(answers_->awaits_round, true)) return;
  replica->QuorumRead([answers = answers_, now](const absl::StatusOr<replication::Index>& index) {
    answers->awaits_round = false;
    if (index.ok()) answers->confirmed = now;
  });
}

bool KeptKeyReaper::IsServing(const Instant& now) const {
  const std::optional<Instant>& confirmed = answers_->confirmed;
  return confirmed.has_value() && HolderElapsed(*confirmed, now) <= kQuorumSilenceMax &&
         context_.requests.TakesWrites() &&
         context_.place.background->time.HadContactWithin(kCoordinatorSilenceMax);
}

absl::StatusOr<bool> KeptKeyReaper::SubmitDelete(const std::string& key) {
  const std::shared_ptr<const TableInfo> table =
      context_.state.tables().Get(model::TableInKey(key));
  if (table == nullptr || !KeptItems::CountsIn(*table)) return false;
  const absl::StatusOr<std::string> stored = context_.state.store().Get(key);
  if (absl::IsNotFound(stored.status())) return false;
  RETURN_IF_ERROR(stored.status());
  ASSIGN_OR_RETURN(const model::Item item, DecodeItemValue(*stored));
  if (!model::KeptTermOf(item).has_value()) return false;
  const model::TableSchema& schema = table->schema;
  data::v1::Request request;
  request.set_table_id(schema.id);
  request.set_schema_version(schema.version);
  request.mutable_delete_()->set_key(model::EncodeItem(schema.CopyKey(schema.KeyOf(item))));
  model::Item values;
  values.Set(":kept", *item.Find(model::kKeptAttribute));
  data::v1::Expressions& expressions = *request.mutable_delete_()->mutable_expressions();
  expressions.set_condition("#kept = :kept");
  (*expressions.mutable_names())["#kept"] = model::kKeptAttribute;
  expressions.set_values(model::EncodeItem(values));
  ++answers_->open_deletes;
  expire_({std::move(request), context_.Now(),
           [answers = answers_, &expired = context_.place.background->expired_items](
               const data::v1::Response& response) {
             --answers->open_deletes;
             if (response.error() == data::v1::ERROR_NONE) expired.Add();
           }});
  return true;
}

}  // namespace ringleader
