#include "gateway/redis/gateway.h"

#include <algorithm>
#include <utility>

#include "common/net/connection_pacer.h"
#include "common/net/tls/tls_context.h"
#include "gateway/data/data_door.h"
#include "gateway/redis/background/census.h"
#include "gateway/redis/background/evictor.h"
#include "gateway/redis/background/expiry_notifier.h"
#include "gateway/redis/background/page_sweeper.h"
#include "gateway/redis/background/settings.h"
#include "gateway/redis/background/size_meter.h"
#include "gateway/redis/messaging/message_hub.h"
#include "gateway/redis/messaging/waiters.h"
#include "gateway/redis/server/client_directory.h"
#include "gateway/redis/server/connections.h"
#include "gateway/redis/server/server_commands.h"
#include "gateway/workers/buffer_limits.h"

namespace ringleader::redis {

namespace {

constexpr size_t kClientThreadsPerBulkThread = 4;
// A client of a secured cluster may wait this long before it starts its handshake.
constexpr Duration kFirstByteWaitMax = std::chrono::seconds(30);
constexpr Duration kMetricSizeAgeMax = std::chrono::seconds(10);

}  // namespace

// The state of one event loop.
struct Gateway::Thread {
  Gateway& owner;
  EventLoop& loop;
  gateway::DataDoor& door;
  gateway::Worker& worker;
  Random random;
  Clock& clock = door.clock();
  Databases databases{worker, loop.executor(), *owner.shared_};
  Store store{door, worker, databases, loop.executor(), clock, random, *owner.shared_};
  ScriptLibrary library{store};
  ScriptPool scripts{loop, clock};
  Engine engine{loop.executor(),
                clock,
                random,
                databases,
                store,
                library,
                scripts,
                owner.counters_->engine,
                [this](Keyspace& keyspace) { owner.NoteCommit(keyspace); }};
  Scheduler scheduler{engine};

  void VisitClients(uint64_t caller, const ClientVisitor& visit, Task done) {
    owner.VisitThreads(
        0, owner.client_threads_,
        [caller, visit](ClientThread& each) { ConnectionsOf(each).Visit(caller, visit); },
        loop.executor(), std::move(done));
  }
};

// The work that one loop does for the whole gateway.
struct Gateway::Tasks : Thread {
  KeyWatcher watcher{engine};
  MessageHub hub{engine, scheduler, watcher, door.calls()->budget()};
  Waiters waiters{engine, watcher};
  ClientDirectory directory{
      engine, *owner.counters_,
      [this](const ClientVisitor& visit, Task done) { VisitClients(0, visit, std::move(done)); }};
  Census census{engine};
  PageSweeper sweeper{engine};
  UseExchange uses{engine};
  std::map<int, Evictor> evictors = {};  // by database
  SizeMeter meter{
      engine, [this](int database) {
        evictors.try_emplace(database, engine, scheduler, uses, database).first->second.Wake();
      }};

  void Start() {
    databases.Start();
    FollowSettings(engine);
    FollowExpiries(engine, scheduler);
    sweeper.Start();
    directory.Start();
    uses.Start();
    meter.Start();
    if (owner.port_ != 0) SampleCommandRate(engine, *owner.counters_);
  }
};

// A loop that runs the jobs of clients.
struct Gateway::ClientThread : Thread {
  iam::Authenticator* authenticator;
  Server server{engine,
                scheduler,
                *owner.jobs_,
                *owner.counters_,
                authenticator,
                clock.Now(),
                owner.tasks_->hub,
                owner.tasks_->waiters,
                owner.tasks_->census,
                owner.tasks_->watcher,
                door.activity(),
                door.calls(),
                owner.cluster_mode_,
                std::bind_front(&Thread::VisitClients, this),
                [this](const ScriptPool::Visitor& visit, Task done) {
                  owner.VisitThreads(
                      0, owner.threads_.size(),
                      [visit](ClientThread& each) { each.scripts.Visit(visit); }, loop.executor(),
                      std::move(done));
                },
                owner.port_};
  Connections connections{server, door.workers()};
};

Gateway::Gateway()
    : counters_(std::make_unique<ServerCounters>()), jobs_(std::make_unique<JobRouter>()) {}

Gateway::~Gateway() { Stop(); }

absl::Status Gateway::Listen(absl::string_view address, const ListenerPolicy& policy) {
  RETURN_IF_ERROR(ParseAddress(address).status());
  if (policy.tls != nullptr)
    tls_ = std::make_unique<TlsContext>(policy.tls, /*asks_for_certificate=*/false);
  counters_->pacer = std::make_shared<ConnectionPacer>(SystemClock());
  ASSIGN_OR_RETURN(acceptor_, SocketAcceptor::Bind(address, {.policy = policy,
                                                             .pending_max = kConnectionsMax,
                                                             .pending_time_max = kFirstByteWaitMax,
                                                             .unacknowledged_max = Duration(0),
                                                             .server_screens = true,
                                                             .pacer = counters_->pacer.get()}));
  port_ = acceptor_->port();
  return absl::OkStatus();
}

void Gateway::Attach(gateway::DataDoor& door, iam::Authenticator* authenticator, Random random,
                     const StartLoop& start_loop) {
  CHECK(threads_.empty());
  shared_.reset(new SharedState{
      .time = TimeBounds(door.clock()),
      .origin = random.Next(),
      .pages = PageCache(gateway::BufferLimit(PageCache::kBytesMax, PageCache::kBytesMax / 16))});
  EventLoop& task_loop = *loops_.emplace_back(start_loop("redis-tasks"));
  tasks_.reset(new Tasks{{*this, task_loop, door, door.worker(0), random.Fork()}});
  client_threads_ = door.workers();
  const size_t bulk_threads = std::max<size_t>(1, client_threads_ / kClientThreadsPerBulkThread);
  for (size_t number = 0; number < client_threads_ + bulk_threads; ++number) {
    const bool is_bulk = number >= client_threads_;
    EventLoop& loop = *loops_.emplace_back(start_loop(is_bulk ? "redis-bulk" : "redis"));
    ClientThread& thread = *threads_.emplace_back(
        new ClientThread{{*this, loop, door, door.worker(number), random.Fork()}, authenticator});
    thread.store.WaitOutOutages();
    jobs_->Add({&thread.engine, &thread.scheduler}, is_bulk);
  }
  task_loop.executor().Post([this] { tasks_->Start(); });
}

void Gateway::NoteCommit(Keyspace& keyspace) {
  tasks_->waiters.NoteChanges(keyspace);
  if (!keyspace.publications().empty()) tasks_->hub.Hasten();
}

Connections& Gateway::ConnectionsOf(ClientThread& thread) { return thread.connections; }

void Gateway::VisitThreads(size_t first, size_t end, std::function<void(ClientThread&)> visit,
                           Executor& home, Task done) {
  if (first == end) return home.Post(std::move(done));
  threads_[first]->loop.executor().Post(
      [this, first, end, each = std::move(visit), &home, then = std::move(done)]() mutable {
        each(*threads_[first]);
        VisitThreads(first + 1, end, std::move(each), home, std::move(then));
      });
}

void Gateway::Accept() {
  acceptor_->Start([this](const AcceptedSocket& accepted) {
    Serve([this, accepted](EventLoop& loop) { return loop.Serve(accepted, tls_.get()); });
  });
}

void Gateway::Serve(absl::AnyInvocable<std::shared_ptr<Stream>(EventLoop&)> open) {
  ClientThread& thread = *threads_[served_++ % client_threads_];
  thread.loop.executor().Post(
      [&thread, make = std::move(open)]() mutable { thread.connections.Add(make(thread.loop)); });
}

void Gateway::Drain() {
  acceptor_ = nullptr;
  for (const auto& thread : threads_) {
    thread->loop.executor().Post([&open = thread->connections] { open.Drain(); });
  }
}

void Gateway::Stop() {
  acceptor_ = nullptr;
  for (const auto& loop : loops_) loop->executor().Stop();
  if (!threads_.empty()) threads_[0]->server.calls->memory()->DropWaiting();
  for (const auto& thread : threads_) thread->connections.CloseAll();
}

uint64_t Gateway::requests() const { return counters_->CommandsExecuted(); }
uint64_t Gateway::connections() const { return counters_->connections; }

void Gateway::CollectDatabases(MetricSink& sink) const {
  for (int database = 0; tasks_ != nullptr && database < kDatabases; ++database) {
    const DatabaseState& state = shared_->databases[database];
    const serving::TableCounts& counts = counters_->databases[database];
    if (state.exists || database == 0 || counts.Weight() > 0)
      counts.Collect(serving::Subjects::OfRedisKey(database, "").table(), sink);
    if (!state.exists && database != 0) continue;
    const MetricLabels labels = {{"database", std::to_string(database)}};
    std::optional<uint64_t> bytes = state.room.Bytes(kMetricSizeAgeMax, tasks_->clock.Now());
    if (!bytes.has_value() && state.limit() == 0) bytes = state.bytes;
    if (bytes.has_value()) {
      sink.Gauge(
          "ringleader_redis_used_bytes",
          "The size of a Redis database. Without a limit, it may be that of the last expiry pass.",
          static_cast<double>(*bytes), labels);
    }
    sink.Gauge("ringleader_redis_limit_bytes", "The maxmemory of a Redis database; 0: none.",
               static_cast<double>(state.limit()), labels);
    sink.Counter(
        "ringleader_redis_expired_keys_total",
        "Expired keys that the cluster has removed. Without a limit, only INFO updates it.",
        static_cast<double>(state.room.expired_keys()), labels);
  }
}

void Gateway::Collect(MetricSink& sink) const {
  for (size_t i = 0; i < AllCommands().size(); ++i) {
    const uint64_t count = counters_->commands[i].calls.total();
    const uint64_t errors = counters_->commands[i].errors;
    if (count + errors == 0 && i != 0) continue;
    const MetricLabels labels = {{"command", std::string(AllCommands()[i].name)}};
    sink.Counter("ringleader_redis_commands_total", "Redis commands that were executed.",
                 static_cast<double>(count), labels);
    sink.Counter("ringleader_redis_command_errors_total", "Error replies to each Redis command.",
                 static_cast<double>(errors), labels);
  }
  for (const auto& [code, count] : counters_->errors.lasting()) {
    sink.Counter("ringleader_redis_errors_total", "Redis error replies, by their first word.",
                 static_cast<double>(count), {{"error", code}});
  }
  sink.Counter("ringleader_redis_unanswered_total",
               "Redis commands that ended their connection, because the cluster did not answer.",
               counters_->unanswered);
  const absl::string_view lookups = "Keys that Redis commands read, by whether they existed.";
  sink.Counter("ringleader_redis_lookups_total", lookups, counters_->engine.hits,
               {{"result", "hit"}});
  sink.Counter("ringleader_redis_lookups_total", lookups, counters_->engine.misses,
               {{"result", "miss"}});
  sink.Counter("ringleader_redis_leased_reads_total",
               "Redis commands that were answered from this gateway's cache.",
               counters_->leased_reads);
  sink.Counter("ringleader_redis_conflicts_total",
               "Attempts of Redis commands that met a concurrent change.",
               counters_->engine.conflicts);
  sink.Counter("ringleader_redis_evicted_keys_total", "Keys that this gateway has evicted.",
               counters_->engine.evicted);
  sink.Counter("ringleader_redis_delayed_writes_total",
               "Redis commands and pipelines that waited for room under a size limit.",
               counters_->engine.delayed_writes);
  CollectDatabases(sink);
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
