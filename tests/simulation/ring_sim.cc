// ring-sim: replays one seed, or many. The same seed gives the same trace hash in every process.
//
//   ring-sim --seed 17             one run, with what happened in it
//   ring-sim --seeds 1-200         many; a failure prints the command that replays it
//   ring-sim --hours 2             from --from on, until the time is over
//   ... --clock-spread 0.5         with clocks that are far out of their bound
//   ... --clock-step 3             with clocks that gain up to so many seconds at once
//   ... --heavy                    longer runs under full load, as a few are anyway
//   ... --until-failure            no seed after the first that failed
//   ring-sim-mutants --mutant M    with a deliberate fault in the production code
//   (docs/internals/testing.md)
//
// Many seeds run in one process a core. Exit code 0 if every run kept every promise, 1 if not, 2
// for wrong words.
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/check.h"
#include "common/base/logging.h"
#include "common/env/clock.h"
#include "common/options/options.h"
#include "common/probes/mutants.h"
#include "common/probes/rare_branches.h"
#include "tests/simulation/cluster/cluster_run.h"
#include "tests/simulation/cluster/runs/clones_run.h"
#include "tests/simulation/cluster/runs/copies_run.h"
#include "tests/simulation/cluster/runs/damage_run.h"
#include "tests/simulation/cluster/runs/deposed_run.h"
#include "tests/simulation/cluster/runs/disk_run.h"
#include "tests/simulation/cluster/runs/transactions_run.h"
#include "tests/simulation/gateways/gateway_run.h"
#include "tests/simulation/key_value/key_value_run.h"
#include "tests/simulation/key_value/prefix_run.h"
#include "tests/simulation/raft/raft_run.h"
#include "tests/simulation/regions/region_run.h"
#include "tests/simulation/run/seed_workers.h"
#include "tests/simulation/sick/sick_run.h"

namespace ringleader::simulation {
namespace {

std::vector<std::string> WorldNames() {
  return {"cluster", "raft",    "gateways", "large",  "elastic",      "regions",
          "volume",  "deposed", "damage",   "sick",   "key-value",    "upgrade",
          "disk",    "growth",  "copies",   "clones", "transactions", "prefixes"};
}

struct Words {
  int64_t seed = -1;
  std::string seeds;
  double hours = 0;
  int64_t from = 1;
  std::string world = "cluster";
  std::string layout = "hosts";
  int64_t jobs = 0;
  bool until_failure = false;
  double clock_spread = -1;
  double clock_step = 0;
  bool heavy = false;
  bool each = false;
  bool verbose = false;
  std::string mutant;
  bool list_mutants = false;
  bool list_worlds = false;
};

void Define(OptionSet& options, Words& words) {
  options.Add({.name = "seed", .help = "Replays this one run"}, -1, INT64_MAX, &words.seed);
  options.Add({.name = "seeds", .help = "Runs A-B, both included"}, &words.seeds);
  options.Add({.name = "hours", .help = "Runs seeds until so many hours are over"}, 0.0, 10000.0,
              &words.hours);
  options.Add({.name = "from", .help = "The first seed of --hours"}, 0, INT64_MAX, &words.from);
  options.AddChoice({.name = "world",
                     .help = "What runs: a cluster, replication alone, a cluster with gateways, "
                             "100 nodes, a cluster that changes its sizes, three regions, a "
                             "heavy writer on slow disks, restores under deposed leaders, "
                             "a bad block on every replica, one machine or link that stays sick, "
                             "watches and locks, an upgrade from a released cluster version, "
                             "requests that wait for the disk, copies of data directories, a "
                             "clone at the same addresses, or faults within a transaction"},
                    WorldNames(), &words.world);
  options.AddChoice(
      {.name = "layout",
       .help =
           "A host for each server, three machines with all roles, or three zones (world sick)"},
      {"hosts", "machines", "zones"}, &words.layout);
  options.Add({.name = "list-worlds", .help = "Prints the name of each world"}, &words.list_worlds);
  options.Add({.name = "jobs", .help = "Processes for many seeds; 0: as many as there are cores"},
              0, 1024, &words.jobs);
  options.Add({.name = "until-failure", .help = "Runs no seed after the first that failed"},
              &words.until_failure);
  options.Add({.name = "clock-spread",
               .help = "Rates of clocks are 1 +- this (world cluster); -1: as the seed draws them"},
              -1.0, 0.9, &words.clock_spread);
  options.Add({.name = "clock-step",
               .help = "Both clocks for durations gain up to so many seconds at once (world "
                       "cluster); 0: as the seed draws it"},
              0.0, 3600.0, &words.clock_step);
  options.Add({.name = "heavy", .help = "Every run is long and under full load (world cluster)"},
              &words.heavy);
#ifdef RINGLEADER_MUTANTS
  options.Add({.name = "mutant", .help = "Switches this fault of the production code on"},
              &words.mutant);
  options.Add({.name = "list-mutants", .help = "Names the faults that this program has"},
              &words.list_mutants);
#endif
  options.Add({.name = "each", .help = "Prints each run, not only those that failed"}, &words.each);
  options.Add({.name = "verbose", .help = "Shows the processes' own log lines"}, &words.verbose);
}

bool ParseSeeds(const std::string& text, uint64_t* first, uint64_t* last) {
  const std::vector<std::string> parts = absl::StrSplit(text, '-');
  return parts.size() == 2 && absl::SimpleAtoi(parts[0], first) &&
         absl::SimpleAtoi(parts[1], last) && *first <= *last;
}

// False: the program ends with `exit_code`.
bool ChooseMutant([[maybe_unused]] const Words& words, [[maybe_unused]] int* exit_code) {
#ifdef RINGLEADER_MUTANTS
  if (words.list_mutants) {
    for (const std::string& name : mutants::All()) std::printf("%s\n", name.c_str());
    *exit_code = 0;
    return false;
  }
  if (!words.mutant.empty() && !mutants::Choose(words.mutant)) {
    std::fprintf(stderr, "ring-sim-mutants: there is no mutant %s\n", words.mutant.c_str());
    *exit_code = 2;
    return false;
  }
#endif
  return true;
}

RunResult Run(const Words& words, uint64_t seed) {
  const std::map<std::string, uint64_t> before = rare_branches::Counts();
#ifdef RINGLEADER_MUTANTS
  const std::map<std::string, uint64_t> reached_before = mutants::Reached();
#endif
  const auto step =
      std::chrono::duration_cast<Duration>(std::chrono::duration<double>(words.clock_step));
  const ClusterRunOptions options{.clock_spread = words.clock_spread,
                                  .clock_step = step,
                                  .is_heavy = words.heavy,
                                  .is_elastic = words.world == "elastic",
                                  .has_pressure = words.world == "volume",
                                  .upgrades = words.world == "upgrade",
                                  .grows = words.world == "growth"};
  const SickLayout layout = words.layout == "machines" ? SickLayout::kMachines
                            : words.layout == "zones"  ? SickLayout::kZones
                                                       : SickLayout::kHosts;
  RunResult result = words.world == "raft"           ? RunSeed(seed)
                     : words.world == "gateways"     ? RunGateways(seed)
                     : words.world == "regions"      ? RunRegions(seed)
                     : words.world == "damage"       ? RunDamagedReplicas(seed)
                     : words.world == "copies"       ? RunCopies(seed)
                     : words.world == "clones"       ? RunClones(seed)
                     : words.world == "transactions" ? RunStruckTransactions(seed)
                     : words.world == "disk"         ? RunParkedRequests(seed)
                     : words.world == "deposed"      ? RunDeposedLeaders(seed)
                     : words.world == "sick"         ? RunSickMachine(seed, layout)
                     : words.world == "key-value"    ? RunKeyValue(seed)
                     : words.world == "prefixes"     ? RunPrefixes(seed)
                     : words.world == "large"        ? RunLargeCluster(seed)
                                                     : RunCluster(seed, options);
  for (const auto& [name, times] : rare_branches::Counts()) {
    result.counts[absl::StrCat("branch: ", name)] = times - before.at(name);
  }
#ifdef RINGLEADER_MUTANTS
  for (const auto& [name, times] : mutants::Reached()) {
    result.counts[absl::StrCat("mutant reached: ", name)] = times - reached_before.at(name);
  }
#endif
  return result;
}

// What replays a run.
std::string CommandOf(const Words& words, uint64_t seed) {
  std::string command = absl::StrCat(words.mutant.empty() ? "ring-sim" : "ring-sim-mutants",
                                     " --world ", words.world, " --seed ", seed);
  if (words.clock_spread >= 0) absl::StrAppend(&command, " --clock-spread ", words.clock_spread);
  if (words.clock_step > 0) absl::StrAppend(&command, " --clock-step ", words.clock_step);
  if (words.layout != "hosts") absl::StrAppend(&command, " --layout ", words.layout);
  if (words.heavy) absl::StrAppend(&command, " --heavy");
  if (!words.mutant.empty()) absl::StrAppend(&command, " --mutant ", words.mutant);
  return command;
}

// What all runs were, together.
class Summary {
 public:
  explicit Summary(const Words& words) : words_(words) {}

  void Add(const RunResult& result) {
    ++runs_;
    virtual_seconds_ += result.virtual_seconds;
    operations_ += result.operations;
    for (const auto& [what, count] : result.counts) {
      counts_[what].times += count;
      counts_[what].seeds += count > 0 ? 1 : 0;
    }
    if (words_.seed >= 0 || words_.each || !result.violation.empty()) PrintRun(result);
    if (!result.violation.empty()) {
      ++failed_;
      std::printf("FAILED %s\nreplay: %s\n", result.violation.c_str(),
                  CommandOf(words_, result.seed).c_str());
    }
    std::fflush(stdout);
  }

  int Print() const {
    std::printf("what was injected and what happened:\n");
    for (const auto& [what, count] : counts_) {
      std::printf("  %8llu in %5llu seeds: %s\n", Number(count.times), Number(count.seeds),
                  what.c_str());
    }
    const double seconds = static_cast<double>((SystemClock().Now().raw - started_).count()) / 1e9;
    std::printf(
        "%llu seeds, %.2f virtual hours in %.1f s, %llu operations, %.2f core-seconds a seed\n",
        Number(runs_), virtual_seconds_ / 3600, seconds, Number(operations_),
        runs_ == 0 ? 0 : CoreSeconds() / static_cast<double>(runs_));
    std::printf("%llu passed, %llu failed\n", Number(runs_ - failed_), Number(failed_));
    return failed_ == 0 ? 0 : 1;
  }

 private:
  static unsigned long long Number(uint64_t number) { return number; }

  static void PrintRun(const RunResult& result) {
    std::printf(
        "seed %llu: %.0f virtual s, %llu events, %llu operations, %llu unknown, "
        "%llu elections, trace %016llx\n",
        Number(result.seed), result.virtual_seconds, Number(result.events),
        Number(result.operations), Number(result.unknown), Number(result.elections),
        Number(result.trace_hash));
  }

  // Of this process and of those that ran seeds for it.
  static double CoreSeconds() {
    double seconds = 0;
    for (const int who : {RUSAGE_SELF, RUSAGE_CHILDREN}) {
      rusage usage{};
      CHECK_EQ(getrusage(who, &usage), 0);
      for (const timeval& time : {usage.ru_utime, usage.ru_stime}) {
        seconds += static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
      }
    }
    return seconds;
  }

  struct Times {
    uint64_t times = 0;
    uint64_t seeds = 0;  // in which it came up at all
  };

  const Words& words_;
  const Duration started_ = SystemClock().Now().raw;
  std::map<std::string, Times> counts_;
  uint64_t runs_ = 0;
  uint64_t failed_ = 0;
  uint64_t operations_ = 0;
  double virtual_seconds_ = 0;
};

int Main(int argc, char** argv) {
  Words words;
  OptionSet options("ring-sim", "Runs a Ringleader cluster in virtual time, under faults.");
  Define(options, words);
  ParseOrExit(options, argc, argv);
  SetLogLevel(words.verbose ? LogLevel::kDebug : LogLevel::kOff);
  if (words.list_worlds) {
    for (const std::string& name : WorldNames()) std::printf("%s\n", name.c_str());
    return 0;
  }
  int exit_code = 0;
  if (!ChooseMutant(words, &exit_code)) return exit_code;
  SeedRange range{.first = static_cast<uint64_t>(words.from), .last = UINT64_MAX / 2};
  range.seconds_max = words.hours * 3600;
  range.until_failure = words.until_failure;
  const bool many = words.seed < 0;
  if (many && words.hours <= 0 && !ParseSeeds(words.seeds, &range.first, &range.last)) {
    std::fprintf(stderr, "ring-sim: give --seed N, --seeds A-B or --hours H\n");
    return 2;
  }
  const auto run = [&words](uint64_t seed) { return Run(words, seed); };
  Summary summary(words);
  if (many) {
    const int64_t cores = std::max<int64_t>(1, sysconf(_SC_NPROCESSORS_ONLN));
    range.workers = static_cast<int>(words.jobs > 0 ? words.jobs : cores);
    RunSeeds(range, run, [&summary](const RunResult& result) { summary.Add(result); });
  } else {
    summary.Add(run(static_cast<uint64_t>(words.seed)));
  }
  return summary.Print();
}

}  // namespace
}  // namespace ringleader::simulation

int main(int argc, char** argv) { return ringleader::simulation::Main(argc, argv); }
