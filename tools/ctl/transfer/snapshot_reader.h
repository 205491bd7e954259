// SnapshotReader reads one state of a table or of Redis (jobs/backup.md). A thread of its own makes
// all calls: it fetches one page ahead, and keeps the snapshot alive while the output is blocked.
// Thread-compatible. Methods block.
#ifndef RINGLEADER_CTL_TRANSFER_SNAPSHOT_READER_H_
#define RINGLEADER_CTL_TRANSFER_SNAPSHOT_READER_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "client/calls/await.h"
#include "common/env/executor.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::ctl {

class SnapshotReader {
 public:
  using Request = coordinator::v1::BackupRequest;
  using Answer = absl::StatusOr<coordinator::v1::BackupResponse>;
  // Makes a call of the Cluster service, repeats it during an outage, and waits.
  using Call = std::function<Answer(absl::string_view method, const Request& request)>;

  // What `call` uses must outlive the object.
  SnapshotReader(Call call, const std::string& table);
  // Ends the snapshot. If that fails, it ends with its lease.
  ~SnapshotReader();
  SnapshotReader(const SnapshotReader&) = delete;
  SnapshotReader& operator=(const SnapshotReader&) = delete;

  // Fixes the moment. It must be called once, and first.
  absl::StatusOr<coordinator::v1::Snapshot> Begin();
  // Calls `visit` with each encoded item of one part of that result, until it returns an error.
  absl::Status Read(const coordinator::v1::Snapshot::Part& part,
                    absl::FunctionRef<absl::Status(std::string)> visit);

 private:
  client::Awaited<Answer> Start(const char* method, const std::string& cursor = "");
  void RenewEvery(Duration period);

  const Call call_;
  Request request_;  // it does not change after Begin
  bool may_exist_ = false;
  const std::unique_ptr<Executor> thread_ = SystemThreads().Start("snapshot");
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_SNAPSHOT_READER_H_
