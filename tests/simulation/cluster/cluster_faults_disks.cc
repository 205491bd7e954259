// What goes wrong with disks: errors, space, time, and what they were told to keep.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/simulation/cluster/cluster_faults.h"

namespace ringleader::simulation {

void ClusterFaults::FillDisk(HostId host) {
  Count("full disk");
  SimulatedFileSystem& disk = *world_.machine(host).disk;
  const bool is_full_to_the_last = random_.Chance(0.25);
  disk.SetCapacity(disk.UsedBytes() + (is_full_to_the_last ? 0 : random_.Below(100'000)));
  // What is written to the log has its space already: it is the tables that find none.
  if (is_full_to_the_last) Flush(host);
  // The disk may be another one by then: one that was replaced has room.
  const Duration lasts = Some(pace_.lasts_max);
  world_.simulation().At(lasts,
                         [this, host] { world_.machine(host).disk->SetCapacity(UINT64_MAX); });
  if (!random_.Chance(0.5)) return;
  // There is some room before: for a table, or for its opening only.
  world_.simulation().At(lasts / 2, [this, host, some = random_.Below(2'000'000)] {
    if (is_healed_) return;
    SimulatedFileSystem& by_then = *world_.machine(host).disk;
    by_then.SetCapacity(by_then.UsedBytes() + some);
  });
}

void ClusterFaults::SlowDisk(HostId host) {
  if (random_.Chance(0.3)) {
    Count("slow disk of the state");
    world_.SlowState(
        host, DrawDuration(random_, std::chrono::milliseconds(100), std::chrono::seconds(10)));
  } else {
    Count("slow disk");
    world_.SlowDisk(host,
                    DrawDuration(random_, std::chrono::milliseconds(20), std::chrono::seconds(5)));
  }
  world_.simulation().At(Some(pace_.lasts_max),
                         [this, host] { world_.SlowDisk(host, world_.options().sync_time_max); });
}

// The disk counts what comes of it, as of errors and misdirected writes.
void ClusterFaults::PowerInOperation(HostId host) {
  SimulatedFileSystem& disk = *world_.machine(host).disk;
  if (cuts_syncs_ && random_.Chance(0.7)) {
    return disk.CrashAtSync(".segment");
  }
  // A memtable has become a table, and what was written since is in memory only.
  if (random_.Chance(0.5)) {
    return disk.CrashAtSync("/MANIFEST");
  }
  disk.CrashAfter(random_.Below(500));
}

// Memtables become tables and logs are cut, as they would in time: peers then need snapshots.
void ClusterFaults::FlushOne() {
  const HostId node = Random(MachineKind::kNode);
  if (node == 0 || world_.machine(node).runtime() == nullptr) return;
  Count("flush and compaction");
  Flush(node);
}

void ClusterFaults::Flush(HostId host) {
  const auto* const runtime = world_.machine(host).runtime();
  if (runtime == nullptr) return;
  for (const auto& replica : runtime->Replicas()) replica->FlushAndCompact();
}

void ClusterFaults::DiskError(HostId host) {
  using Operation = SimulatedFileSystem::Operation;
  const std::pair<Operation, const char*> kinds[] = {{Operation::kSync, "failed sync"},
                                                     {Operation::kWrite, "failed write"},
                                                     {Operation::kRead, "failed read"},
                                                     {Operation::kAllocate, "failed allocation"},
                                                     {Operation::kNames, "failed name change"}};
  const auto& [operation, what] = kinds[random_.Below(std::size(kinds))];
  const char* const parts[] = {"", "/log/", "/groups/", "MANIFEST", ".ldb"};
  SimulatedFileSystem& disk = *world_.machine(host).disk;
  if (operation == Operation::kRead && random_.Chance(0.5)) {
    // As a device says it; a log that asks again gets an answer.
    const uint64_t count = 1 + random_.Below(2);
    disk.InjectError(operation, "/log/", random_.Below(20), count,
                     absl::DataLossError(absl::StrCat("injected: ", what)));
    return;
  }
  const uint64_t count = 1 + random_.Below(3);
  const uint64_t skip = random_.Below(20);
  disk.InjectError(operation, parts[random_.Below(std::size(parts))], skip, count,
                   absl::InternalError(absl::StrCat("injected: ", what)));
}

bool ClusterFaults::MayDamage(HostId host) {
  const MachineKind kind = world_.machine(host).kind;
  if (kind == MachineKind::kCoordinator && world_.options().coordinators < 3) return false;
  if (kind == MachineKind::kNode && world_.options().replicas < 3) return false;
  // A new disk makes another node of it, which may be given replicas of the same groups: harmed
  // again before the old ones are replaced, it would be two of their members.
  if (world_.machine(host).wiped || !world_.OthersAreWhole(host)) return false;
  if (damaged_.contains(host)) return true;
  const auto others = std::count_if(damaged_.begin(), damaged_.end(),
                                    [&](HostId each) { return world_.machine(each).kind == kind; });
  const int minority =
      kind == MachineKind::kCoordinator ? (world_.options().coordinators - 1) / 2 : 1;
  return others < minority;
}

// Bits flip and blocks go bad in the files of one machine: while its process is down, in the log
// that it writes, or in the log that it has read and not opened its replicas by yet.
void ClusterFaults::Damage() {
  const HostId host = RandomServer();
  if (host == 0 || !MayDamage(host)) return;
  damaged_.insert(host);
  ClusterMachine& machine = world_.machine(host);
  machine.damaged = true;
  const bool in_log = random_.Chance(0.7);
  if (in_log && random_.Chance(0.6)) {
    return DamageFiles(host, "/log/", "damage in the log that is written");
  }
  world_.Kill(host);
  world_.StartLater(host, Some(pace_.lasts_max));
  if (in_log && random_.Chance(0.5)) {
    // Made when the log has been read, before the replicas are opened.
    return machine.disk->AtNextDirectory("/outgoing", [this, host] {
      if (!is_healed_) DamageNewest(host);
    });
  }
  in_log ? DamageFiles(host, "/log/", "damage in the log")
         : DamageFiles(host, "/groups/", "damage in a replica's files");
}

void ClusterFaults::DamageFiles(HostId host, absl::string_view part, const std::string& what) {
  SimulatedFileSystem& disk = *world_.machine(host).disk;
  std::vector<std::string> files;
  for (const std::string& file : disk.Files()) {
    if (absl::EndsWith(file, "/hash-cursor")) continue;  // a hint: no harm would be done
    if (absl::StrContains(file, part) && !disk.Content(file).empty()) files.push_back(file);
  }
  const uint64_t times = 1 + random_.Below(3);
  for (uint64_t i = 0; i < times && !files.empty(); ++i) {
    const std::string& file = files[random_.Below(files.size())];
    // A segment has its whole size from the first: what is behind its end is not in use.
    const size_t last = disk.Content(file).find_last_not_of('\0');
    if (last == std::string::npos) continue;
    const uint64_t bytes = last + 1;
    Count(what);
    if (random_.Chance(0.5)) {
      disk.FlipBit(file, random_.Below(8 * bytes));
    } else {
      DamageBlock(host, file, random_.Below(bytes));
    }
  }
}

// One of the last blocks that have something in them.
void ClusterFaults::DamageNewest(HostId host) {
  SimulatedFileSystem& disk = *world_.machine(host).disk;
  std::string newest;
  for (const std::string& file : disk.Files()) {
    if (absl::EndsWith(file, ".segment")) newest = std::max(newest, file);
  }
  if (newest.empty()) return;
  const std::string content = disk.Content(newest);
  const size_t last = content.find_last_not_of('\0');
  if (last == absl::string_view::npos) return;
  Count("damage in the log while it is opened");
  const uint64_t back = random_.Below(8) * SimulatedFileSystem::kBlockBytes;
  DamageBlock(host, newest, last - std::min<uint64_t>(last, back));
}

void ClusterFaults::DamageBlock(HostId host, const std::string& file, uint64_t at) {
  world_.machine(host).disk->DamageBlock(
      file, at / SimulatedFileSystem::kBlockBytes,
      static_cast<SimulatedFileSystem::BadBlock>(random_.Below(3)));
}

// A write of a running process lands elsewhere in its file. Some of the processes are started again
// soon, while it is the last thing that their log was told.
void ClusterFaults::Misdirect() {
  const HostId host = RandomServer();
  if (host == 0 || !MayDamage(host)) return;
  damaged_.insert(host);
  ClusterMachine& machine = world_.machine(host);
  const char* const parts[] = {"/log/", "/log/", ".ldb", "MANIFEST"};
  const int64_t blocks = random_.Between(1, 6);
  const int64_t distance = random_.Chance(0.5) ? blocks : -blocks;
  machine.disk->MisdirectNextWrite(parts[random_.Below(std::size(parts))], distance);
  if (!random_.Chance(0.5)) return;
  world_.simulation().At(Some(pace_.lasts_max), [this, host] {
    if (is_healed_ || !world_.machine(host).up()) return;
    world_.Kill(host);
    world_.StartLater(host, Some(pace_.lasts_max));
  });
}

void ClusterFaults::WipeOne() {
  const HostId host = RandomServer();
  if (host == 0 || !MayDamage(host)) return;
  damaged_.insert(host);
  Count(world_.machine(host).kind == MachineKind::kNode ? "wiped node" : "wiped coordinator");
  world_.Wipe(host);
  world_.StartLater(host, Some(pace_.lasts_max));
}

}  // namespace ringleader::simulation
