// TableCopy is the copy of one table. The scan and the follower take turns and never run together,
// so neither overwrites an item with a version that it read before the other's. One thread calls
// the methods, which block.
#ifndef RINGLEADER_CTL_COPY_TABLE_COPY_H_
#define RINGLEADER_CTL_COPY_TABLE_COPY_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "ctl/copy/export_load.h"
#include "ctl/copy/follower.h"
#include "ctl/copy/index_repair.h"
#include "ctl/copy/scan.h"
#include "ctl/copy/settings.h"

namespace ringleader::ctl {

struct CopyArguments {
  SourceOptions from;
  ExportLocation exported;
  std::string source;
  std::string target;
  bool copies_all = false;
  uint32_t parallel = 4096;
  uint32_t segments = 8;
  bool follows = false;
  uint32_t idle_seconds = 0;
  bool verifies = false;
  std::string state;
  bool drops_denials = false;
  // Only within the cluster.
  std::string key;
  std::string sort;
  bool omits_items = false;

  bool only_verifies() const { return verifies && !follows; }
};

class TableCopy {
 public:
  using Report = std::function<void(absl::string_view kind, absl::string_view message)>;

  // The references must outlive the object.
  TableCopy(const CopyArguments& arguments, SourceEndpoint& endpoint, const std::string& table,
            CopyWorkers& workers, Report report)
      : arguments_(arguments),
        name_(arguments.target.empty() ? table : arguments.target),
        report_(std::move(report)),
        source_(endpoint, table),
        workers_(workers),
        scan_(source_, workers) {}

  // Makes each kind of call that the copy will need of the source. It changes nothing.
  absl::Status CheckSource();
  // Refuses a table that would overwrite itself with its own scan. It must follow CheckSource.
  absl::Status CheckIsNotSource(client::Connection& connection) const;
  // Creates or finds the target, and reads the state file. `connection` must outlive the object.
  absl::Status Begin(client::Connection& connection);
  // Scans for a few seconds, or loads the whole export.
  absl::Status Load();
  bool is_loaded() const;
  // Runs one round of the follower.
  absl::StatusOr<StreamFollower::Round> Follow(bool confirms);
  void SearchFurther() { follower_->SearchFurther(); }
  int fruitless_searches() const { return follower_->fruitless_searches(); }
  // Returns a summary, or kValidation if the tables differ.
  absl::StatusOr<std::string> Compare(bool lists_differences);
  // Checks that both tables are still the same ones, and returns a summary.
  absl::StatusOr<std::string> Finish();
  // Saves the state after an error.
  void Suspend();

  const std::string& name() const { return name_; }
  uint64_t written() const { return target_.has_value() ? target_->written() : 0; }
  int64_t complete_at() const { return progress_->complete_at(); }

 private:
  absl::Status CheckStream();
  absl::Status CheckFetching();
  absl::Status OpenProgress();
  bool FindEarlierItems(client::Connection& connection);
  void Warn(absl::string_view text) const;

  const CopyArguments& arguments_;
  const std::string name_;
  const Report report_;
  CopySource source_;
  CopyWorkers& workers_;
  SourceScan scan_;
  // CheckSource sets these.
  std::string described_;
  TablePlan plan_;
  std::string stream_arn_;
  bool may_fetch_ = true;
  std::unique_ptr<ExportLoad> export_;
  // Begin sets these, as far as the options need them.
  std::optional<CopyTarget> target_;
  std::optional<CopyProgress> progress_;
  std::optional<IndexRepair> indexes_;
  std::optional<ChangeWriter> changes_;
  std::optional<StreamFollower> follower_;
  Instant target_checked_ = SystemClock().Now();
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_TABLE_COPY_H_
