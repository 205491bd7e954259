#include "node/maintenance/replica_check.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "node/partition/partition.h"

namespace ringleader {
namespace {

uint64_t TableNumberOf(absl::string_view path) {
  uint64_t number = 0;
  return absl::SimpleAtoi(absl::StripSuffix(path.substr(path.rfind('/') + 1), ".ldb"), &number)
             ? number
             : 0;
}

// Its steps alternate between the applier and the check's executor, and never overlap.
class RunningCheck : public std::enable_shared_from_this<RunningCheck> {
 public:
  explicit RunningCheck(ReplicaCheck check) : check_(std::move(check)) {}

  void Start() { OnApplier(&RunningCheck::List); }

 private:
  using Outcome = ReplicaCheck::Outcome;
  // Returns nothing if the check goes on with the next file.
  using Step = std::optional<Outcome> (RunningCheck::*)(ReplicaIntegrity&);

  void OnApplier(Step step) {
    check_.replica->applier().Post([this, self = shared_from_this(), step] {
      std::optional<Outcome> outcome = Outcome::kIncomplete;
      Partition* const partition = check_.registry.Open(check_.replica->group());
      if (partition != nullptr && check_.replica->view().failure.ok() &&
          (directory_.empty() || directory_ == partition->integrity().store().directory())) {
        outcome = (this->*step)(partition->integrity());
        partition->integrity().Publish();
      }
      check_.executor.Post([this, self, outcome] { outcome ? check_.done(*outcome) : ReadNext(); });
    });
  }

  std::optional<Outcome> List(ReplicaIntegrity& integrity) {
    Store& store = integrity.store();
    if (!store.failure().ok()) return Outcome::kIncomplete;
    if (store.damage().is_outvoted() || absl::IsDataLoss(store.CheckFileSizes()))
      return Outcome::kDamaged;
    directory_ = store.directory();
    errors_before_ = store.damage().errors();
    for (std::string& path : store.LiveFiles()) {
      const uint64_t number = TableNumberOf(path);
      if (number == 0 || number > check_.after_table) files_.push_back(std::move(path));
    }
    std::ranges::sort(files_, {}, [suspect = store.damage().place()](const std::string& path) {
      return std::pair(path != suspect, TableNumberOf(path));
    });
    return std::nullopt;
  }

  void ReadNext() {
    if (files_.empty()) return OnApplier(&RunningCheck::Finish);
    path_ = std::move(files_.front());
    files_.pop_front();
    error_ = CheckStoreFile(check_.place, path_);
    // One failed read proves little.
    if (!error_.ok()) error_ = CheckStoreFile(check_.place, path_);
    if (!error_.ok()) return OnApplier(&RunningCheck::Judge);
    const uint64_t bytes = check_.place.file_system.FileSize(path_).value_or(0);
    check_.executor.PostAfter(check_.on_file(TableNumberOf(path_), bytes),
                              [self = shared_from_this()] { self->ReadNext(); });
  }

  // A compaction may have removed the file since it was listed.
  std::optional<Outcome> Judge(ReplicaIntegrity& integrity) {
    Store& store = integrity.store();
    if (!store.failure().ok()) return Outcome::kIncomplete;
    if (std::ranges::count(store.LiveFiles(), path_) == 0) return std::nullopt;
    if (!absl::IsDataLoss(error_) && !absl::IsNotFound(error_)) return Outcome::kIncomplete;
    store.damage().NoteUnreadable(error_, path_);
    return Outcome::kDamaged;
  }

  std::optional<Outcome> Finish(ReplicaIntegrity& integrity) {
    if (check_.after_table == 0) integrity.Verified(errors_before_);
    return integrity.store().damage().is_damaged() ? Outcome::kDamaged : Outcome::kIntact;
  }

  const ReplicaCheck check_;
  std::string directory_;  // a snapshot changes it
  uint64_t errors_before_ = 0;
  std::deque<std::string> files_;
  std::string path_;  // was read last
  absl::Status error_;
};

}  // namespace

void CheckReplica(ReplicaCheck check) { std::make_shared<RunningCheck>(std::move(check))->Start(); }

}  // namespace ringleader
