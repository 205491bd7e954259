// ring-node: a storage node of a Ringleader cluster.
//
// Exit codes: 0 after SIGTERM or SIGINT; 2 for options and for a start that can't succeed as it is;
// 70 when the log's disk has failed: what it holds is unknown to the process, and a start reads it
// anew.
#include <cstdio>
#include <string>

#include "common/base/build_info.h"
#include "common/base/log_queue.h"
#include "common/base/logging.h"
#include "common/env/open_files.h"
#include "common/net/address.h"
#include "common/options/options.h"
#include "common/process/exit_code.h"
#include "common/process/heap.h"
#include "common/process/lifecycle.h"
#include "common/process/resources.h"
#include "common/process/server_name.h"
#include "node/process.h"

namespace ringleader {
namespace {

// A grant lasts from a round of heartbeats, one each tick, and is renewed several times: below this
// little is left of one. Above it a client that died holds writes up for longer than they wait.
constexpr int64_t kClientLeaseTermMinMs = 300;
constexpr int64_t kClientLeaseTermMaxMs = 60'000;
static_assert(kClientLeaseTermMaxMs <= kLeaseTermMaxMs);

void DefineMembership(OptionSet& options, NodeFlags* flags) {
  options.Add(
      {.name = "data", .help = "The directory that holds all data of this node", .required = true},
      &flags->data);
  options.BeginGroup("Network and membership");
  options.Add({.name = "name", .help = kServerNameHelp}, &flags->name);
  options.Add({.name = "listen", .help = "The host:port of the gRPC server"}, &flags->listen);
  options.Add({.name = "advertise",
               .help = "The host:port at which other processes reach this node, if it differs from "
                       "--listen. It must be unique to this node"},
              &flags->advertise);
  options.Add(
      {.name = "admin-listen", .help = "The host:port that serves /metrics, /healthz and /readyz"},
      &flags->admin_listen);
  options.AddAddresses({.name = "coordinators", .help = "The host:port of each coordinator"},
                       &flags->coordinators);
  options.Add({.name = "zone", .help = "This node's failure zone. Replicas are spread over zones"},
              &flags->zone);
  options.Add({.name = "cluster",
               .help = "Join only this cluster: its name (the coordinators' --cluster) or its id "
                       "(see `ringctl status`)"},
              &flags->cluster);
  options.Add({.name = "drain",
               .unit = "s",
               .help = "Time allowed for transferring leadership at shutdown"},
              0, 600, &flags->drain_s);
}

void DefineConsensus(OptionSet& options, NodeFlags* flags) {
  options.BeginGroup("Raft and leases");
  options.AddChoice({.name = "read-mode", .help = "How the leader confirms a linearizable read"},
                    {"lease", "quorum"}, &flags->read_mode);
  options.Add({.name = "tick", .unit = "ms", .help = "The length of a Raft tick"}, 10, 10000,
              &flags->tick_ms);
  options.Add(
      {.name = "election-ticks",
       .help = "Ticks without a leader before an election. Half as many, but at least 5, if the "
               "leader's connection has closed. A leader lease is one tick shorter than that"},
      kElectionTicksMin, 1000, &flags->election_ticks);
  options.Add({.name = "clock-drift",
               .help = "The largest difference between the rates of two clocks, as a fraction"},
              0.0, 0.5, &flags->clock_drift);
  options.AddChoice(
      {.name = "client-leases",
       .help = "Grant leases to caching clients. --read-mode quorum also turns them off"},
      {"on", "off"}, &flags->client_leases);
  options.Add({.name = "client-lease-term",
               .unit = "ms",
               .help = "The longest time that a write waits for a client that caches its item"},
              kClientLeaseTermMinMs, kClientLeaseTermMaxMs, &flags->client_lease_term_ms);
  options.Add({.name = "index-wait",
               .unit = "ms",
               .help = "Longest time that the response to a write waits for its global index "
                       "entries; 0 turns the wait off"},
              0, 2000, &flags->index_wait_ms);
}

void DefineStorage(OptionSet& options, NodeFlags* flags) {
  constexpr int64_t kGiB = 1 << 30;
  options.BeginGroup("Storage");
  DefineMemoryOption(options, &flags->memory_bytes);
  options.Add({.name = "cache",
               .unit = "bytes",
               .help = "The size of LevelDB's block cache; by default it follows from --memory"},
              1 << 20, 1024 * kGiB, &flags->cache_bytes);
  options.Add(
      {.name = "memtables",
       .unit = "bytes",
       .help = "Memory for the memtables of all partitions; by default it follows from --memory"},
      16 << 20, 1024 * kGiB, &flags->memtable_bytes);
  options.Add(
      {.name = "replay",
       .unit = "bytes",
       .help =
           "Flush memtables early when a restart would replay more than this many bytes of log"},
      64 << 10, 1024 * kGiB, &flags->replay_bytes);
  options.Add(
      {.name = "free-min", .unit = "bytes", .help = "Reject writes when less disk space is free"},
      0, 1024 * kGiB, &flags->free_bytes_min);
  options.Add({.name = "appliers",
               .help = "Threads that evaluate, apply and read; 0 starts one for every two cores"},
              0, 64, &flags->appliers);
  options.Add({.name = "compactors",
               .help = "Threads that compact table files; 0 starts one for every two cores"},
              0, 64, &flags->compactors);
  options.Add({.name = "hash-pass",
               .unit = "h",
               .help = "Hours in which replicas compare hashes of all data; 0 turns this off"},
              0.0, 24.0 * 365, &flags->hash_pass_h);
  options.Add({.name = "scrub-period",
               .unit = "h",
               .help = "Hours between checksum scans of the log and table files; 0 turns them off"},
              0, 24 * 365, &flags->scrub_period_h);
}

int Main(int argc, char** argv) {
  RaiseOpenFilesLimit();
  ReserveDescriptors(/*share=*/0.5);
  NodeFlags flags;
  OptionSet options("ring-node", "A storage node of a Ringleader cluster.");
  DefineMembership(options, &flags);
  DefineConsensus(options, &flags);
  DefineStorage(options, &flags);
  flags.security.Define(options, PeerRole::kNode);
  flags.access.Define(options);
  ParseOrExit(options, argc, argv);
  if (flags.coordinators.empty()) {
    std::fprintf(stderr, "ring-node: --coordinators needs at least one address\n");
    return kExitUsage;
  }
  for (const auto& [option, address] :
       {std::pair("--listen", &flags.listen), std::pair("--admin-listen", &flags.admin_listen)}) {
    if (flags.security.may_leave_loopback() || IsLoopback(*address)) continue;
    std::fprintf(stderr,
                 "ring-node: %s %s is not a loopback address, and there is no authentication or "
                 "TLS. Add --insecure to allow it, or require TLS with --secrets\n",
                 option, address->c_str());
    return kExitUsage;
  }
  const bool advertises = !flags.advertise.empty();
  if (const std::string& address = advertises ? flags.advertise : flags.listen;
      IsWildcard(address)) {
    std::fprintf(stderr,
                 "ring-node: %s %s is a wildcard, so others cannot reach this node by it. Set "
                 "--advertise to a host name or IP address that only this machine has\n",
                 advertises ? "--advertise" : "--listen", address.c_str());
    return kExitUsage;
  }
  const StopSignals signals;
  StartLogQueue();
  HeapTrimmer::LimitThreadCaches(MemoryBudget(flags.memory_bytes));
  LogInfo(BuildDescription(), ", ring-node\n", options.Describe());
  return ServeNode(flags, [&signals] {
    const int signal = signals.Wait();
    LogInfo("signal ", signal, ": transferring leadership before shutdown");
  });
}

}  // namespace
}  // namespace ringleader

int main(int argc, char** argv) { return ringleader::Main(argc, argv); }
