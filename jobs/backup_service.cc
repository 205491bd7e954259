#include "jobs/backup_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "model/item_codec.h"

namespace ringleader::backup {
namespace {

using coordinator::v1::BackupRequest;
using coordinator::v1::BackupResponse;

constexpr Duration kIdleTick = std::chrono::seconds(1);
constexpr Duration kBusyTick = std::chrono::milliseconds(100);
constexpr int kWaitingCallsMax = 64;
constexpr int kVerifiedFilesPerCall = 8;

client::RouterOptions BackupRouterOptions(const BackupOptions& options) {
  client::RouterOptions router;
  router.coordinators = options.coordinators;
  router.route = client::RouteMode::kDirect;
  router.loads_restored_tables = true;
  return router;
}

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
  return response;
}

absl::StatusOr<BackupResponse> Listing(
    const absl::StatusOr<std::vector<coordinator::v1::Backup>>& backups) {
  RETURN_IF_ERROR(backups.status());
  BackupResponse response;
  response.mutable_backups()->Add(backups->begin(), backups->end());
  return response;
}

absl::StatusOr<BackupResponse> Single(const absl::StatusOr<coordinator::v1::Backup>& backup) {
  RETURN_IF_ERROR(backup.status());
  return Listing(std::vector{*backup});
}

}  // namespace

BackupService::BackupService(BackupOptions options, Network& network, Threads& threads,
                             Clock& clock, Random random)
    : options_(std::move(options)),
      clock_(clock),
      random_(random.Fork()),
      routing_(threads.Start("backup-router")),
      worker_(threads.Start("backup")),
      router_(BackupRouterOptions(options_), network, *routing_, clock, random.Fork()),
      admin_(router_, network, *routing_, random.Fork()),
      watcher_(std::make_shared<client::MapWatcher>(router_, network, *routing_, random.Fork())) {
  if (options_.store == nullptr) return;
  files_.emplace(*options_.store, options_.read_keys);
  routing_->Post([this] { watcher_->Start(); });
  worker_->Post([this] { Tick(); });
}

// The worker waits for the router, so the router fails its requests first and stops last.
void BackupService::Stop() {
  if (is_stopped_.exchange(true)) return;
  routing_->Post([this] {
    watcher_->Stop();
    router_.Shutdown();
  });
  worker_->Stop();
  routing_->Stop();
}

absl::Status BackupService::PrepareJobs() {
  const uint64_t term = options_.leading_term();
  if (jobs_.has_value() && jobs_->term == term) return absl::OkStatus();
  jobs_.reset();
  lag_seconds_ = 0;
  if (term == 0) return absl::UnavailableError("this coordinator is not the metadata leader");
  const JobContext context{
      blocking_, catalog_, *files_, clock_, random_, [this](const std::string& what) {
        LogError(what);
        failures_.Add();
      }};
  jobs_.emplace(Jobs{term, BackupJobs(context), RestoreJobs(context, options_.s3)});
  absl::Status loaded = jobs_->backups.Load();
  if (!loaded.ok()) jobs_.reset();
  return loaded;
}

void BackupService::ScheduleTick(Duration delay) {
  if (tick_ != 0) worker_->Cancel(tick_);
  tick_ = worker_->PostAfter(delay, [this] {
    tick_ = 0;
    Tick();
  });
}

void BackupService::Tick() {
  if (is_stopped_) return;
  if (!PrepareJobs().ok()) return ScheduleTick(kIdleTick);
  const bool has_backups = jobs_->backups.Advance();
  const bool has_restores = jobs_->restores.Advance();
  lag_seconds_ = std::chrono::duration<double>(jobs_->backups.Lag()).count();
  if (has_backups || has_restores) return ScheduleTick(Duration(0));
  ScheduleTick(jobs_->restores.is_idle() ? kIdleTick : kBusyTick);
}

void BackupService::Call(std::string method, BackupRequest request, Done done) {
  if (!files_.has_value()) {
    if (method == "DescribeContinuousBackups" || method == "ListBackups" ||
        method == "ListTransfers" || (method == "UpdateContinuousBackups" && !request.enable())) {
      return done(BackupResponse());
    }
    return done(BackupRefusal(absl::InvalidArgumentError(
        "No backup location is configured. Start the coordinators with --backup-location")));
  }
  if (++waiting_calls_ > kWaitingCallsMax) {
    --waiting_calls_;
    return done(BackupRefusal(absl::UnavailableError("too many backup calls are waiting")));
  }
  worker_->Post(
      [this, name = std::move(method), asked = std::move(request), reply = std::move(done)] {
        const absl::StatusOr<BackupResponse> response = Answer(name, asked);
        --waiting_calls_;
        reply(response.ok() ? *response : BackupRefusal(response.status()));
        ScheduleTick(Duration(0));
      });
}

absl::StatusOr<BackupResponse> BackupService::Answer(const std::string& method,
                                                     const BackupRequest& request) {
  RETURN_IF_ERROR(PrepareJobs());
  BackupJobs& backups = jobs_->backups;
  if (method == "CreateBackup") return Single(backups.Create(request));
  if (method == "ListBackups") return Listing(backups.List(request.table()));
  if (absl::StrContains(method, "Transfer")) return AnswerTransfer(method, request.transfer());
  if (method == "VerifyBackup") return Verify(request);
  if (method == "RestoreTable") return Restore(request);
  if (method == "DescribeRestore") return jobs_->restores.Describe(request.target_table());
  if (method == "DescribeBackup") {
    ASSIGN_OR_RETURN(const v1::Manifest manifest, backups.Find(request.table(), request.backup()));
    return Single(manifest.backup());
  }
  if (method == "DeleteBackup") {
    if (jobs_->restores.Reads(request.backup()))
      return absl::FailedPreconditionError("The backup is being restored");
    return Single(backups.Delete(request));
  }
  if (method == "UpdateContinuousBackups") RETURN_IF_ERROR(backups.SetContinuous(request));
  return Listing(backups.DescribeContinuous(request.table()));
}

absl::StatusOr<BackupResponse> BackupService::Verify(const BackupRequest& request) {
  ASSIGN_OR_RETURN(const v1::Manifest manifest,
                   jobs_->backups.Find(request.table(), request.backup()));
  if (manifest.backup().state() != coordinator::v1::Backup::STATE_AVAILABLE) {
    return absl::FailedPreconditionError("The backup is not complete");
  }
  const int64_t end = std::min<int64_t>(int64_t{request.first_file()} + kVerifiedFilesPerCall,
                                        manifest.files_size());
  for (int64_t i = request.first_file(); i < end; ++i) {
    RETURN_IF_ERROR(files_->ReadData(manifest, manifest.files(static_cast<int>(i))).status());
  }
  BackupResponse response;
  if (end == manifest.files_size()) return response;
  response.set_next_file(static_cast<uint32_t>(end));
  response.set_progress(static_cast<double>(end) / manifest.files_size());
  return response;
}

absl::StatusOr<BackupResponse> BackupService::Restore(const BackupRequest& request) {
  BackupJobs& backups = jobs_->backups;
  ASSIGN_OR_RETURN(const v1::Manifest manifest,
                   request.backup().empty() ? backups.FindAtTime(request.table(), request.time_us())
                                            : backups.Find(request.table(), request.backup()));
  BackupResponse response;
  ASSIGN_OR_RETURN(*response.mutable_table(), jobs_->restores.Start(request, manifest));
  return response;
}

absl::StatusOr<BackupResponse> BackupService::AnswerTransfer(
    const std::string& method, const coordinator::v1::Transfer& request) {
  Transfers& transfers = jobs_->restores.transfers();
  BackupResponse response;
  if (method == "ListTransfers") {
    ASSIGN_OR_RETURN(const std::vector<Transfers::Transfer> all, transfers.List(request.imports()));
    response.mutable_transfers()->Add(all.begin(), all.end());
    return response;
  }
  if (method == "DescribeTransfer") {
    ASSIGN_OR_RETURN(*response.add_transfers(),
                     transfers.Describe(request.id(), request.imports()));
    return response;
  }
  ASSIGN_OR_RETURN(std::optional<Transfers::Transfer> started, transfers.CheckRequest(request));
  if (!started.has_value() && request.imports()) {
    ASSIGN_OR_RETURN(started, jobs_->restores.StartTransfer(request, nullptr));
  } else if (!started.has_value()) {
    ASSIGN_OR_RETURN(const v1::Manifest source,
                     jobs_->backups.FindAtTime(request.table().name(), request.time_us()));
    ASSIGN_OR_RETURN(started, jobs_->restores.StartTransfer(request, &source));
  }
  *response.add_transfers() = *started;
  return response;
}

void BackupService::Collect(MetricSink& sink) const {
  sink.Counter("ringleader_backup_failures_total", "Backups and restores that were given up.",
               failures_);
  sink.Gauge("ringleader_backup_lag_seconds",
             "Age of the latest restorable time of the continuous backup that lags most.",
             lag_seconds_.load());
}

}  // namespace ringleader::backup
