// Single files that are deleted, truncated or rolled back, or whose end is zeroed.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "common/base/check.h"
#include "tests/simulation/cluster/cluster_faults.h"

namespace ringleader::simulation {
namespace {

// Returns the newest segment or any file. The witness and the bans are spared, because the same
// disk may also lose the end of its log, and one of the two must survive (docs/guarantees.md).
std::string FileToLose(SimulatedFileSystem& disk, ringleader::Random& random) {
  const bool takes_log = random.Chance(0.6);
  std::vector<std::string> files = disk.Files();
  std::erase_if(files, [takes_log](const std::string& path) {
    if (absl::EndsWith(path, ".segment")) return false;
    return takes_log || !(absl::StrContains(path, "/groups/") ||
                          absl::EndsWith(path, "/progress") || absl::EndsWith(path, "/peers"));
  });
  if (files.empty()) return "";
  return takes_log ? files.back() : files[random.Below(files.size())];
}

}  // namespace

// One server misses some writes, and another one then loses them from a file. The two start
// before the remaining servers, so they could form a majority without those writes.
void ClusterFaults::LoseFile() {
  const HostId host = RandomServer();
  if (host == 0 || !MayDamage(host)) return;
  ClusterMachine& machine = world_.machine(host);
  const std::string path = FileToLose(*machine.disk, random_);
  const HostId behind = Random(machine.kind);
  if (path.empty() || behind == host) return;
  const std::string earlier = machine.disk->Content(path);
  const auto starts = machine.starts;
  const Duration away = std::chrono::milliseconds(500) + Some(std::chrono::seconds(2));
  world_.Kill(behind);
  world_.StartLater(behind, away + std::chrono::milliseconds(1));
  workload_.Burst();
  world_.simulation().RunFor(away);
  if (!machine.up() || machine.starts != starts || machine.disk->crashed() || !MayDamage(host))
    return;
  damaged_.insert(host);
  machine.damaged = true;
  world_.Kill(host);
  Shorten(host, path, earlier);
  world_.StartLater(host, std::chrono::milliseconds(1));
  if (!random_.Chance(0.6)) return;
  for (const HostId other : world_.Hosts(machine.kind)) {
    if (!world_.machine(other).up()) continue;
    world_.Kill(other);
    world_.StartLater(other, std::chrono::seconds(3) + Some(pace_.lasts_max));
  }
}

void ClusterFaults::Shorten(HostId host, const std::string& path, const std::string& earlier) {
  SimulatedFileSystem& disk = *world_.machine(host).disk;
  disk.CrashNoMore();
  disk.MisdirectNoWrite();
  disk.SetCapacity(UINT64_MAX);
  disk.InjectError(SimulatedFileSystem::Operation::kSync, "", 0, 0, absl::InternalError("none"));
  if (!disk.Exists(path).value_or(false)) return;
  // The kernel has written the witness by the time that a stopped process loses a file.
  for (const std::string& file : disk.Files()) {
    if (absl::EndsWith(file, "/log-witness")) CHECK_OK(ReplaceFile(disk, file, disk.Content(file)));
  }
  std::string content = disk.Content(path);
  const std::string& measured = random_.Chance(0.5) ? earlier : content;
  const size_t used = std::min(measured.find_last_not_of('\0') + 1, content.size());
  const size_t kept = used - random_.Below(std::min<size_t>(used, 20'000) + 1);
  switch (random_.Below(4)) {
    case 0:
      Count("file deleted");
      CHECK_OK(disk.RemoveFile(path));
      CHECK_OK(disk.SyncDirectory(ParentPath(path)));
      return;
    case 1:
      Count("file truncated");
      content.resize(kept);
      break;
    case 2:
      Count("end of a file zeroed");
      std::fill(content.begin() + static_cast<ptrdiff_t>(kept), content.end(), '\0');
      break;
    default:
      Count("file rolled back");
      content = earlier;
  }
  CHECK_OK(ReplaceFile(disk, path, content));
}

}  // namespace ringleader::simulation
