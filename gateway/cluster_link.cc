#include "gateway/cluster_link.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/routing/coordinator_order.h"
#include "common/base/build_info.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/net/call_relay.h"
#include "common/net/cluster_mark.h"
#include "common/net/function_listener.h"
#include "ringleader/coordinator/v1/gateways.pb.h"

namespace ringleader::gateway {
namespace {

namespace meta = coordinator::v1;

constexpr const char* kReportMethod = "/ringleader.coordinator.v1.Gateways/Report";
constexpr Duration kReportTimeout = std::chrono::milliseconds(1500);
constexpr Duration kFirstReportsPeriod = std::chrono::milliseconds(250);
constexpr uint64_t kFirstReports = 8;
// A coordinator of the last release sends old maps for a moment, while it replays its log.
constexpr int kOldMapsMax = 5;
static_assert(kReportTimeout < ClusterLink::kReportPeriod);

DataDoorOptions DoorOptionsOf(const LinkOptions& options) {
  DataDoorOptions door = options.data;
  door.versions = BuildVersions();
  door.probes_links = true;
  door.coordinators = options.coordinators;
  return door;
}

}  // namespace

ClusterLink::ClusterLink(LinkOptions options, Network& network, Threads& threads, Clock& clock,
                         Random random)
    : options_(std::move(options)),
      network_(network),
      clock_(clock),
      incarnation_(random.Next()),
      executor_(threads.Start("control")),
      door_(DoorOptionsOf(options_), network, threads, clock, random.Fork()),
      map_(*executor_, clock),
      watcher_(std::make_shared<client::MapWatcher>(map_, options_.coordinators, network,
                                                    *executor_, random.Fork())),
      client_(network, *executor_),
      coordinator_(random.Below(options_.coordinators.size())),
      reported_at_(clock.Now()) {}

ClusterLink::~ClusterLink() {
  listener_ = nullptr;
  executor_->Stop();
}

absl::Status ClusterLink::Listen(const std::string& address) {
  const auto accept = [this, relayed = std::make_shared<std::atomic<size_t>>()](
                          const IncomingCall& incoming) -> FunctionListener::Accepted {
    // A caching client needs only the gateway's address. If its call fails, it calls again and gets
    // the next coordinator. The listener of a secured gateway refuses the method.
    if (incoming.method == client::kWatchMapMethod) {
      return RelayCall(network_, options_.coordinators[(*relayed)++ % options_.coordinators.size()],
                       incoming.method, {.connection = "map-relay"}, incoming.call);
    }
    RETURN_IF_ERROR(CheckClusterMark(incoming, door_.worker(0).formation()));
    return door_.Accept(incoming);
  };
  ASSIGN_OR_RETURN(listener_, FunctionListener::Open(network_, address, accept));
  return absl::OkStatus();
}

void ClusterLink::Start(Describe describe) {
  executor_->Post([this, given = std::move(describe)]() mutable {
    describe_ = std::move(given);
    watcher_->Observe(std::bind_front(&ClusterLink::TakeMap, this));
    watcher_->Start();
    ReportPeriodically();
  });
}

void ClusterLink::TakeMap(const absl::StatusOr<meta::MapUpdate>& update) {
  if (update.ok()) {
    // The workers get exactly the updates that the link's own map has accepted.
    return door_.ApplyMap(*update, [] { CHECK(false) << "a worker refused an update of the map"; });
  }
  if (absl::IsOutOfRange(update.status()) && ++old_maps_ == kOldMapsMax)
    return options_.on_fatal(absl::FailedPreconditionError(update.status().message()));
  if (!absl::IsFailedPrecondition(update.status()) || map_.map().formation() == 0) return;
  if (std::exchange(has_left_, true)) return;
  options_.on_fatal(absl::FailedPreconditionError(absl::StrCat(
      "--coordinators now names another cluster than at the start: ", watcher_->trouble())));
}

void ClusterLink::CallCoordinator(std::string method, std::string request, Duration timeout,
                                  UnaryClient::Done done) {
  executor_->Post([this, path = std::move(method), bytes = std::move(request), timeout,
                   reply = std::move(done)]() mutable {
    client_.Call(client::CoordinatorAfter(coordinator_, options_.coordinators, coordinators()),
                 path, std::move(bytes),
                 {.timeout = timeout, .server_role = PeerRole::kCoordinator},
                 [this, used = coordinator_,
                  then = std::move(reply)](absl::StatusOr<std::string> answer) mutable {
                   if (!answer.ok() && used == coordinator_) ++coordinator_;
                   then(std::move(answer));
                 });
  });
}

// A new gateway reports often, so that `ringctl status` soon shows it as ready.
void ClusterLink::ReportPeriodically() {
  if (has_left_) return;
  Report(/*is_last=*/false, [] {});
  executor_->PostAfter(++ticks_ <= kFirstReports ? kFirstReportsPeriod : kReportPeriod,
                       [this] { ReportPeriodically(); });
}

void ClusterLink::Report(bool is_last, Task done) {
  if (map_.map().formation() == 0) return done();
  meta::GatewayReport report;
  report.set_incarnation(incarnation_);
  report.set_stopped(is_last);
  *report.mutable_clock() = clock_echoes_.Echo();
  meta::Gateway& gateway = *report.mutable_gateway();
  const uint64_t requests = describe_(gateway);
  gateway.set_name(options_.name);
  gateway.set_admin_address(options_.admin_address);
  door_.Describe(*gateway.mutable_process());
  gateway.mutable_process()->set_out_of_files(options_.process.is_out_of_files());
  gateway.set_version(std::string(BuildVersion()));
  gateway.set_commit(std::string(BuildRevision()));
  gateway.set_state(gateway.trouble().empty() ? meta::Gateway::STATE_READY
                                              : meta::Gateway::STATE_NOT_READY);
  const Instant now = clock_.Now();
  const std::chrono::duration<double> elapsed =
      WaiterElapsed(std::exchange(reported_at_, now), now);
  const uint64_t served = requests - std::exchange(reported_requests_, requests);
  if (elapsed.count() > 0) gateway.set_requests(static_cast<double>(served) / elapsed.count());
  CallCoordinator(
      kReportMethod, report.SerializeAsString(), kReportTimeout,
      [this, then = std::move(done)](const absl::StatusOr<std::string>& answer) mutable {
        // IAM calls need a coordinator that reaches the leader.
        meta::GatewayReportResponse response;
        if (answer.ok() && response.ParseFromString(*answer) && !response.reached_leader()) {
          ++coordinator_;
        }
        if (response.has_clock_probe()) clock_echoes_.TakeProbe(response.clock_probe());
        for (const auto& [id, request] : std::map<uint64_t, meta::InspectRequest>(
                 response.inspections().begin(), response.inspections().end()))
          AnswerInspection(id, request);
        then();
      });
}

// If the answer is lost, the metadata leader lists this gateway as missing.
void ClusterLink::AnswerInspection(uint64_t id, const meta::InspectRequest& request) {
  inspector_.Describe(request, [this, id](meta::ProcessReport described) {
    meta::GatewayReport report;
    report.mutable_gateway()->set_name(options_.name);
    (*report.mutable_inspections())[id] = std::move(described);
    CallCoordinator(kReportMethod, report.SerializeAsString(), kReportTimeout,
                    [](const absl::StatusOr<std::string>&) {});
  });
}

void ClusterLink::Leave(Task done) {
  door_.Leave([this, then = std::move(done)]() mutable {
    executor_->Post([this, last = std::move(then)]() mutable {
      has_left_ = true;
      Report(/*is_last=*/true, std::move(last));
    });
  });
}

AdminHost ClusterLink::Admin() {
  return {.executor = executor_.get(),
          .collect =
              [this](MetricSink& sink) {
                door_.Collect("gateway", sink);
                sink.Gauge("ringleader_gateway_map_version", "The version of this gateway's map.",
                           static_cast<double>(map_.map().version()));
              },
          .missing =
              [this] {
                meta::Gateway gateway;
                describe_(gateway);
                std::vector<std::string> missing;
                if (gateway.trouble().empty()) return missing;
                missing.push_back(gateway.trouble());
                if (!watcher_->trouble().empty()) missing.push_back(watcher_->trouble());
                return missing;
              },
          .executors = [this] { return door_.Executors(); }};
}

}  // namespace ringleader::gateway
