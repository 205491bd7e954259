// BackupService supervises backups, histories, restores, imports, exports and their upkeep during
// one term of metadata leadership, and answers their calls (jobs/runner.md). It does the work
// itself, because the job records and the tables' archives rely on a single writer.
//
// Threads: the runtime's executor. The steps block on five of the runtime's threads: one for each
// lane, one for the location's token, one for the calls that use the backup location, and one for
// the other calls. A location that hangs therefore hides no job and no alarm. The calls of
// snapshots have further threads.
#ifndef RINGLEADER_JOBS_BACKUP_SERVICE_H_
#define RINGLEADER_JOBS_BACKUP_SERVICE_H_

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "jobs/calls/calls.h"
#include "jobs/job_session.h"

namespace ringleader::backup {

// Returns the runner's row for backups.
jobs::Kind BackupKind(BackupOptions options, const Clock& clock);

class BackupService : public jobs::Supervisor {
 public:
  using Request = BackupRequest;
  using Response = BackupResponse;
  static constexpr JobInfo::Kind kKind = JobInfo::KIND_BACKUP;

  BackupService(BackupProcess& process, jobs::Term term);
  ~BackupService() override;

  async::Task<CallResult> Answer(std::string method, Request request);

 private:
  // A call of a snapshot goes on when its answer is late, and the repeated request joins it.
  // Otherwise readers that slow each other down would have all their pages thrown away.
  struct LastingCall {
    explicit LastingCall(const async::Loop& loop) : ended(loop) {}
    async::Signal ended;
    std::optional<CallResult> result;
    int waiters = 0;
    bool was_queued = false;  // behind another call
  };

  async::Task<> Run();
  async::Task<absl::Status> Open();
  async::Task<> RunLane(bool loads);
  async::Task<> RenewTokens();
  void TakeVerdict(const std::string& obstacle);
  void Publish();
  async::Task<CallResult> Execute(const BackupMethod& method, const Request& request);
  async::Task<CallResult> JoinLasting(const BackupMethod& method, const Request& request,
                                      Duration timeout);
  async::Task<> RunLasting(const BackupMethod& method, Request request, std::string key);
  // The handler does not run if the request has ended before its turn.
  async::Future<CallResult> StartHandler(const BackupMethod& method, const std::string& thread,
                                         std::weak_ptr<Request> request);

  BackupProcess& process_;
  const jobs::Term term_;
  const Instant began_;
  std::shared_ptr<JobSession> session_;  // null until it is open
  std::string open_error_;
  jobs::Summary summary_;
  bool watches_token_ = false;
  std::map<std::string, std::shared_ptr<LastingCall>> lasting_;  // by method and request
  std::map<std::string, int> calls_by_thread_;
  const std::shared_ptr<async::Signal> changed_;  // the steps of an ended term may still notify it
  async::Signal opened_{term_.runtime.loop()};
  async::Scope scope_;
};

}  // namespace ringleader::backup

#endif  // RINGLEADER_JOBS_BACKUP_SERVICE_H_
