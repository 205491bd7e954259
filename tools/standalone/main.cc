// ringleader start: a coordinator, a node and the client ports in one process.
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/build_info.h"
#include "common/base/log_queue.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "common/env/open_files.h"
#include "common/env/temporary_data.h"
#include "common/process/exit_code.h"
#include "common/process/heap.h"
#include "common/process/lifecycle.h"
#include "common/process/resources.h"
#include "gateway/redis/scripts/script_process.h"
#include "standalone/agent/command.h"
#include "standalone/first_data.h"
#include "standalone/isolated_data.h"
#include "standalone/start_settings.h"
#include "standalone/stop_pending.h"
#include "standalone/temporary_directory.h"

namespace ringleader::standalone {
namespace {

using Stage = coordinator::Process::Stage;

constexpr Duration kStartWaitMax = std::chrono::minutes(10);
constexpr const char* kUsage =
    "Usage: ringleader start [OPTIONS]\n\nRuns Ringleader as one process. `ringleader start "
    "--help` "
    "lists the options,\nand `ringctl` works with its tables.\n\n"
    "`ringleader agent` holds the leases of the SDK cache.\n";

int RefuseToStart(const absl::Status& why) {
  WriteLastLogLine(absl::StrCat("ringleader: ", why.message(), "\n"));
  return ExitCodeOf(why);
}

void StopWhenStdinEnds() {
  std::signal(SIGPIPE, SIG_IGN);  // the reader of the output may have ended too
  // The thread is never joined, because its read may never return.
  static Executor* const reader = SystemThreads().Start("stdin").release();
  reader->Post([] {
    char ignored = 0;
    for (ssize_t count = 1; count > 0 || (count < 0 && errno == EINTR);)
      count = read(STDIN_FILENO, &ignored, 1);
    kill(getpid(), SIGTERM);
  });
}

void WarnOfLocalFiles(const std::string& directory) {
  for (const auto& name : PosixFileSystem().List(directory).value_or(std::vector<std::string>())) {
    if (name.ends_with(".db"))
      LogWarning(name,
                 " is not read. If it is from DynamoDB Local, `ringctl copy` moves its tables");
  }
}

// Scripts wait for the last line.
void PrintAddresses(const StartSettings& settings) {
  const coordinator::ProcessSettings& own = settings.coordinator;
  const char* const secure = own.security.secrets.empty() ? "://" : "s://";
  std::string text;
  if (const std::string& address = own.gateway.dynamodb_listen; address != gateway::kNoListener) {
    absl::StrAppend(&text, "DynamoDB  http", secure, address, "\nConsole   http", secure, address,
                    "/console/\n");
  }
  if (own.gateway.redis_listen != gateway::kNoListener)
    absl::StrAppend(&text, "Redis     redis", secure, own.gateway.redis_listen, "\n");
  absl::StrAppend(&text, "gRPC      ", own.listen, "\nAdmin     ", own.admin_listen, "\nData      ",
                  settings.data.empty()
                      ? "temporary: not synced, and deleted at exit. --data DIR keeps it"
                      : settings.data,
                  "\nRingleader is ready.\n");
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

// The client ports open last, so that a client which can connect finds its tables.
absl::Status ServeUntilSignal(const StartSettings& settings, const std::string& directory,
                              coordinator::Process& process, IsolatedData& isolated,
                              const StopSignals& signals) {
  RETURN_IF_ERROR(process.Await(Stage::kServing, kStartWaitMax, IsStopPending));
  if (IsStopPending()) return absl::OkStatus();
  RETURN_IF_ERROR(PrepareData(settings, directory));
  RETURN_IF_ERROR(process.ListenForClients());
  HeapTrimmer::LimitThreadCaches(MemoryBudget(settings.node.memory_bytes));
  process.ServeClients();
  PrintAddresses(settings);
  signals.Wait();
  isolated.Stop();
  process.StopClients();
  return absl::OkStatus();
}

int Serve(StartSettings& settings, const std::string& directory, const StopSignals& signals) {
  PortClaims ports;
  absl::Status status = settings.Complete(directory, ports);
  if (status.ok()) status = ReadFirstTables(settings);
  if (!status.ok()) return RefuseToStart(status);
  IsolatedData isolated(
      [&](const std::string& prefix) { return PrepareData(settings, directory, prefix); });
  if (!settings.tables.empty())
    settings.coordinator.gateway.local.prepare_tables =
        std::bind_front(&IsolatedData::Prepare, &isolated);
  InProcessCalls in_process(SystemThreads());
  // A secured server takes each caller's role from its certificate.
  if (settings.coordinator.security.secrets.empty())
    settings.coordinator.in_process = settings.node.in_process = &in_process;
  coordinator::Process process(settings.coordinator);
  status = process.Prepare();
  if (status.ok()) status = process.Start();
  if (status.ok()) status = process.Await(Stage::kLeading, kStartWaitMax, IsStopPending);
  if (!status.ok()) return RefuseToStart(status);
  const int exit_code = ServeNode(settings.node, [&] {
    status = ServeUntilSignal(settings, directory, process, isolated, signals);
  });
  return status.ok() ? exit_code : RefuseToStart(status);
}

int Start(const std::vector<std::string>& given) {
  const absl::StatusOr<std::vector<std::string>> words = WithoutLocalFlags(given);
  if (!words.ok()) return RefuseToStart(words.status());
  std::vector<const char*> arguments = {"ringleader start"};
  for (const std::string& word : *words) arguments.push_back(word.c_str());
  StartSettings settings;
  OptionSet options("ringleader start", "Runs Ringleader as one process, which others can join.");
  settings.Define(options);
  ParseOrExit(options, static_cast<int>(arguments.size()), arguments.data());
  if (!settings.is_verbose) SetLogLevel(LogLevel::kWarning);
  RaiseOpenFilesLimit();
  ReserveDescriptors(/*share=*/0.5);
  const StopSignals signals;
  StartLogQueue();
  LogInfo(BuildDescription(), ", ringleader start\n", options.Describe());
  if (settings.stops_with_stdin) StopWhenStdinEnds();
  if (!settings.data.empty()) {
    WarnOfLocalFiles(settings.data);
    const absl::Status kept = TemporaryDirectory::Keep(settings.data);
    return kept.ok() ? Serve(settings, settings.data, signals) : RefuseToStart(kept);
  }
  TemporaryDirectory temporary;
  if (const absl::Status created = temporary.Create(); !created.ok()) return RefuseToStart(created);
  SkipSyncsUnder(temporary.path());
  return Serve(settings, temporary.path(), signals);
}

int Main(int argc, char** argv) {
  if (redis::IsScriptProcess(argc, argv)) return redis::RunScriptProcess();
  const std::string command = argc > 1 ? argv[1] : "";
  if (command == "start") return Start({argv + 2, argv + argc});
  if (command == "agent") {
    const absl::Status ended = agent::RunCommand(argc - 1, argv + 1);
    return ended.ok() ? 0 : RefuseToStart(ended);
  }
  if (command == "--version") return std::puts(std::string(BuildDescription()).c_str()) < 0 ? 1 : 0;
  std::fputs(kUsage, command == "--help" ? stdout : stderr);
  return command == "--help" ? 0 : kExitUsage;
}

}  // namespace
}  // namespace ringleader::standalone

int main(int argc, char** argv) { return ringleader::standalone::Main(argc, argv); }
