#include "node/partition/background/tombstone_sweeper.h"

#include <utility>

#include "common/base/status.h"
#include "common/probes/rare_branches.h"
#include "node/execution/stamps.h"
#include "node/storage/leveldb_slice.h"

namespace ringleader {
namespace {

constexpr int kSweptStampsMax = 1024;

}  // namespace

void TombstoneSweeper::FindPasses() {
  const PartitionState& state = context_.state;
  if (std::exchange(tables_revision_, state.tables_revision()) == state.tables_revision()) return;
  std::map<uint64_t, Pass> passes;
  for (const auto& [id, table] : state.tables()) {
    const ReplicationInfo& replication = table->replication;
    if (replication.complete_through_us == 0) continue;
    Pass& pass = passes[replication.id] = passes_[replication.id];
    if (pass.through_us == replication.complete_through_us) continue;
    pass = {replication.complete_through_us,
            model::TableRange(replication.id, *state.stored().range)};
  }
  passes_ = std::move(passes);
}

absl::Status TombstoneSweeper::Advance() {
  FindPasses();
  for (auto& [id, pass] : passes_) {
    if (pass.remaining.empty()) continue;
    const bool is_busy =
        pipeline_.Holds(batch_) || pipeline_.MustDefer() || !context_.requests.TakesDeletes();
    if (is_busy) break;
    if (Admit(Budget::kReading, id) != 0) return Step(id, pass);
  }
  return absl::OkStatus();
}

absl::Status TombstoneSweeper::Step(uint64_t id, Pass& pass) {
  Store& store = context_.state.store();
  Evaluation deletes;
  const auto iterator = store.NewIterator(false);
  const auto has_more = [&] {
    return iterator->Valid() && pass.remaining.Contains(ViewOf(iterator->key()));
  };
  iterator->Seek(pass.remaining.start);
  int read = 0;
  for (; read < kSweptStampsMax && has_more(); ++read, iterator->Next()) {
    ASSIGN_OR_RETURN(const data::v1::Stamp stamp, DecodeStoredStamp(ViewOf(iterator->value())));
    const absl::string_view key = ViewOf(iterator->key());
    if (stamp.deleted() && stamp.written_us() <= pass.through_us && !pipeline_.IsPending(key))
      deletes.mutations.push_back({.key = std::string(key)});
  }
  RETURN_IF_ERROR(store.CheckIterator(*iterator));
  Charge(Budget::kReading, id, read * kBudgetedItemBytesMin);
  pass.remaining.start = has_more() ? std::string(ViewOf(iterator->key())) : pass.remaining.limit;
  store.Prefetch(pass.remaining, UINT64_MAX, kSweptStampsMax);
  if (deletes.mutations.empty()) return absl::OkStatus();
  RARE_BRANCH("regions: tombstones are forgotten");
  pipeline_.AddMutations(deletes);
  batch_ = pipeline_.Building().number;
  return absl::OkStatus();
}

}  // namespace ringleader
