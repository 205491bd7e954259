#include "gateway/redis/gateway.h"

#include <utility>

#include "gateway/redis/server/connections.h"

namespace ringleader::redis {

struct Gateway::Parts {
  EventLoop& loop;
  ServerCounters& counters;
  coordinator::DataDoor& door;
  iam::Authenticator* authenticator;
  Clock& clock = SystemClock();
  Random random{SystemEntropy()};
  Databases databases{door, loop.executor()};
  Store store{door, databases, loop.executor(), clock};
  ScriptLibrary library{store};
  ScriptPool scripts{loop};
  Engine engine{loop.executor(), clock,   random,  databases,
                store,           library, scripts, counters.engine};
  Scheduler scheduler{engine};
  Server server{engine, scheduler, counters, authenticator, clock.Now()};
  Connections connections{server};
};

Gateway::Gateway() : counters_(std::make_unique<ServerCounters>()), loop_(EventLoop::Create()) {}

Gateway::~Gateway() { Stop(); }

absl::StatusOr<std::unique_ptr<Gateway>> Gateway::Start(absl::string_view address,
                                                        const ListenerPolicy& policy) {
  std::unique_ptr<Gateway> gateway(new Gateway);
  RETURN_IF_ERROR(gateway->loop_->Listen(address, policy));
  return gateway;
}

void Gateway::Attach(coordinator::DataDoor& door, iam::Authenticator* authenticator) {
  CHECK(parts_ == nullptr);
  parts_.reset(new Parts{*loop_, *counters_, door, authenticator});
  loop_->executor().Post([this] { parts_->databases.Start(); });
  loop_->Start(SystemThreads(), [this](std::shared_ptr<Stream> stream) {
    parts_->connections.Add(std::move(stream));
  });
}

void Gateway::Stop() {
  loop_->executor().Stop();
  if (parts_ != nullptr) parts_->connections.CloseAll();
}

void Gateway::Collect(MetricSink& sink) const {
  for (size_t i = 0; i < AllCommands().size(); ++i) {
    const uint64_t count = counters_->commands[i];
    if (count == 0 && i != 0) continue;
    sink.Counter("ringleader_redis_commands_total", "Redis commands that were executed.",
                 static_cast<double>(count), {{"command", std::string(AllCommands()[i].name)}});
  }
  const absl::string_view lookups = "Keys that Redis commands read, by whether they existed.";
  sink.Counter("ringleader_redis_lookups_total", lookups, counters_->engine.hits,
               {{"result", "hit"}});
  sink.Counter("ringleader_redis_lookups_total", lookups, counters_->engine.misses,
               {{"result", "miss"}});
  sink.Counter("ringleader_redis_leased_reads_total",
               "Redis commands that were answered from this coordinator's memory.",
               counters_->leased_reads);
  sink.Counter("ringleader_redis_conflicts_total",
               "Attempts of Redis commands that met a concurrent change.",
               counters_->engine.conflicts);
  sink.Histogram("ringleader_redis_command_duration_seconds",
                 "From the start of a Redis command to its reply.", counters_->latency,
                 kNanoseconds);
  sink.Gauge("ringleader_redis_connections", "Open connections of Redis clients.",
             static_cast<double>(counters_->connections));
  sink.Counter("ringleader_redis_dropped_connections_total",
               "Redis connections that were closed because of their number or their memory.",
               counters_->dropped_connections);
}

}  // namespace ringleader::redis
