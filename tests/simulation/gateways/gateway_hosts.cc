#include "tests/simulation/gateways/gateway_hosts.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "gateway/cluster_link.h"
#include "gateway/dynamodb/gateway.h"
#include "gateway/readiness.h"
#include "gateway/redis/gateway.h"

namespace ringleader::simulation {
namespace {

constexpr Duration kStopPollPeriod = std::chrono::milliseconds(5);
constexpr Duration kStopWaitMax = std::chrono::seconds(12);

// Delivers the answer to a request when the gateway lets go of the request, for whatever reason.
template <typename Answer>
class Exchange {
 public:
  Exchange(Simulation& simulation, uint64_t& open, std::function<void(Answer)> done)
      : simulation_(simulation), open_(open), done_(std::move(done)) {
    ++open_;
  }
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;
  ~Exchange() { End(); }

  Answer& answer() { return answer_; }
  void End() {
    if (!done_) return;
    --open_;
    simulation_.At(Duration(0), [done = std::exchange(done_, nullptr), given = std::move(answer_)] {
      done(given);
    });
  }

 private:
  Simulation& simulation_;
  uint64_t& open_;
  std::function<void(Answer)> done_;
  Answer answer_;
};

// A client that sends its commands in two parts, and reads until the end. It closes its side
// unless it has `received`.
class ScriptedStream : public redis::Stream {
 public:
  ScriptedStream(Executor& loop, std::string input, size_t first_bytes,
                 std::shared_ptr<Exchange<std::string>> exchange,
                 std::shared_ptr<std::string> received)
      : loop_(loop),
        input_(std::move(input)),
        next_bytes_(first_bytes),
        exchange_(std::move(exchange)),
        received_(std::move(received)) {}

  void Read(absl::AnyInvocable<void(absl::string_view)> done) override {
    if (input_.empty() && received_ != nullptr) {
      reading_ = std::move(done);
      return;
    }
    std::string part = input_.substr(0, std::exchange(next_bytes_, std::string::npos));
    input_.erase(0, part.size());
    loop_.Post([bytes = std::move(part), then = std::move(done)]() mutable { then(bytes); });
  }
  void Write(std::string bytes, absl::AnyInvocable<void(bool)> done) override {
    exchange_->answer() += bytes;
    if (received_ != nullptr) *received_ += bytes;
    loop_.Post([then = std::move(done)]() mutable { then(true); });
  }
  void Close() override {
    reading_ = nullptr;
    exchange_->End();
  }
  const std::string& peer_ip() const override { return peer_ip_; }
  bool is_tls() const override { return false; }

 private:
  Executor& loop_;
  std::string input_;
  size_t next_bytes_;
  const std::shared_ptr<Exchange<std::string>> exchange_;
  const std::shared_ptr<std::string> received_;
  absl::AnyInvocable<void(absl::string_view)> reading_;  // waits for input that never comes
  const std::string peer_ip_ = "10.0.0.1";
};

class SimulatedLoop : public redis::EventLoop {
 public:
  explicit SimulatedLoop(std::unique_ptr<Executor> executor) : executor_(std::move(executor)) {}

  std::shared_ptr<redis::Stream> Serve(const AcceptedSocket& /*accepted*/,
                                       TlsContext* /*tls*/) override {
    return Adopt(-1);
  }
  std::shared_ptr<redis::Stream> Adopt(int /*descriptor*/) override {
    CHECK(false) << "the simulator has no sockets";
    return nullptr;
  }
  Executor& executor() override { return *executor_; }

 private:
  const std::unique_ptr<Executor> executor_;
};

}  // namespace

// The members end in the order in which main.cc ends them, from the last to the first.
struct GatewayHosts::Process {
  uint64_t start = 0;
  uint64_t open = 0;  // requests and connections
  bool is_stopping = false;
  std::unique_ptr<SimulatedThreads> threads;
  std::unique_ptr<Executor> http;
  std::unique_ptr<dynamodb::Gateway> dynamodb;
  std::unique_ptr<redis::Gateway> redis;
  std::unique_ptr<gateway::Readiness> readiness;
  std::unique_ptr<Network> network;
  std::unique_ptr<gateway::ClusterLink> link;
};

GatewayHosts::GatewayHosts(ClusterWorld& world, const GatewayHostOptions& options)
    : world_(world),
      options_(options),
      random_(world.simulation().random().Fork()),
      processes_(options.gateways) {
  world_.WatchCaches([this] { return Caches(); });
  for (size_t gateway = 0; gateway < size(); ++gateway) {
    const double spread = world_.options().clock_rate_spread * (2 * random_.Fraction() - 1);
    clocks_.push_back(std::make_unique<SimulatedClock>(world_.simulation(), 1 + spread));
    Start(gateway);
  }
}

GatewayHosts::~GatewayHosts() {
  world_.WatchCaches(nullptr);
  for (size_t gateway = 0; gateway < size(); ++gateway) Kill(gateway);
}

std::vector<CachingProcess> GatewayHosts::Caches() const {
  std::vector<CachingProcess> caches;
  for (size_t gateway = 0; gateway < size(); ++gateway) {
    for (size_t worker = 0; IsUp(gateway) && worker < options_.workers; ++worker) {
      const client::ItemCache* const memory = processes_[gateway]->link->door().memory(worker);
      if (memory != nullptr) caches.push_back({HostOf(gateway), memory});
    }
  }
  return caches;
}

std::string GatewayHosts::Trouble(size_t gateway) const {
  if (!IsUp(gateway)) return "It is down.";
  return processes_[gateway]->threads->paused() ? "It is paused."
                                                : processes_[gateway]->readiness->Trouble();
}

void GatewayHosts::Start(size_t gateway) {
  if (IsUp(gateway)) return;
  auto started = std::make_unique<Process>();
  Process& process = *started;
  Clock& clock = *clocks_[gateway];
  process.start = ++starts_;
  process.threads = std::make_unique<SimulatedThreads>(
      world_.simulation(), world_.options().task_time_max, absl::StrCat("gateway ", gateway));
  SimulatedThreads& threads = *process.threads;
  const ProcessScope scope(world_.simulation(), &threads);
  process.network =
      world_.network().NewEndpoint(HostOf(gateway), [&threads] { return threads.paused(); });
  gateway::LinkOptions link{.name = absl::StrCat("gateway-", gateway)};
  for (const HostId host : world_.Hosts(MachineKind::kCoordinator)) {
    link.coordinators.push_back(world_.machine(host).address);
  }
  link.data.workers = options_.workers;
  link.data.cache.bytes_max = options_.cache_bytes;
  link.on_fatal = [this](const absl::Status& why) { world_.Violation(why.ToString()); };
  process.link = std::make_unique<gateway::ClusterLink>(link, *process.network, threads, clock,
                                                        random_.Fork());
  gateway::DataDoor& door = process.link->door();
  process.readiness = std::make_unique<gateway::Readiness>(door, nullptr);
  process.http = threads.Start("http");
  process.dynamodb = std::make_unique<dynamodb::Gateway>(dynamodb::GatewayOptions(), threads, clock,
                                                         random_.Fork());
  process.dynamodb->Attach({.door = door});
  process.redis = std::make_unique<redis::Gateway>();
  process.redis->Attach(door, nullptr, random_.Fork(), [&threads](absl::string_view name) {
    return std::make_unique<SimulatedLoop>(threads.Start(name));
  });
  process.link->Start([&process](coordinator::v1::Gateway& described) {
    described.set_trouble(process.readiness->Trouble());
    return process.dynamodb->requests() + process.redis->requests();
  });
  processes_[gateway] = std::move(started);
}

void GatewayHosts::Kill(size_t gateway) {
  if (!IsUp(gateway)) return;
  const std::unique_ptr<Process> process = std::move(processes_[gateway]);
  world_.network().Silence(HostOf(gateway));
  const ProcessScope scope(world_.simulation(), process->threads.get());
  process->http->Stop();
  process->dynamodb->Stop();
  process->redis->Stop();
  process->link = nullptr;
}

void GatewayHosts::Stop(size_t gateway) {
  if (!IsUp(gateway) || std::exchange(processes_[gateway]->is_stopping, true)) return;
  Process& process = *processes_[gateway];
  process.threads->Resume();
  process.readiness->SetStopping();
  // The delay of --stop-delay-s lets the connections that were just opened send their commands.
  world_.simulation().At(std::chrono::milliseconds(20), [this, gateway, start = process.start] {
    if (!IsUp(gateway) || processes_[gateway]->start != start) return;
    processes_[gateway]->redis->Drain();
    LeaveWhenIdle(gateway, start, world_.simulation().now() + kStopWaitMax);
  });
}

void GatewayHosts::LeaveWhenIdle(size_t gateway, uint64_t start, Duration deadline) {
  if (!IsUp(gateway) || processes_[gateway]->start != start) return;
  Simulation& simulation = world_.simulation();
  if (processes_[gateway]->open > 0 && simulation.now() < deadline) {
    simulation.At(kStopPollPeriod, [=, this] { LeaveWhenIdle(gateway, start, deadline); });
    return;
  }
  cut_off_ += processes_[gateway]->open;
  processes_[gateway]->link->Leave([this, &simulation, gateway, start] {
    simulation.At(Duration(0), [this, gateway, start] {
      if (IsUp(gateway) && processes_[gateway]->start == start) Kill(gateway);
    });
  });
}

void GatewayHosts::Pause(size_t gateway) {
  if (IsUp(gateway) && !processes_[gateway]->is_stopping) processes_[gateway]->threads->Pause();
}

void GatewayHosts::Resume(size_t gateway) {
  if (IsUp(gateway)) processes_[gateway]->threads->Resume();
}

void GatewayHosts::CallDynamoDb(size_t gateway, const std::string& target, std::string body,
                                std::function<void(std::optional<HttpResponse>)> done,
                                HttpHeaders headers) {
  headers.emplace_back("x-amz-target", target);
  Process& process = *processes_[gateway];
  HttpRequest request{.method = "POST",
                      .target = "/",
                      .headers = std::move(headers),
                      .body = std::move(body),
                      .peer = absl::StrCat("10.0.0.1:", ++requests_)};
  auto exchange = std::make_shared<Exchange<std::optional<HttpResponse>>>(
      world_.simulation(), process.open, std::move(done));
  process.http->Post([&process, sent = std::move(request), exchange]() mutable {
    process.dynamodb->Handle(std::move(sent), [exchange](HttpResponse response) {
      exchange->answer() = std::move(response);
      exchange->End();
    });
  });
}

void GatewayHosts::CallRedis(size_t gateway, std::string commands,
                             std::function<void(std::string)> done,
                             std::shared_ptr<std::string> received) {
  Process& process = *processes_[gateway];
  const size_t first_bytes = 1 + random_.Below(commands.size());
  auto exchange =
      std::make_shared<Exchange<std::string>>(world_.simulation(), process.open, std::move(done));
  process.redis->Serve([input = std::move(commands), first_bytes, exchange,
                        live = std::move(received)](redis::EventLoop& loop) {
    return std::make_shared<ScriptedStream>(loop.executor(), input, first_bytes, exchange, live);
  });
}

}  // namespace ringleader::simulation
