#include "standalone/agent/command.h"

#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <functional>
#include <utility>

#include "client/cache/client_name.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/open_files.h"
#include "common/options/options.h"
#include "common/process/heap.h"
#include "common/process/lifecycle.h"
#include "standalone/agent/dispatcher.h"
#include "standalone/agent/programs.h"
#include "standalone/agent/session.h"
#include "standalone/agent/user_socket.h"
#include "standalone/stop_pending.h"

namespace ringleader::agent {
namespace {

constexpr int kStopCheckMs = 100;
// The heap and the stacks of a working agent with an empty cache.
constexpr int64_t kBesideCacheBytes = 14 << 20;

struct Settings {
  void Define(OptionSet& options) {
    options.AddAddresses(
        {.name = "coordinators",
         .help = "The gRPC addresses of coordinators or, in an open cluster, of gateways.",
         .required = true},
        &client.coordinators);
    options.Add({.name = "name", .help = "The name that programs give as their option `agent`."},
                &name);
    options.AddChoice({.name = "route", .help = "How the agent reaches the nodes."},
                      {"auto", "direct", "coordinators"}, &route);
    options.AddSize({.name = "cache",
                     .unit = "bytes",
                     .help = "The memory of the agent, with its cached results."},
                    512 << 10, &cache_bytes);
    options.Add(
        {.name = "certificates",
         .help = "The client certificates of a secured cluster. Each program brings its own "
                 "credentials."},
        &client.certificates);
    options.Add({.name = "stop-when-unused",
                 .help = "Stop when no program is connected and none reads the standard error."},
                &stops_when_unused);
  }

  ClientOptions client;
  std::string name = "default";
  std::string route = "auto";
  int64_t cache_bytes = 32 << 20;
  bool stops_when_unused = false;
};

// Returns the part of the budget that is left for entries. The allocator rounds each of them up.
uint64_t EntryBytesOf(const Settings& settings, const board::Writer& board) {
  const int64_t left = settings.cache_bytes - static_cast<int64_t>(board.bytes());
  return static_cast<uint64_t>(
      std::max((left - kBesideCacheBytes) / 8 * 7, std::min<int64_t>(left, 4 << 20)));
}

absl::StatusOr<std::unique_ptr<Dispatcher>> NewDispatcher(const Settings& settings,
                                                          board::Writer& board, Executor& loop) {
  ClusterSettings cluster{settings.client};
  cluster.client.cache.name = client::DefaultClientName("agent-" + settings.name);
  if (settings.route == "direct") cluster.route = client::RouteMode::kDirect;
  if (settings.route == "coordinators") cluster.route = client::RouteMode::kCoordinators;
  ASSIGN_OR_RETURN(cluster.identity, client::OpenCertificates(settings.client.certificates));
  return std::make_unique<Dispatcher>(std::move(cluster), EntryBytesOf(settings, board), board,
                                      loop);
}

// Returns the standard error, and sends later messages to the standard output. The program that has
// started the agent does not read them, and a full pipe would block the agent.
int TakeStandardError() {
  const int taken = dup(STDERR_FILENO);
  dup2(STDOUT_FILENO, STDERR_FILENO);
  return taken;
}

// Returns true if the agent stops because it is unused.
bool AcceptUntilStop(UserSocket& socket, const board::Writer& board, redis::EventLoop& loop,
                     Dispatcher& dispatcher, bool stops_when_unused) {
  // Each session holds one reference.
  const auto programs = std::make_shared<Programs>(dispatcher, stops_when_unused);
  pollfd watched[] = {{.fd = socket.descriptor(), .events = POLLIN},
                      {.fd = stops_when_unused ? TakeStandardError() : -1}};
  pollfd& starter = watched[1];
  HeapTrimmer trimmer;
  Duration trimmed = SystemClock().Now().boot;
  while (!standalone::IsStopPending()) {
    const int events = poll(watched, std::size(watched), kStopCheckMs);
    if (const Duration now = SystemClock().Now().boot; now - trimmed >= HeapTrimmer::kPeriod) {
      trimmed = now;
      trimmer.Tick();
    }
    if (events == 0 && stops_when_unused && starter.fd < 0 && programs.use_count() == 1)
      return true;
    if (events <= 0) continue;
    if (starter.revents != 0) close(std::exchange(starter.fd, -1));
    const int connection = watched[0].revents == 0 ? -1 : socket.Accept(board);
    if (connection < 0) continue;
    loop.executor().Post([&loop, connection, programs] {
      const auto handler = std::make_shared<const Handler>(programs->HandlerFor(connection));
      std::make_shared<Session>(loop.Adopt(connection), loop.executor(), handler)->TakeRequests();
    });
  }
  return false;
}

absl::Status Serve(UserSocket& socket, const board::Writer& board, redis::EventLoop& loop,
                   Dispatcher& dispatcher, bool stops_when_unused) {
  client::Awaited<absl::Status> prepared;
  loop.executor().Post([&] {
    dispatcher.Prepare([&prepared](absl::Status status) { prepared.Done()(std::move(status)); });
  });
  RETURN_IF_ERROR(prepared.Wait());
  RETURN_IF_ERROR(socket.Listen());
  std::puts("The agent is ready.");
  std::fflush(stdout);
  if (AcceptUntilStop(socket, board, loop, dispatcher, stops_when_unused)) {
    // The socket stays open meanwhile, so that a program that exits now waits for the release.
    client::Awaited<bool> released;
    loop.executor().Post([&] { dispatcher.ReleaseLeases([&released] { released.Done()(true); }); });
    released.Wait();
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status RunCommand(int argc, const char* const* argv) {
  Settings settings;
  OptionSet options("ringleader agent", "Holds the leases of the SDK cache.");
  settings.Define(options);
  ParseOrExit(options, argc, argv);
  SetLogLevel(LogLevel::kWarning);
  RaiseOpenFilesLimit();
  std::signal(SIGPIPE, SIG_IGN);
  const StopSignals signals;
  // Both would hold memory beyond the budget.
  prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
  HeapTrimmer::LimitThreadCaches(static_cast<uint64_t>(settings.cache_bytes));
  UserSocket socket;
  const absl::Status bound = socket.Bind(settings.name);
  // Several workers may start the same agent at once.
  if (absl::IsFailedPrecondition(bound) && settings.stops_when_unused) return absl::OkStatus();
  RETURN_IF_ERROR(bound);
  ASSIGN_OR_RETURN(const auto board,
                   board::Writer::Create(settings.cache_bytes, Random(SystemEntropy()).Next()));
  const auto loop = redis::EventLoop::Start(SystemThreads(), "agent-sockets");
  ASSIGN_OR_RETURN(const auto dispatcher, NewDispatcher(settings, *board, loop->executor()));
  const absl::Status served = Serve(socket, *board, *loop, *dispatcher, settings.stops_when_unused);
  socket.Close();
  loop->executor().Stop();
  return served;
}

}  // namespace ringleader::agent
