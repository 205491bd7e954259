#include "node/partition/state/child_state.h"

#include "common/base/status.h"
#include "common/probes/mutants.h"
#include "node/storage/leveldb_slice.h"
#include "node/storage/stream_records.h"
#include "node/storage/transaction_records.h"

namespace ringleader {
namespace {

absl::Status DeleteKeySpace(char space, Store& store, leveldb::WriteBatch& batch) {
  const auto iterator = store.NewIterator(false);
  for (iterator->Seek(std::string(1, space)); iterator->Valid() && iterator->key()[0] == space;
       iterator->Next()) {
    batch.Delete(iterator->key());
  }
  return store.CheckIterator(*iterator);
}

void DeleteForeignTransactions(const TransactionState& transactions, const model::TokenRange& range,
                               leveldb::WriteBatch& batch) {
  transactions.ForEachLock([&](const std::string& key, const HeldLock& lock) {
    if (!range.Contains(model::TokenInKey(key)) || MUTANT("children-drop-locks"))
      batch.Delete(lock.RecordKey(key));
  });
  for (const auto& [attempt, commit] : transactions.commits()) {
    if (!range.Contains(HomeOfAttempt(attempt))) batch.Delete(CommitKey(attempt));
  }
}

}  // namespace

// The child leaves out the files that hold only foreign keys, and purges the other such keys later.
absl::Status StageChild(const PartitionState& parent, const StorePlace& place,
                        const ChildPlan& plan, const std::string& directory) {
  const std::optional<Seal>& seal = parent.seal();
  if (!seal.has_value() || seal->index + 1 != plan.first.last.index) {
    return absl::UnavailableError("the parent's replica on this node is not sealed");
  }
  RETURN_IF_ERROR(CreateDirectories(place.file_system, directory));
  RETURN_IF_ERROR(parent.store().Capture(directory));
  // A split begins only without known damage, but cannot be undone once the parent is sealed.
  if (const DamageRecord& damage = parent.store().damage(); damage.is_damaged()) {
    DamageRecord inherited(place.file_system, directory);
    damage.is_outvoted() ? inherited.NoteOutvoted()
                         : inherited.NoteUnreadable(absl::DataLossError("its parent is damaged"));
  } else {
    const bool is_upper = plan.range.first == seal->token;
    RETURN_IF_ERROR(DropTableFiles(
        place.file_system, directory,
        parent.ForeignRanges(plan.range, is_upper ? LastSequenceOf(seal->index) : 0)));
  }
  StorePlace staging = place;
  staging.compacts = false;
  ASSIGN_OR_RETURN(const std::unique_ptr<Store> store, Store::Open(staging, directory, {}));
  leveldb::WriteBatch batch;
  batch.Delete(SealKey());
  batch.Delete(BoundaryKey());
  DeleteForeignTransactions(parent.transactions(), plan.range, batch);
  RETURN_IF_ERROR(DeleteKeySpace(static_cast<char>(model::KeySpace::kIndexChange), *store, batch));
  Lineage lineage = parent.lineage();
  if (plan.range.first == seal->token) {
    lineage = {.foreign_through = seal->index};
    RETURN_IF_ERROR(DeleteKeySpace(kTrimMarkSpace, *store, batch));
  } else {
    lineage.ancestors.push_back({plan.parent, seal->index});
  }
  batch.Put(LineageKey(), EncodeLineage(lineage));
  StoreState state = parent.stored();
  state.applied = plan.first;
  state.previous = seal->index;
  state.range = plan.range;
  absl::Status rebased = store->Rebase(batch, state);
  if (absl::IsDataLoss(rebased)) parent.store().MarkDamaged(rebased);
  return rebased;
}

}  // namespace ringleader
