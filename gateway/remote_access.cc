#include "gateway/remote_access.h"

#include <utility>

#include "access/iam/query_protocol.h"
#include "access/identity/errors.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "ringleader/audit/v1/relay.pb.h"

namespace ringleader::gateway {
namespace {

constexpr const char* kForwardMethod = "/ringleader.access.v1.Access/Forward";
constexpr const char* kStoreEventsMethod = "/ringleader.audit.v1.Relay/Store";
// Longer than a coordinator waits for the metadata leader and then for its own records.
constexpr Duration kIamCallTimeout = std::chrono::seconds(8);
constexpr Duration kStoreEventsTimeout = std::chrono::seconds(2);
// A majority of five coordinators includes one of any three.
constexpr int kStoreEventsAttempts = 3;
constexpr Duration kMaintenancePeriod = std::chrono::seconds(10);

}  // namespace

RemoteAccess::RemoteAccess(const access::AccessSettings& settings, const std::string& process,
                           FileSystem& file_system, Threads& threads, Clock& clock)
    : threads_(threads),
      trail_({.directory = "",
              .process = process,
              .store_elsewhere =
                  [this](const access::AuditLines& lines, access::AuditStored done) {
                    StoreEvents(lines, kStoreEventsAttempts, std::move(done));
                  }},
             file_system, threads, clock),
      authorizer_(std::chrono::seconds(settings.stale_max_s), clock, trail_, settings.region) {}

absl::StatusOr<std::unique_ptr<RemoteAccess>> RemoteAccess::Open(
    const access::AccessSettings& settings, const std::string& secrets, const std::string& process,
    FileSystem& file_system, Threads& threads, Clock& clock) {
  std::unique_ptr<RemoteAccess> remote(
      new RemoteAccess(settings, process, file_system, threads, clock));
  ASSIGN_OR_RETURN(remote->authenticator_,
                   iam::Authenticator::Open(file_system, secrets, remote->authorizer_));
  return remote;
}

void RemoteAccess::Connect(ClusterLink& link, const std::vector<std::string>& coordinators,
                           Network& network) {
  watcher_ = std::make_unique<access::RecordsWatcher>(coordinators, network, threads_, authorizer_);
  link.executor().Post([this] { Maintain(); });
  MutexLock lock(mutex_);
  link_ = &link;
}

void RemoteAccess::Disconnect() {
  MutexLock lock(mutex_);
  link_ = nullptr;
  lock.Unlock();
  watcher_ = nullptr;
}

void RemoteAccess::Maintain() {
  const std::string error(authenticator_->Reload().message());
  if (std::exchange(reload_error_, error) != error && !error.empty()) {
    LogWarning("keeping the previous secrets: ", error);
  }
  // A use stays unsaved until the records show it, so a lost report is repeated.
  access::v1::ForwardRequest report;
  *report.mutable_key_uses() = authenticator_->UnsavedKeyUses();
  if (!report.key_uses().empty()) {
    CallCoordinator(kForwardMethod, report.SerializeAsString(), kIamCallTimeout,
                    [](const absl::StatusOr<std::string>&) {});
  }
  if (MutexLock lock(mutex_); link_ != nullptr) watcher_->Learn(link_->coordinators());
  Executor::Current()->PostAfter(kMaintenancePeriod, [this] { Maintain(); });
}

void RemoteAccess::CallCoordinator(const char* method, std::string request, Duration timeout,
                                   UnaryClient::Done done) {
  {
    MutexLock lock(mutex_);
    if (link_ != nullptr) {
      return link_->CallCoordinator(method, std::move(request), timeout, std::move(done));
    }
  }
  done(absl::UnavailableError("the gateway is starting or stopping"));
}

void RemoteAccess::StoreEvents(const access::AuditLines& lines, int attempts,
                               access::AuditStored done) {
  audit::v1::StoreRequest request;
  for (const std::string& series : lines) request.add_lines(series);
  CallCoordinator(kStoreEventsMethod, request.SerializeAsString(), kStoreEventsTimeout,
                  [this, lines, attempts,
                   then = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
                    if (answer.ok() || attempts == 1) return then(answer.status());
                    StoreEvents(lines, attempts - 1, std::move(then));
                  });
}

// The call is not repeated, because an unanswered one may have been executed.
void RemoteAccess::Execute(const access::CallerPtr& caller, access::v1::CallRequest request,
                           Done done) {
  const auto forward = iam::ForwardRequestOf(caller, std::move(request), *authenticator_);
  if (!forward.ok()) return done(iam::ErrorResponse(forward.status()));
  CallCoordinator(
      kForwardMethod, forward->SerializeAsString(), kIamCallTimeout,
      [this, then = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
        access::v1::CallResponse response;
        if (answer.ok() && response.ParseFromString(*answer)) {
          return iam::AwaitRecords([this] { return authorizer_.snapshot()->records->version(); },
                                   std::move(response), std::move(then));
        }
        then(iam::ErrorResponse(
            access::Error(access::Code::kServiceFailure,
                          "The coordinator did not answer, so the outcome is unknown: ",
                          answer.status().message())));
      });
}

}  // namespace ringleader::gateway
