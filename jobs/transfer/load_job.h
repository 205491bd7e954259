// LoadJob fills a new table: it is a restore, an import, or an export, which restores into a
// temporary table and writes that to a bucket. The table stays CREATING until all items are loaded,
// and is deleted if the job fails.
//
// A write whose outcome is unknown, or one of an earlier leader, could arrive after a newer one.
// The job therefore raises the table's fence before it goes on from its checkpoint.
#ifndef RINGLEADER_JOBS_TRANSFER_LOAD_JOB_H_
#define RINGLEADER_JOBS_TRANSFER_LOAD_JOB_H_

#include <memory>
#include <optional>

#include "jobs/backup/loader.h"
#include "jobs/transfer/table_export.h"

namespace ringleader::backup {

class LoadJob : public Job {
 public:
  LoadJob(const JobContext& context, StoredJob stored)
      : Job(context.job_store, context.clock, std::move(stored)),
        context_(context),
        checkpointed_(context.clock.Now()) {}

 private:
  using Table = coordinator::v1::Table;

  absl::StatusOr<Duration> Step() override;
  absl::Status CleanUp(JobStoreChange& last) override;

  // Returns nothing unless the job's table exists and is being loaded.
  absl::StatusOr<std::optional<Table>> FindTable();
  absl::StatusOr<Duration> GoOnWithoutTable();
  // Returns false while the source's history does not hold every acknowledged write yet.
  absl::StatusOr<bool> ResolveLatest();
  absl::Status ConfirmEmpty(const Table& table);
  // Enables the stream before the table serves, so that its policy can name it from the start.
  absl::Status EnableGuardedStream(const Table& table);
  absl::Status InstallFence(const Table& table);
  absl::Status OpenSource();
  absl::Status Load(const Table& table);
  absl::Status Export(const Table& table);
  absl::Status Finish(const Table& table, v1::Job next);

  const JobContext& context_;
  std::optional<LoadTarget> target_;  // while no write of unknown outcome can use its fence
  std::unique_ptr<LoadSource> source_;
  std::optional<TableExport> export_;
  std::optional<uint64_t> ticket_;  // of the pass that it waits for
  Instant checkpointed_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_TRANSFER_LOAD_JOB_H_
