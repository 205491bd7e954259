#include "coordinator/job_host.h"

#include <set>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "coordinator/auth/access_service.h"
#include "coordinator/control/job_port.h"

namespace ringleader::coordinator {
namespace {

constexpr Duration kFencePollPause = std::chrono::milliseconds(100);

// Replaces measured durations, which would start a new time series at every scrape.
std::string WithoutCounts(const std::string& warning) {
  std::vector<std::string> words = absl::StrSplit(warning, ' ');
  for (size_t i = 0; i + 1 < words.size(); ++i) {
    double count = 0;
    const absl::string_view unit = absl::StripSuffix(words[i + 1], ";");
    if ((unit == "s" || unit == "ms") && absl::SimpleAtod(words[i], &count)) words[i] = "N";
  }
  return absl::StrJoin(words, " ");
}

// The files are read each time, so that backups follow a rotation of the keys.
absl::StatusOr<backup::BackupKeys> ReadBackupKeys(const std::string& master_keys,
                                                  const std::vector<std::string>& others) {
  backup::BackupKeys keys;
  if (!master_keys.empty()) {
    ASSIGN_OR_RETURN(keys.master, crypto::KeyList::Read(PosixFileSystem(), master_keys));
  }
  for (const std::string& path : others) {
    ASSIGN_OR_RETURN(crypto::KeyList list, crypto::KeyList::Read(PosixFileSystem(), path));
    keys.others.push_back(std::move(list));
  }
  return keys;
}

std::vector<jobs::Kind> KindsOfJob(Coordinator& coordinator, const JobStores& stores,
                                   const std::string& master_keys, const Clock& clock) {
  backup::BackupOptions options{stores.location, stores.backups.get(), stores.s3.get()};
  access::Authorizer* authorizer = nullptr;
  options.limits = stores.limits;
  options.place = stores.place;
  options.leads = [&coordinator] { return coordinator.store().leads(); };
  options.read_keys = [master_keys, others = stores.key_files] {
    return ReadBackupKeys(master_keys, others);
  };
  if (AccessService* const access = coordinator.access_service()) {
    authorizer = &access->authenticator().authorizer();
    options.opens_secret = [access](const access::v1::Record& record) {
      return access->authenticator().secrets()->OpenSecret(record).ok();
    };
  }
  return {backup::BackupKind(std::move(options), clock),
          triggers::TriggerKind({stores.trigger_targets, authorizer, stores.regions.region,
                                 stores.limits.busy_records_per_s}),
          regions::ReplicationKind(stores.regions)};
}

}  // namespace

// The control executor outlives the runner, and reaches it only through this.
struct JobHost::Link : std::enable_shared_from_this<Link> {
  Mutex mutex;
  jobs::Runner* runner ABSL_GUARDED_BY(mutex) = nullptr;

  void FollowFence(Coordinator& coordinator) {
    MutexLock lock(mutex);
    if (runner == nullptr) return;
    runner->SetFence(CurrentFence(coordinator.store()));
    coordinator.control().PostAfter(kFencePollPause, [self = shared_from_this(), &coordinator] {
      self->FollowFence(coordinator);
    });
  }

  template <typename Kind>
  void CallRunner(const std::string& method, const typename Kind::Request& request,
                  jobs::Runner::Done<typename Kind::Response> done) {
    MutexLock lock(mutex);
    if (runner != nullptr) return runner->Call<Kind>(method, request, std::move(done));
    done(jobs::RefusalOf<typename Kind::Response>(jobs::Waits::Stopping()));
  }

  void Assign(const Coordinator* own, const std::shared_ptr<Call>& call, const std::string& bytes) {
    v1::AssignRequest request;
    if (!request.ParseFromString(bytes) ||
        request.formation() != own->store().metadata().plan().formation()) {
      return call->Finish(absl::InvalidArgumentError("the assignments are not for this cluster"));
    }
    MutexLock lock(mutex);
    if (runner == nullptr || own->store().is_outdated())
      return call->Finish(jobs::Waits::Stopping());
    runner->Assign(std::move(request), [call](const auto& response) {
      if (response.ok()) call->Send(response->SerializeAsString());
      call->Finish(response.status());
    });
  }

  std::string Alarm() {
    MutexLock lock(mutex);
    return runner == nullptr ? "" : runner->Alarm();
  }

  std::vector<std::string> Warnings() {
    MutexLock lock(mutex);
    return runner == nullptr ? std::vector<std::string>() : runner->Warnings();
  }
};

JobHost::JobHost(Coordinator& coordinator, JobStores stores, const std::string& master_keys,
                 std::vector<std::string> addresses, Network& network, Threads& threads,
                 Clock& clock, Random random)
    : coordinator_(coordinator),
      stores_(std::move(stores)),
      port_(NewJobPort(coordinator.control(), coordinator.cluster_service().director(), clock)),
      runner_(KindsOfJob(coordinator, stores_, master_keys, clock), std::move(addresses), *port_,
              network, threads, clock, random),
      link_(std::make_shared<Link>()) {
  MutexLock lock(link_->mutex);
  link_->runner = &runner_;
  coordinator_.control().Post([link = link_, &coordinator] {
    coordinator.cluster_service().SetBackupHandler(
        std::bind_front(&Link::CallRunner<backup::BackupService>, link));
    coordinator.cluster_service().SetTriggerHandler(
        std::bind_front(&Link::CallRunner<triggers::TriggerService>, link));
    coordinator.cluster_service().SetRegionHandler(
        std::bind_front(&Link::CallRunner<regions::RegionService>, link));
    coordinator.SetJobWorker(std::bind_front(&Link::Assign, link, &coordinator));
    coordinator.cluster_service().SetJobWarnings(std::bind_front(&Link::Warnings, link));
    coordinator.cluster_service().director().SetJobAlarm(std::bind_front(&Link::Alarm, link));
    link->FollowFence(coordinator);
  });
}

JobHost::~JobHost() {
  MutexLock lock(link_->mutex);
  link_->runner = nullptr;
}

// The collector runs on the control executor.
AdminHost JobHost::WithMetrics(AdminHost host) const {
  host.collect = [collect = std::move(host.collect), this](MetricSink& sink) {
    collect(sink);
    runner_.Collect(sink);
    std::vector<std::string> warnings = coordinator_.cluster_service().director().ClockWarnings();
    for (std::string& warning : link_->Warnings()) warnings.push_back(std::move(warning));
    if (std::string moved = UnconfirmedMove(coordinator_.store().metadata());
        !moved.empty() && coordinator_.store().leads())
      warnings.push_back(std::move(moved));
    if (std::string alarm = link_->Alarm(); !alarm.empty()) warnings.push_back(std::move(alarm));
    sink.Gauge("ringleader_warnings",
               "Warnings about jobs, backups and clocks; only on the metadata leader.",
               static_cast<double>(warnings.size()));
    std::set<std::string> causes;
    for (const std::string& warning : warnings) causes.insert(WithoutCounts(warning));
    for (const std::string& cause : causes)
      sink.Gauge("ringleader_warning_info", "One of those alarms, with its text.", 1,
                 {{"cause", cause}});
  };
  return host;
}

}  // namespace ringleader::coordinator
