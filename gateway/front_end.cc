#include "gateway/front_end.h"

#include <utility>
#include <vector>

#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/process/resources.h"
#include "gateway/console/console.h"
#include "gateway/console/traffic.h"
#include "gateway/workers/buffer_limits.h"

namespace ringleader::gateway {
namespace {

absl::StatusOr<std::optional<HostPort>> RedisClusterAddress(const GatewaySettings& settings) {
  const std::string& given = settings.redis_cluster_address;
  if (given.empty()) return std::nullopt;
  if (settings.redis_listen.empty() || settings.redis_listen == kNoListener)
    return absl::InvalidArgumentError("--redis-cluster-address needs --redis-listen");
  const std::string& text = given == "listen" ? settings.redis_listen : given;
  const absl::StatusOr<HostPort> address = ParseAddress(text);
  if (address.ok() && address->port != 0 && !IsWildcard(text)) return *address;
  return absl::InvalidArgumentError(
      absl::StrCat("--redis-cluster-address: clients cannot connect to ", text,
                   ". Give the host:port by which they reach the Redis port."));
}

// Longer than a request waits for the nodes.
constexpr Duration kFinishRequestsMax = std::chrono::seconds(12);
constexpr Duration kMainPollPeriod = std::chrono::milliseconds(5);

std::unique_ptr<dynamodb::Gateway> NewDynamoDb(const GatewaySettings& settings,
                                               const ProcessSecurity& security) {
  const int64_t threads = settings.dynamodb_threads != 0 ? settings.dynamodb_threads
                                                         : static_cast<int64_t>(settings.Threads());
  return std::make_unique<dynamodb::Gateway>(
      dynamodb::GatewayOptions{
          .threads = static_cast<int>(threads),
          .cors_origins = settings.dynamodb_cors_origins,
          .console_hosts = settings.console_hosts,
          .listener = security.dynamodb_policy(),
          .isolates = settings.isolates,
          .local = settings.local,
          .idle_max = std::chrono::seconds(settings.dynamodb_idle_s),
          .connections_max = static_cast<size_t>(settings.dynamodb_connections)},
      SystemThreads(), SystemClock(), Random(SystemEntropy()));
}

}  // namespace

absl::StatusOr<std::unique_ptr<FrontEnd>> FrontEnd::Listen(const GatewaySettings& settings,
                                                           const ProcessSecurity& security,
                                                           const std::string& dynamodb_default) {
  SetBufferMemory(MemoryBudget(settings.memory_bytes));
  std::unique_ptr<FrontEnd> front_end(new FrontEnd(std::chrono::seconds(settings.stop_delay_s)));
  const bool is_default = settings.dynamodb_listen.empty();
  const std::string& address = is_default ? dynamodb_default : settings.dynamodb_listen;
  if (!address.empty() && address != kNoListener) {
    std::unique_ptr<dynamodb::Gateway> api = NewDynamoDb(settings, security);
    const absl::Status listening = api->Listen(address);
    if (listening.ok()) {
      LogInfo("DynamoDB API on ", security.secured() ? "https://" : "http://", address,
              ", web console under /console/");
      front_end->dynamodb_ = std::move(api);
    } else if (is_default) {
      LogWarning("running without the DynamoDB API: ", listening.message(),
                 ". Choose another address with --dynamodb-listen.");
    } else {
      return listening;
    }
  }
  ASSIGN_OR_RETURN(std::optional<HostPort> shard, RedisClusterAddress(settings));
  if (settings.redis_listen.empty() || settings.redis_listen == kNoListener) return front_end;
  front_end->redis_ = std::make_unique<redis::Gateway>();
  front_end->redis_->SetClusterMode(
      {std::move(shard), [self = front_end.get()] { return self->readiness_->Trouble().empty(); }});
  RETURN_IF_ERROR(front_end->redis_->Listen(settings.redis_listen, security.redis_policy()));
  LogInfo("Redis on ", security.secured() ? "rediss://" : "redis://", settings.redis_listen);
  return front_end;
}

void FrontEnd::Attach(DataDoor& door, iam::ActionService* access) {
  iam::Authenticator* const authenticator = access == nullptr ? nullptr : &access->authenticator();
  door_ = &door;
  readiness_ =
      std::make_unique<Readiness>(door, access == nullptr ? nullptr : &authenticator->authorizer());
  if (redis_ != nullptr) {
    redis_->Attach(door, authenticator, Random(SystemEntropy()), [](absl::string_view name) {
      return redis::EventLoop::Start(SystemThreads(), name);
    });
  }
  if (dynamodb_ != nullptr) {
    dynamodb_->Attach(
        {.door = door,
         .access = access,
         .console = console::NewHandler({.door = door, .authenticator = authenticator}),
         .trouble = [this] { return readiness_->Trouble(); }});
  }
  console::ReportTraffic(door, [this](MetricSink& sink) { Collect(sink); });
}

void FrontEnd::Open(Duration wait_max) {
  if (redis_ == nullptr) return;
  const Instant began = SystemClock().Now();
  while (WaiterElapsed(began, SystemClock().Now()) < wait_max && !readiness_->Trouble().empty()) {
    BlockFor(kMainPollPeriod);
  }
  redis_->Accept();
}

void FrontEnd::Collect(MetricSink& sink) const {
  if (dynamodb_ != nullptr) dynamodb_->Collect(sink);
  if (redis_ != nullptr) redis_->Collect(sink);
}

AdminHost FrontEnd::AddTo(AdminHost host) const {
  host.collect = [this, collect = std::move(host.collect)](MetricSink& sink) {
    collect(sink);
    Collect(sink);
    sink.Gauge("ringleader_gateway_ready",
               "1 if it can serve data requests: what /readyz/data answers.",
               readiness_->Trouble().empty() ? 1 : 0);
  };
  host.missing_for_data = [this] {
    std::string trouble = readiness_->Trouble();
    return trouble.empty() ? std::vector<std::string>() : std::vector{std::move(trouble)};
  };
  return host;
}

uint64_t FrontEnd::Describe(coordinator::v1::Gateway& gateway) const {
  gateway.set_trouble(readiness_->Trouble());
  uint64_t requests = 0;
  const auto add = [&](const char* protocol, const auto& server) {
    if (server == nullptr) return;
    gateway.add_protocols(protocol);
    gateway.set_connections(gateway.connections() + server->connections());
    requests += server->requests();
  };
  add("dynamodb", dynamodb_);
  add("redis", redis_);
  return requests;
}

void FrontEnd::Stop() {
  readiness_->SetStopping();
  if (dynamodb_ != nullptr) dynamodb_->ShedConnections();
  BlockFor(stop_delay_);
  const Instant began = SystemClock().Now();
  door_->RefuseGrpc();
  if (redis_ != nullptr) redis_->Drain();
  if (dynamodb_ != nullptr) dynamodb_->Stop();
  while (!door_->is_grpc_idle() || (redis_ != nullptr && redis_->connections() > 0)) {
    if (WaiterElapsed(began, SystemClock().Now()) >= kFinishRequestsMax) {
      LogWarning("stopping although some requests have no answer");
      break;
    }
    BlockFor(kMainPollPeriod);
  }
  if (redis_ != nullptr) redis_->Stop();
}

}  // namespace ringleader::gateway
