#include "standalone/agent/command.h"

#include <poll.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <functional>
#include <utility>

#include "client/aws_profile.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/options/options.h"
#include "common/process/lifecycle.h"
#include "common/process/open_files.h"
#include "standalone/agent/read_service.h"
#include "standalone/agent/session.h"
#include "standalone/agent/user_socket.h"
#include "standalone/stop_pending.h"

namespace ringleader::agent {
namespace {

constexpr Duration kConnectTimeout = std::chrono::seconds(5);
constexpr int kStopCheckMs = 100;

struct Settings {
  void Define(OptionSet& options) {
    options.AddAddresses({.name = "coordinators",
                          .help = "The gRPC addresses of coordinators or gateways.",
                          .required = true},
                         &client.coordinators);
    options.Add({.name = "name", .help = "The name that programs give as their option `agent`."},
                &name);
    options.AddChoice({.name = "route", .help = "How the agent reaches the nodes."},
                      {"auto", "direct", "coordinators"}, &route);
    options.AddSize({.name = "cache", .unit = "bytes", .help = "The memory for cached results."},
                    512 << 10, &cache_bytes);
    options.Add({.name = "certificates",
                 .help = "The client certificates of a secured cluster. The credentials come from "
                         "the environment or an AWS profile."},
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

// The credentials never change, because cached results were authorized for exactly these.
absl::StatusOr<std::unique_ptr<ReadService>> Connect(const Settings& settings,
                                                     board::Writer& board) {
  ClientOptions options = settings.client;
  Credentials credentials;
  if (!options.certificates.empty()) {
    ASSIGN_OR_RETURN(const auto find, client::FindCredentials(""));
    credentials = find();
    options.credentials = [credentials] { return credentials; };
  }
  ASSIGN_OR_RETURN(auto identity, client::OpenCertificates(options.certificates));
  ASSIGN_OR_RETURN(auto network, client::OpenClientNetwork(options, std::move(identity),
                                                           /*owns_process=*/true, kConnectTimeout));
  client::RouterOptions router = client::RouterOptionsOf(options);
  if (settings.route == "direct") router.route = client::RouteMode::kDirect;
  if (settings.route == "coordinators") router.route = client::RouteMode::kCoordinators;
  router.passes_throttling = true;
  auto connection = std::make_unique<client::Connection>(
      router, std::move(network), SystemThreads(), SystemClock(), Random(SystemEntropy()),
      CacheOptions{.bytes_max = static_cast<uint64_t>(settings.cache_bytes) - board.bytes()});
  RETURN_IF_ERROR(connection->AwaitMap(kConnectTimeout));
  return std::make_unique<ReadService>(std::move(connection), credentials, board);
}

// Returns the standard error, and sends later messages to the standard output. The program that has
// started the agent does not read them, and a full pipe would block the agent.
int TakeStandardError() {
  const int taken = dup(STDERR_FILENO);
  dup2(STDOUT_FILENO, STDERR_FILENO);
  return taken;
}

void AcceptUntilStop(UserSocket& socket, const board::Writer& board, redis::EventLoop& loop,
                     Handler handle, bool stops_when_unused) {
  // Each session holds one reference.
  const auto handler = std::make_shared<const Handler>(std::move(handle));
  pollfd watched[] = {{.fd = socket.descriptor(), .events = POLLIN},
                      {.fd = stops_when_unused ? TakeStandardError() : -1}};
  auto& [listener, starter] = watched;
  while (!standalone::IsStopPending()) {
    const int events = poll(watched, std::size(watched), kStopCheckMs);
    if (events == 0 && stops_when_unused && starter.fd < 0 && handler.use_count() == 1) return;
    if (events <= 0) continue;
    if (starter.revents != 0) close(std::exchange(starter.fd, -1));
    const int connection = listener.revents == 0 ? -1 : socket.Accept(board);
    if (connection < 0) continue;
    loop.executor().Post([&loop, connection, handler] {
      std::make_shared<Session>(loop.Adopt(connection), loop.executor(), handler)->TakeRequests();
    });
  }
}

}  // namespace

absl::Status RunCommand(int argc, const char* const* argv) {
  Settings settings;
  OptionSet options("ringleader agent", "Holds the leases of the cache for Python and JavaScript.");
  settings.Define(options);
  ParseOrExit(options, argc, argv);
  SetLogLevel(LogLevel::kWarning);
  RaiseOpenFilesLimit();
  std::signal(SIGPIPE, SIG_IGN);
  const StopSignals signals;
  UserSocket socket;
  const absl::Status bound = socket.Bind(settings.name);
  // Several workers may start the same agent at once.
  if (absl::IsFailedPrecondition(bound) && settings.stops_when_unused) return absl::OkStatus();
  RETURN_IF_ERROR(bound);
  ASSIGN_OR_RETURN(const auto board,
                   board::Writer::Create(settings.cache_bytes, Random(SystemEntropy()).Next()));
  const auto loop = redis::EventLoop::Start(SystemThreads(), "agent-sockets");
  ASSIGN_OR_RETURN(const auto service, Connect(settings, *board));
  RETURN_IF_ERROR(socket.Listen());
  std::puts("The agent is ready.");
  std::fflush(stdout);
  AcceptUntilStop(socket, *board, *loop, std::bind_front(&ReadService::Handle, service.get()),
                  settings.stops_when_unused);
  socket.Close();
  loop->executor().Stop();
  return absl::OkStatus();
}

}  // namespace ringleader::agent
