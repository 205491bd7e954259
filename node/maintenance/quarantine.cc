#include "node/maintenance/quarantine.h"

#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/logging.h"
#include "replication/runtime/number_file.h"

namespace ringleader {

void Quarantine::Sweep() {
  const auto names = file_system_.List(directory_);
  if (!names.ok()) return;
  uint64_t bytes = 0;
  for (const std::string& name : *names) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(name, absl::MaxSplits('.', 1));
    uint64_t group = 0, replica = 0;
    if (absl::SimpleAtoi(parts.first, &group) && absl::SimpleAtoi(parts.second, &replica))
      bytes += SweepReplica(group, replica, JoinPath(directory_, name));
  }
  bytes_ = bytes;
}

uint64_t Quarantine::SweepReplica(replication::GroupId group, replication::ReplicaId id,
                                  const std::string& path) {
  const auto open = runtime_.Find(group);
  if (open == nullptr || open->view().rebuilding) return BytesIn(path);
  const bool is_intact = open->view().applied > 0 && registry_.DamageOf(group).place.empty();
  if (open->id() != id) {
    if (open->id() > id && is_intact) Remove(path);
    return BytesIn(path);
  }
  const std::string aside = JoinPath(path, replication::Replica::kQuarantined);
  if (!file_system_.Exists(aside).value_or(false)) return 0;
  if (is_intact && !IsEvidence(group, aside)) Remove(aside);
  return BytesIn(aside);
}

// The file `since` holds the time of day at which the replica had state again, and its newest
// table.
bool Quarantine::IsEvidence(replication::GroupId group, const std::string& path) {
  const std::optional<std::set<uint64_t>> tables = registry_.LiveTablesOf(group);
  if (!tables.has_value()) return true;
  if (tables->empty()) return false;
  const auto now_us = static_cast<uint64_t>(clock_.WallMicros());
  const std::string file = JoinPath(path, "since");
  const auto since = replication::LoadNumbers(file_system_, file);
  if (!since.ok() || since->size() != 2) {
    replication::SaveNumbers(file_system_, file, {now_us, *tables->rbegin()}).IgnoreError();
    return true;
  }
  return *tables->begin() <= since->back() &&
         now_us < since->front() + kKeptFor / std::chrono::microseconds(1);
}

void Quarantine::Remove(const std::string& path) {
  const absl::Status removed = RemoveRecursively(file_system_, path);
  LogInfo(path, " is no longer needed: ", removed.ok() ? "removed" : removed.ToString());
}

uint64_t Quarantine::BytesIn(const std::string& path) const {
  if (!file_system_.IsDirectory(path).value_or(false))
    return file_system_.FileSize(path).value_or(0);
  uint64_t bytes = 0;
  for (const std::string& name : file_system_.List(path).value_or(std::vector<std::string>()))
    bytes += BytesIn(JoinPath(path, name));
  return bytes;
}

}  // namespace ringleader
