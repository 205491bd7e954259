#include "jobs/regions/region_service.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"

namespace ringleader::regions {
namespace {

constexpr size_t kRegionWarningsMax = 20;

struct RegionMethod {
  absl::string_view name;
  absl::Status (*handler)(const CallScope&);
};

constexpr auto kRegionMethods = std::to_array<RegionMethod>({
    {"AddRegion", AddRegion},
    {"RemoveRegion", RemoveRegion},
    {"ListRegions", ListRegions},
    {"AddReplica", AddReplica},
    {"RemoveReplica", RemoveReplica},
    {"HashReplica", HashReplica},
    {"DescribeReplica", DescribeReplica},
    {"InviteReplica", InviteReplica},
    {"ExchangeReports", ExchangeReports},
    {"WriteReplica", WriteReplica},
});

client::RouterOptions RegionRouterOptions(std::vector<std::string> coordinators) {
  client::RouterOptions router;
  router.coordinators = std::move(coordinators);
  router.route = client::RouteMode::kDirect;
  router.loads_restored_tables = true;
  return router;
}

}  // namespace

RegionService::RegionService(RegionOptions options, std::vector<std::string> coordinators,
                             backup::MetadataPort& metadata, Network& network, Threads& threads,
                             Clock& clock, Random random)
    : options_(std::move(options)),
      random_(random),
      executor_(threads.Start("regions")),
      router_(RegionRouterOptions(std::move(coordinators)), network, *executor_, clock,
              random_.Fork()),
      watcher_(std::make_shared<client::MapWatcher>(router_, network, *executor_, random_.Fork())),
      log_watcher_(router_, network, *executor_),
      parts_{options_.limits, *executor_,   std::make_shared<triggers::Mailbox>(*executor_),
             router_,         log_watcher_, metadata,
             options_.dial} {}

RegionService::~RegionService() {
  parts_.mailbox->Close();
  executor_->Stop();
}

void RegionService::SetFence(backup::Fence fence) {
  MutexLock lock(mutex_);
  if (std::exchange(posted_fence_, fence) == fence) return;
  executor_->Post([this, fence] {
    fence_ = fence;
    replicas_.clear();
    term_ = fence.is_durable ? std::make_shared<RegionTerm>(parts_, fence) : nullptr;
    is_ticking_ = false;
    Publish({}, absl::OkStatus());
    Wake();
  });
}

void RegionService::Call(std::string method, v1::RegionRequest request, RegionCall::Done done) {
  executor_->Post([this, name = std::move(method),
                   call = std::make_shared<RegionCall>(std::move(request), std::move(done))] {
    if (const absl::Status status = Dispatch(name, call); !status.ok()) call->Refuse(status);
  });
}

absl::Status RegionService::Dispatch(const std::string& method,
                                     const std::shared_ptr<RegionCall>& call) {
  if (fence_.term != 0 && !fence_.is_durable) {
    return absl::InvalidArgumentError(
        "Global tables need cluster version 7; finish the upgrade of the cluster first");
  }
  if (term_ == nullptr || !term_->is_loaded() ||
      (term_->name().empty() && !options_.region.empty()))
    return absl::UnavailableError("replication is not running on this coordinator yet");
  if (term_->name().empty() && method != "ListRegions") {
    return absl::InvalidArgumentError(
        "The cluster belongs to no region. Start its coordinators with --region");
  }
  const auto* const found = std::ranges::find(kRegionMethods, method, &RegionMethod::name);
  if (found == kRegionMethods.end()) return absl::InvalidArgumentError("no method " + method);
  return found->handler({call, *term_, replicas_, random_, [this] { Wake(); }});
}

// A cluster without global tables has no timer.
void RegionService::Wake() {
  is_wanted_ = true;
  if (term_ != nullptr && !std::exchange(is_ticking_, true)) Tick();
}

void RegionService::TickLater() {
  is_ticking_ = is_wanted_;
  if (!is_ticking_) return;
  executor_->PostAfter(options_.limits.tick, [this, weak = std::weak_ptr(term_)] {
    if (!weak.expired()) Tick();
  });
}

void RegionService::Tick() {
  is_wanted_ = false;
  term_->Read({.replicated_tables = true, .partitions = true, .records = !term_->is_loaded()},
              [this](const absl::StatusOr<backup::ClusterView>& view) {
                const absl::Status status = view.ok() ? TakeView(*view) : view.status();
                if (view.ok()) Publish(view->tables, status);
                if (status.ok()) return;
                is_wanted_ = true;
                TickLater();
              });
}

// Returns an error only if it has not arranged the next tick.
absl::Status RegionService::TakeView(const backup::ClusterView& view) {
  if (!term_->is_loaded()) RETURN_IF_ERROR(term_->Load(view));
  v1::ChangeJobs change;
  if (term_->name().empty() && !options_.region.empty()) term_->SetName(options_.region, change);
  AdvanceReplicas(view, change);
  is_wanted_ |= !view.tables.empty() || !change.records().empty();
  if (change.records().empty()) {
    TickLater();
  } else {
    term_->Commit(std::move(change), [this](const absl::StatusOr<v1::Table>&) { TickLater(); });
  }
  return absl::OkStatus();
}

// Adds the links that should be stored or removed to `change`.
void RegionService::AdvanceReplicas(const backup::ClusterView& view, v1::ChangeJobs& change) {
  if (std::exchange(peers_revision_, term_->peers_revision()) != term_->peers_revision())
    replicas_.clear();
  Replicas previous = std::exchange(replicas_, {});
  std::set<std::string> names;
  for (const v1::Table& table : view.tables) {
    if (!IsGlobal(table)) continue;
    if (!std::exchange(is_watching_, true)) watcher_->Start();
    names.insert(table.name());
    std::shared_ptr<Replica>& replica = replicas_[ReplicationOf(table).id()];
    replica = std::move(previous[ReplicationOf(table).id()]);
    if (replica == nullptr) replica = std::make_shared<Replica>(*term_);
    replica->Advance(table, view);
    if (const auto links = replica->Checkpoint(view))
      term_->SetLinks(table.name(), &*links, change);
  }
  for (const auto& [name, links] : term_->links()) {
    if (!names.contains(name)) term_->SetLinks(name, nullptr, change);
  }
}

void RegionService::Publish(const std::vector<v1::Table>& tables, const absl::Status& status) {
  Report report;
  if (term_ != nullptr) report.region = term_->name();
  if (!status.ok())
    report.warnings.push_back(absl::StrCat("no table is replicated: ", status.message()));
  if (!report.region.empty() && !options_.region.empty() && report.region != options_.region) {
    report.warnings.push_back(absl::StrCat("--region is ", options_.region,
                                           ", but the cluster keeps its stored name ",
                                           report.region));
  }
  for (const v1::Table& table : tables) {
    if (ReplicationOf(table).detached().empty() || table.state() == v1::TABLE_STATE_DELETING)
      continue;
    report.warnings.push_back(absl::StrCat(
        "table ", table.name(), " is no longer replicated, because ",
        ReplicationOf(table).detached(), ". Delete it, or keep it with `ringctl replica remove ",
        table.name(), " ", report.region, "`"));
  }
  for (const auto& [id, replica] : replicas_) {
    for (v1::ReplicaInfo& row : replica->Describe()) {
      if (!row.alarm().empty()) {
        report.warnings.push_back(absl::StrCat("replication of table ", row.table(), " to ",
                                               row.region(), ": ", row.alarm()));
      }
      report.replicas.push_back(std::move(row));
    }
  }
  if (report.warnings.size() > kRegionWarningsMax) {
    report.warnings.resize(kRegionWarningsMax);
    report.warnings.emplace_back("more global tables have alarms; see `ringctl replica list`");
  }
  MutexLock lock(mutex_);
  report_ = std::move(report);
}

std::vector<std::string> RegionService::Warnings() const {
  MutexLock lock(mutex_);
  return report_.warnings;
}

void RegionService::Collect(MetricSink& sink) const {
  MutexLock lock(mutex_);
  for (const v1::ReplicaInfo& row : report_.replicas) {
    if (!row.has_lag_ms() || row.state() == Member::STATE_JOINING) continue;
    sink.Gauge("ringleader_replication_lag_seconds",
               "Age of the oldest write of a global table that another region may lack.",
               static_cast<double>(row.lag_ms()) / 1000,
               {{"table", row.table()}, {"from", report_.region}, {"to", row.region()}});
  }
}

}  // namespace ringleader::regions
