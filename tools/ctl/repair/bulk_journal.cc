#include "ctl/repair/bulk_journal.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/frame/cluster_facts.h"
#include "ctl/frame/output.h"
#include "ctl/transfer/patience.h"

namespace ringleader::ctl {
namespace {

// A change without a list writes its record this often.
constexpr Duration kRecordPeriod = std::chrono::seconds(1);
// A command whose record has not changed for this long is taken for dead. A mistake only stops it.
constexpr std::chrono::seconds kRunnerSilenceMax{4};
static_assert(kRunnerSilenceMax > 3 * kRecordPeriod);

}  // namespace

BulkJournal::BulkJournal(const Context& context, client::Connection& connection,
                         BulkProgress progress, bool keeps_list)
    : context_(context),
      connection_(connection),
      progress_(std::move(progress)),
      keeps_list_(keeps_list),
      record_(connection, progress_.table, progress_.change),
      written_(SystemClock().Now()) {}

absl::Status BulkJournal::Persist(absl::FunctionRef<absl::Status()> attempt) {
  return Insist([&] {
    absl::Status status = attempt();
    if (MayPass(status) && KindOf(status) != ErrorKind::kTransactionConflict &&
        !std::exchange(has_waited_, true))
      context_.Warn(absl::StrCat("writes are failing, and are repeated: ", status.message()));
    return status;
  });
}

absl::Status BulkJournal::Tolerate(const absl::Status& status) {
  if (status.ok() || KindOf(status) == ErrorKind::kConflict) return status;
  if (!keeps_list_) {
    is_recorded_ = false;
    context_.Warn(absl::StrCat("the change goes on without its record in ", kBulkChangesTable,
                               ", and is safe to repeat: ", status.message()));
    return absl::OkStatus();
  }
  if (KindOf(status) != ErrorKind::kPermissionDenied) return status;
  return MakeError(
      ErrorKind::kPermissionDenied,
      absl::StrCat(status.message(), ". A repetition of this UPDATE could change an item twice, ",
                   "so it needs GetItem, PutItem, DeleteItem and Query on the table ",
                   kBulkChangesTable, ", and the right to create that table if it is missing"));
}

// Returns kConflict if the record's command is still running.
absl::StatusOr<std::optional<BulkProgress>> BulkJournal::ReadStoppedChange() {
  ASSIGN_OR_RETURN(std::optional<BulkProgress> earlier, record_.Read());
  if (!earlier.has_value() || earlier->running == 0) return earlier;
  const std::chrono::seconds age(ClusterMicros(connection_) / 1'000'000 -
                                 static_cast<int64_t>(earlier->updated_s));
  if (age > kRunnerSilenceMax) return earlier;
  BlockFor(kRunnerSilenceMax);
  ASSIGN_OR_RETURN(const std::optional<BulkProgress> later, record_.Read());
  if (later.has_value() && later->revision == earlier->revision) return earlier;
  return MakeError(ErrorKind::kConflict,
                   absl::StrCat("another command is running `", earlier->statement,
                                "`; `ringctl bulk list` shows its progress"));
}

absl::Status BulkJournal::Open() {
  absl::StatusOr<std::optional<BulkProgress>> read;
  const auto attempt = [&] { return (read = ReadStoppedChange()).status(); };
  RETURN_IF_ERROR(Tolerate(keeps_list_ ? Insist(attempt) : attempt()));
  std::optional<BulkProgress> earlier = read.value_or(std::nullopt);
  if (!earlier.has_value()) return absl::OkStatus();
  may_have_record_ = !keeps_list_;
  if (keeps_list_ && earlier->wave == 0) return absl::OkStatus();
  if (earlier->identity == progress_.identity) return Continue(*std::move(earlier));
  if (!keeps_list_) return absl::OkStatus();
  return MakeError(
      ErrorKind::kConflict,
      absl::StrCat("the unfinished change `", earlier->statement, "` writes the same attributes",
                   earlier->statement == progress_.statement
                       ? ", and began before this table was restored or created again. Run `"
                       : ". Repeat that command to finish it, or run `",
                   AbandonCommand(*earlier), "` to abandon it"));
}

// It never opens the recorded path by itself, because another user may have written the record.
absl::Status BulkJournal::Continue(BulkProgress earlier) {
  if (!earlier.save_path.empty() && progress_.save_path.empty()) {
    return MakeError(
        ErrorKind::kValidation,
        absl::StrCat("the unfinished change `", earlier.statement, "` saves its items ", "to ",
                     earlier.save_path, ". Add --save with that file or a new ", "one, or run `",
                     AbandonCommand(earlier), "` first"));
  }
  continues_ = true;
  continues_file_ = !earlier.save_path.empty() && earlier.save_path == progress_.save_path;
  std::string message =
      absl::StrCat("continuing the change of ",
                   MillisecondTimeText(static_cast<int64_t>(earlier.began_s) * 1'000'000),
                   " after ", earlier.ended(), " of ", earlier.matched, " items",
                   keeps_list_ ? "; it leaves alone the items that began to match later" : "");
  if (!progress_.save_path.empty() &&
      !(continues_file_ && PosixFileSystem().Exists(progress_.save_path).value_or(false))) {
    absl::StrAppend(&message, ". The new file gets only the remaining items",
                    earlier.save_path.empty() ? "" : "; the others went to ", earlier.save_path);
  }
  context_.Report("progress", message);
  if (!keeps_list_) return absl::OkStatus();
  earlier.save_path = progress_.save_path;
  progress_ = std::move(earlier);
  return absl::OkStatus();
}

absl::Status BulkJournal::Write(bool is_running) {
  if (!is_recorded_) return absl::OkStatus();
  written_ = SystemClock().Now();
  const absl::Status status = record_.Write(progress_, is_running);
  may_have_record_ |= status.ok() || MayPass(status);
  return Tolerate(status);
}

// A command that died before its first wave may have left a part of its list.
absl::Status BulkJournal::Begin(records::ScratchFile& keys) {
  RETURN_IF_ERROR(Persist([this] { return Write(/*is_running=*/true); }));
  if (!keeps_list_) return absl::OkStatus();
  if (resumes()) return record_.LoadKeys(progress_, keys);
  RETURN_IF_ERROR(Tolerate(Persist([this] { return record_.RemoveKeys(); })));
  return record_.StoreKeys(progress_, keys);
}

absl::Status BulkJournal::RecordWave() {
  const bool is_due = keeps_list_ || WaiterElapsed(written_, SystemClock().Now()) >= kRecordPeriod;
  return is_due ? Write(/*is_running=*/true) : absl::OkStatus();
}

absl::Status BulkJournal::Stop(bool is_void) {
  if (!may_have_record_) return absl::OkStatus();
  const bool ends = is_void && !continues_;
  if (ends) progress_.wave = 0;
  // An unfinished change may have stopped because it has already waited in vain.
  const auto write = [this] { return Write(/*is_running=*/false); };
  RETURN_IF_ERROR(progress_.offset == progress_.matched ? Persist(write) : write());
  return ends ? End() : absl::OkStatus();
}

absl::Status BulkJournal::End() {
  if (!may_have_record_) return absl::OkStatus();
  if (!keeps_list_) {
    record_.Remove().IgnoreError();
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(Tolerate(Persist([this] { return record_.RemoveKeys(); })));
  return Persist([this] { return record_.Finish(); });
}

}  // namespace ringleader::ctl
