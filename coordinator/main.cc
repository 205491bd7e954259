// ring-coordinator: one of the 1, 3 or 5 processes that keep a cluster's metadata.
#include <csignal>
#include <cstdio>
#include <string>

#include "absl/strings/str_cat.h"
#include "common/base/build_info.h"
#include "common/base/log_queue.h"
#include "common/base/logging.h"
#include "common/base/status.h"
#include "common/env/open_files.h"
#include "common/net/address.h"
#include "common/process/exit_code.h"
#include "common/process/heap.h"
#include "common/process/lifecycle.h"
#include "common/process/resources.h"
#include "common/process/server_name.h"
#include "coordinator/coordinator.h"
#include "coordinator/process.h"
#include "gateway/redis/scripts/script_process.h"

namespace ringleader::coordinator {
namespace {

void DefinePlacement(OptionSet& options, ProcessSettings& settings) {
  options.Add({.name = "partitions",
               .help = "Partitions of a new cluster, a power of two. With 0 it starts with one, "
                       "which splits for nodes, size, processor or disk."},
              0, kPartitionsMax, &settings.partitions);
  options.Add({.name = "replicas",
               .help = "Replicas of each partition of a new cluster. `ringctl cluster replicas` "
                       "changes them later."},
              1, kReplicasMax, &settings.replicas);
  options.Add(
      {.name = "dead-after",
       .unit = "s",
       .help =
           "Recreate a node's replicas elsewhere after it has been unresponsive for this long."},
      10, 86400, &settings.dead_after_s);
  options.Add(
      {.name = "split",
       .unit = "bytes",
       .help = "Split a partition above this size on disk; 0 turns it off. Without --partitions, "
               "the first ones split at 1, 2 and 4 GiB if that is less."},
      0, int64_t{64} << 30, &settings.split_bytes);
  options.Add(
      {.name = "split-load",
       .help = "Split a partition that serves more requests per second than this; 0 turns it off."},
      0, 100'000'000, &settings.split_load);
  options.Add({.name = "split-load-for",
               .unit = "s",
               .help = "How long the load must last before the split."},
              1, 86400, &settings.split_load_for_s);
  settings.DefineThroughput(options);
}

void Define(OptionSet& options, ProcessSettings& settings) {
  options.Add({.name = "data",
               .help = "The directory that holds all data of this coordinator.",
               .required = true},
              &settings.data);
  options.Add(
      {.name = "id", .help = "This coordinator's position in --coordinators, counted from 0."}, 0,
      static_cast<int64_t>(kCoordinatorsMax) - 1, &settings.id);
  options.Add({.name = "name", .help = kServerNameHelp}, &settings.name);
  options.AddAddresses(
      {.name = "coordinators",
       .help = "The host:port of every coordinator, in the same order on all of them. Once the "
               "members have changed, it only says where to look first."},
      &settings.coordinators);
  options.Add(
      {.name = "advertise",
       .help = "The host:port at which the others reach a coordinator that is not in "
               "--coordinators. A member keeps its id, and the cluster assigns one to a newcomer."},
      &settings.advertise);
  options.Add({.name = "join",
               .help = "If this coordinator is not a member, add it without waiting for `ringctl "
                       "coordinator add`."},
              &settings.joins);
  options.Add({.name = "listen",
               .help = "The host:port of the gRPC server; by default --advertise, or this "
                       "coordinator's entry in --coordinators."},
              &settings.listen);
  options.Add({.name = "admin-listen",
               .help = "The host:port that serves /metrics, /healthz and /readyz; by default "
                       "127.0.0.1 and port 9000 plus --id."},
              &settings.admin_listen);
  settings.gateway.Define(options,
                          "; by default 127.0.0.1 and port 8000 plus --id, if that is free");
  options.Add({.name = "cluster",
               .help = "The cluster's name; a data directory of another cluster is refused."},
              &settings.cluster);
  DefinePlacement(options, settings);
  settings.DefineJobs(options);
  settings.security.Define(options, PeerRole::kCoordinator);
  settings.access.Define(options);
  settings.issuers.Define(options);
}

absl::Status Serve(const ProcessSettings& settings, const OptionSet& set,
                   const StopSignals& signals) {
  if (!settings.advertise.empty() &&
      (!ParseAddress(settings.advertise).ok() || IsWildcard(settings.advertise))) {
    return absl::InvalidArgumentError("--advertise must be a host:port that others can reach");
  }
  if (settings.advertise.empty() &&
      static_cast<size_t>(settings.id) >= settings.coordinators.size()) {
    return absl::InvalidArgumentError(absl::StrCat("--id ", settings.id,
                                                   " is out of range: --coordinators lists ",
                                                   settings.coordinators.size()));
  }
  RETURN_IF_ERROR(settings.gateway.CheckAddresses({settings.Listen(), settings.AdminListen()},
                                                  settings.security));
  LogInfo(BuildDescription(), ", ring-coordinator");
  LogInfo("options:\n", set.Describe());
  HeapTrimmer::LimitThreadCaches(MemoryBudget(settings.gateway.memory_bytes));
  Process process(settings);
  RETURN_IF_ERROR(process.Prepare());
  // Before the data is touched: a taken port stops the start and nothing else.
  RETURN_IF_ERROR(process.ListenForClients());
  RETURN_IF_ERROR(process.Start());
  process.ServeClients();
  LogInfo("listening on ", settings.Listen(), ", admin pages on ", settings.AdminListen());
  const int signal = signals.Wait();
  LogInfo("signal ", signal, ": transferring leadership before shutdown");
  return absl::OkStatus();
}

int Main(int argc, char** argv) {
  if (redis::IsScriptProcess(argc, argv)) return redis::RunScriptProcess();
  RaiseOpenFilesLimit();
  ReserveDescriptors(/*share=*/0.125);
  signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files is an error like a full disk
  const StopSignals signals;
  StartLogQueue();

  ProcessSettings settings;
  OptionSet options("ring-coordinator",
                    "Keeps a Ringleader cluster's metadata and places its data.");
  Define(options, settings);
  ParseOrExit(options, argc, argv);
  const absl::Status served = Serve(settings, options, signals);
  if (served.ok()) return 0;
  WriteLastLogLine(absl::StrCat("ring-coordinator: ", served.message(), "\n"));
  return ExitCodeOf(served);
}

}  // namespace
}  // namespace ringleader::coordinator

int main(int argc, char** argv) { return ringleader::coordinator::Main(argc, argv); }
