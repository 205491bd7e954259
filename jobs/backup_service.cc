#include "jobs/backup_service.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/logging.h"
#include "jobs/snapshot/page_merger.h"
#include "model/error_cause.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

constexpr Duration kOpenRetryPause = std::chrono::seconds(1);
constexpr int kTokenReadsPerPeriod = 20;  // while a new process watches the token
constexpr Duration kOpenAlarmAfter = std::chrono::seconds(15);
// A call is answered within this time, so that its caller learns the cause before it gives up.
constexpr Duration kCallDeadline = std::chrono::seconds(4);
constexpr absl::string_view kCallIsLate = "the call is taking long, and may still have its effect";
constexpr int kWaitingCallsMax = 256;
constexpr int kOwnThreadsMax = 4;  // of each name; a page takes up to 10 MiB
// The result of a snapshot's late call waits this long for the repeated request.
constexpr Duration kLateResultKeptFor = std::chrono::seconds(10);

constexpr auto kMethods = std::to_array<BackupMethod>({
    {"CreateBackup", CreateBackup, LocationUse::kRequired},
    {"BackUpCluster", BackUpCluster, LocationUse::kRequired},
    {"DescribeBackup", DescribeBackup, LocationUse::kRequired},
    {"ListBackups", ListBackups, LocationUse::kOptional},
    {"DeleteBackup", DeleteBackup, LocationUse::kRequired},
    {"VerifyBackup", VerifyBackup, LocationUse::kRequired},
    {"AcceptBackupLocation", AcceptBackupLocation, LocationUse::kRequired},
    {"UpdateContinuousBackups", UpdateContinuousBackups, LocationUse::kRequired},
    {"DescribeContinuousBackups", DescribeContinuousBackups, LocationUse::kOptional},
    {"ReadItemHistory", ReadItemHistory, LocationUse::kRequired},
    {"RestoreTable", RestoreTable, LocationUse::kRequired},
    {"DescribeRestore", DescribeRestore, LocationUse::kNone},
    {"RestoreCluster", RestoreCluster, LocationUse::kRequired},
    {"RestoreRedisDatabase", RestoreRedisDatabase, LocationUse::kRequired},
    {"StartTransfer", StartTransfer, LocationUse::kRequired},
    {"DescribeTransfer", DescribeTransferCall, LocationUse::kRequired},
    {"ListTransfers", ListTransfersCall, LocationUse::kOptional},
    {"ListJobs", ListJobs, LocationUse::kNone},
    {"DescribeJob", DescribeJob, LocationUse::kNone},
    {"CancelJob", CancelJobCall, LocationUse::kNone},
    {"ScheduleBackups", ScheduleBackups, LocationUse::kRequired},
    {"BeginSnapshot", BeginSnapshot, LocationUse::kNone, "job-snapshots"},
    {"ReadSnapshot", ReadSnapshot, LocationUse::kNone, "job-pages"},
    {"EndSnapshot", EndSnapshot, LocationUse::kNone, "job-snapshots"},
});

coordinator::v1::Error WireErrorOf(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kInvalidArgument:
      return coordinator::v1::ERROR_INVALID;
    case absl::StatusCode::kNotFound:
      return coordinator::v1::ERROR_NOT_FOUND;
    case absl::StatusCode::kAlreadyExists:
      return coordinator::v1::ERROR_EXISTS;
    case absl::StatusCode::kFailedPrecondition:
      return coordinator::v1::ERROR_IN_USE;
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kCancelled:
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kUnknown:
      return coordinator::v1::ERROR_UNAVAILABLE;
    default:
      return coordinator::v1::ERROR_CONFLICT;
  }
}

BackupResponse BackupRefusal(const absl::Status& status) {
  BackupResponse response;
  response.mutable_outcome()->set_error(WireErrorOf(status.code()));
  response.mutable_outcome()->set_message(model::Readable(status.message()));
  response.mutable_outcome()->set_may_have_happened(absl::IsUnknown(status));
  response.mutable_outcome()->set_cause(static_cast<uint32_t>(model::CauseOf(status)));
  return response;
}

// A location that hangs is the likely cause of any delay.
std::string TroubleOr(const BackupProcess& process, const std::string& otherwise) {
  const std::string trouble = process.watch.Trouble();
  return trouble.empty() ? otherwise : trouble;
}

// A metadata leader without a session runs no backup, whatever keeps its runner from starting. It
// does not know the lag then.
void CollectBackups(const BackupProcess* process, const std::shared_ptr<JobSession>& session,
                    bool is_barred, MetricSink& sink) {
  const bool is_waiting =
      session == nullptr && process->options.store != nullptr && process->options.leads();
  const int64_t now_us = session == nullptr ? 0 : session->context().clock.WallMicros();
  const size_t stopped = std::max<size_t>(session == nullptr ? 0 : session->CountStopped(now_us),
                                          is_waiting || is_barred ? 1 : 0);
  sink.Gauge("ringleader_backups_stopped",
             "Backups and schedules that fail, do not advance or are overdue.",
             static_cast<double>(stopped));
  sink.Counter("ringleader_backup_failures_total", "Jobs that have failed.", process->failures);
  if (is_waiting) return;
  const std::chrono::duration<double> lag = session == nullptr ? Duration(0) : session->Lag(now_us);
  sink.Gauge("ringleader_backup_lag_seconds",
             "Age of the latest restorable time of the continuous backup that lags most.",
             lag.count());
}

void NotifyOnLoop(const async::Loop& loop, const std::shared_ptr<async::Signal>& signal) {
  loop.Post([signal] { signal->Notify(); });
}

CallResult RunHandler(const BackupMethod& method, const BackupCall& call) {
  // A deposed leader must not answer from its old records.
  ASSIGN_OR_RETURN(const ClusterView view, call.context.catalog.View());
  ASSIGN_OR_RETURN(BackupResponse response, method.handler(call));
  for (JobInfo& job : *response.mutable_jobs()) {
    if (!HasEnded(job)) job.set_worker(view.leader);
  }
  response.set_formation(view.formation);
  response.set_region(view.region);
  return response;
}

}  // namespace

jobs::Kind BackupKind(BackupOptions options, const Clock& clock) {
  const auto process = std::make_shared<BackupProcess>(std::move(options), clock);
  const auto supervise = [process](jobs::Term term) {
    return std::make_unique<BackupService>(*process, std::move(term));
  };
  return {.kind = BackupService::kKind,
          .supervise = supervise,
          .idle = {.collect = std::bind_front(CollectBackups, process.get(), nullptr,
                                              /*is_barred=*/false)}};
}

BackupService::BackupService(BackupProcess& process, jobs::Term term)
    : process_(process),
      term_(std::move(term)),
      began_(term_.runtime.clock().Now()),
      changed_(std::make_shared<async::Signal>(term_.runtime.loop())) {
  if (process_.options.store != nullptr) term_.runtime.Map();
  if (process_.options.store == nullptr) term_.clearance.Set("");
  scope_.Spawn(Run());
}

BackupService::~BackupService() {
  if (session_ != nullptr) session_->Close();
}

async::Task<> BackupService::Run() {
  Publish();
  while (true) {
    const absl::Status status = co_await Open();
    if (std::exchange(open_error_, model::Readable(status.message())).empty() && !status.ok())
      LogWarning("the job runner cannot start yet: ", open_error_);
    Publish();
    if (status.ok()) break;
    co_await term_.runtime.Sleep(kOpenRetryPause);
  }
  opened_.Notify();
  if (process_.options.store != nullptr) scope_.Spawn(RenewTokens());
  scope_.Spawn(RunLane(/*loads=*/false));
  scope_.Spawn(RunLane(/*loads=*/true));
}

async::Task<absl::Status> BackupService::Open() {
  const ViewQuery query{.records = true};
  CO_ASSIGN_OR_RETURN(ClusterView view, co_await term_.ReadWithoutClearance(query));
  const auto session =
      std::make_shared<JobSession>(process_, term_, view.formation,
                                   std::bind_front(NotifyOnLoop, term_.runtime.loop(), changed_));
  async::Future<absl::Status> opened = term_.runtime.RunBlocking(
      "job-backups", std::bind_front(&JobSession::Open, session, std::move(view.records),
                                     process_.options.store != nullptr));
  CO_RETURN_IF_ERROR(co_await opened);
  session_ = session;
  co_return absl::OkStatus();
}

async::Task<> BackupService::RunLane(bool loads) {
  while (true) {
    const uint64_t seen = changed_->count();
    async::Future<Duration> stepped =
        term_.runtime.RunBlocking(loads ? "job-loads" : "job-backups",
                                  std::bind_front(&JobSession::Advance, session_, loads));
    const Duration pause = co_await stepped;
    term_.dispatcher.AddOwnRecords(session_->context().router.TakeRecordCount());
    if (pause > Duration(0) && changed_->count() == seen) co_await changed_->Wait(pause);
  }
}

// A location that cannot be read changes no verdict. The jobs report that themselves, and the
// session reports a token that cannot be written.
async::Task<> BackupService::RenewTokens() {
  for (bool is_first = true;; is_first = false) {
    async::Future<absl::StatusOr<std::string>> renewed =
        term_.runtime.RunBlocking("job-token", std::bind_front(&JobSession::RenewToken, session_));
    const absl::StatusOr<std::string> obstacle = co_await renewed;
    if (obstacle.ok() || is_first || watches_token_) TakeVerdict(obstacle.value_or(""));
    const Duration period = process_.options.limits.token_period;
    co_await term_.runtime.Sleep(watches_token_ ? period / kTokenReadsPerPeriod : period);
  }
}

// The watch ends by itself within seconds, so it is only a warning.
void BackupService::TakeVerdict(const std::string& obstacle) {
  watches_token_ = obstacle == kWatchingToken;
  const std::string alarm = watches_token_ ? "" : obstacle;
  if (std::exchange(summary_.alarm, alarm).empty() && !alarm.empty()) LogError(alarm);
  term_.clearance.Set(obstacle);
  Publish();
}

// The alarms are derived at each request, so they need none of the jobs' threads.
void BackupService::Publish() {
  summary_.collect = std::bind_front(CollectBackups, &process_, session_,
                                     watches_token_ || !summary_.alarm.empty());
  summary_.find_warnings = [&process = process_, &clock = term_.runtime.clock(), session = session_,
                            began = began_, error = open_error_,
                            watches = watches_token_]() -> std::vector<std::string> {
    if (session != nullptr) {
      std::vector<std::string> warnings = session->Alarms();
      if (watches) warnings.emplace_back(kWatchingToken);
      return warnings;
    }
    if (WaiterElapsed(began, clock.Now()) < kOpenAlarmAfter) return {};
    return {"no backup or restore runs, because the job runner cannot start: " +
            TroubleOr(process, error)};
  };
  term_.publish(summary_);
}

async::Task<CallResult> BackupService::Answer(std::string method, Request request) {
  const auto* const found = std::ranges::find(kMethods, method, &BackupMethod::name);
  if (found == kMethods.end()) co_return absl::InvalidArgumentError("no method " + method);
  CallResult response = co_await Execute(*found, request);
  if (!response.ok()) co_return BackupRefusal(response.status());
  if (found->handler == AcceptBackupLocation) TakeVerdict("");
  if (found->handler == ListJobs && request.with_assignments()) {
    for (JobInfo& job : term_.dispatcher.List()) *response->add_jobs() = std::move(job);
  }
  co_return response;
}

async::Task<CallResult> BackupService::Execute(const BackupMethod& method, const Request& request) {
  if (process_.options.store == nullptr && method.location != LocationUse::kNone) {
    const bool turns_off = method.handler == UpdateContinuousBackups && !request.enable();
    if (summary_.find_warnings().empty() &&
        (method.location == LocationUse::kOptional || turns_off))
      co_return Response();
    if (!turns_off) {
      co_return absl::InvalidArgumentError(
          "No backup location is configured. Start the coordinators with --backup-location");
    }
  }
  // Without a location, only snapshots make the router watch the map.
  if (method.own_threads != nullptr) term_.runtime.Map();
  const Duration deadline = term_.runtime.Now() + kCallDeadline;
  if (session_ == nullptr) co_await opened_.Wait(kOpenRetryPause);
  if (session_ == nullptr) {
    const std::string cause = TroubleOr(process_, open_error_);
    co_return absl::UnavailableError(
        absl::StrCat("the job runner has not started yet", cause.empty() ? "" : ": ", cause));
  }
  if (process_.waiting_calls >= kWaitingCallsMax)
    co_return absl::UnavailableError(TroubleOr(process_, "too many backup calls are waiting"));
  if (method.own_threads != nullptr)
    co_return co_await JoinLasting(method, request, deadline - term_.runtime.Now());
  const auto waiting = std::make_shared<Request>(request);
  const absl::Status late = absl::UnknownError(kCallIsLate);
  async::Future<CallResult> handled = StartHandler(
      method, method.location == LocationUse::kNone ? "job-status" : "job-calls", waiting);
  handled.Callback(deadline - term_.runtime.Now())(late);
  CallResult response = co_await handled;
  if (response.status() != late) co_return response;
  co_return absl::UnknownError(TroubleOr(process_, std::string(late.message())));
}

// Requests without an id or a job may be those of different callers.
async::Task<CallResult> BackupService::JoinLasting(const BackupMethod& method,
                                                   const Request& request, Duration timeout) {
  const bool is_named = request.request_id() != 0 || !request.job().empty();
  const std::string key = absl::StrCat(method.name, is_named ? 0 : term_.runtime.NextNumber(), " ",
                                       request.SerializeAsString());
  const auto [found, is_new] =
      lasting_.try_emplace(key, std::make_shared<LastingCall>(term_.runtime.loop()));
  const std::shared_ptr<LastingCall> call = found->second;
  ++call->waiters;
  if (is_new) scope_.Spawn(RunLasting(method, request, key));
  if (!call->result.has_value()) co_await call->ended.Wait(timeout);
  --call->waiters;
  if (!call->result.has_value())
    co_return absl::UnknownError(call->was_queued ? snapshot::kCallIsQueued : kCallIsLate);
  if (const auto listed = lasting_.find(key); listed != lasting_.end() && listed->second == call)
    lasting_.erase(listed);
  co_return call->waiters == 0 ? *std::move(call->result) : *call->result;
}

async::Task<> BackupService::RunLasting(const BackupMethod& method, Request request,
                                        std::string key) {
  const std::shared_ptr<LastingCall> call = lasting_.at(key);
  std::string thread = absl::StrCat(method.own_threads, 0);
  for (int number = 1; number < kOwnThreadsMax; ++number) {
    std::string other = absl::StrCat(method.own_threads, number);
    if (calls_by_thread_[other] < calls_by_thread_[thread]) thread = std::move(other);
  }
  call->was_queued = calls_by_thread_[thread]++ > 0;
  const auto asked = std::make_shared<Request>(std::move(request));
  async::Future<CallResult> handled = StartHandler(method, thread, asked);
  CallResult result = co_await handled;
  --calls_by_thread_[thread];
  call->result = std::move(result);
  const bool is_awaited = call->waiters > 0;
  call->ended.Notify();
  if (is_awaited) co_return;
  co_await term_.runtime.Sleep(kLateResultKeptFor);
  if (const auto listed = lasting_.find(key); listed != lasting_.end() && listed->second == call)
    lasting_.erase(listed);
}

async::Future<CallResult> BackupService::StartHandler(const BackupMethod& method,
                                                      const std::string& thread,
                                                      std::weak_ptr<Request> request) {
  ++process_.waiting_calls;
  return term_.runtime.RunBlocking(
      thread,
      [&process = process_, &method, session = session_, waiting = std::move(request),
       random = term_.runtime.random().Next()]() -> CallResult {
        --process.waiting_calls;
        const std::shared_ptr<Request> asked = waiting.lock();
        if (asked == nullptr) return absl::CancelledError("the call has been answered");
        return RunHandler(method,
                          {session->context(), *asked, random, process.options.opens_secret});
      });
}

}  // namespace ringleader::backup
