#include "ctl/cluster/stop_reservations.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "ctl/frame/cluster_facts.h"
#include "ringleader/lock.h"

namespace ringleader::ctl {
namespace {

constexpr const char* kStopLockTable = "ringleader-locks";
constexpr const char* kStopLockName = "ringleader:stop-check";

}  // namespace

absl::Status StopReservations::Read() {
  const absl::StatusOr<ReadResult> read =
      connection_.Get(kStopLockTable, *key_value::LockKey(kStopLockName).item());
  if (KindOf(read.status()) == ErrorKind::kTableNotFound) return absl::OkStatus();
  RETURN_IF_ERROR(read.status());
  version_ = read->version();
  if (!read->found) return absl::OkStatus();
  ASSIGN_OR_RETURN(lock_, FromItem<key_value::LockRecord>(read->item));
  if (!key_value::IsHeld(lock_)) return absl::OkStatus();
  const int64_t now_ms = ClusterMicros(connection_) / 1000;
  for (const absl::string_view line : absl::StrSplit(lock_.value.bytes, '\n')) {
    const std::vector<std::string> words = absl::StrSplit(line, ' ');
    uint64_t node = 0;
    int64_t until_ms = 0;
    if (words.size() >= 3 && absl::SimpleAtoi(words[0], &node) &&
        absl::SimpleAtoi(words[1], &until_ms) && until_ms > now_ms)
      by_node_[node] = {until_ms, words[2]};
  }
  return absl::OkStatus();
}

absl::Status StopReservations::Reserve(uint64_t node, const std::string& process) {
  RETURN_IF_ERROR(connection_.OpenLocks(kStopLockTable).status());
  lock_.renewed_ms = ClusterMicros(connection_) / 1000;
  lock_.term_ms = std::chrono::milliseconds(kStopReservationTerm).count();
  by_node_[node] = {lock_.renewed_ms + lock_.term_ms, process};
  return Write();
}

absl::Status StopReservations::Release(uint64_t node) {
  return by_node_.erase(node) == 0 ? absl::OkStatus() : Write();
}

absl::Status StopReservations::Write() {
  lock_.name = kStopLockName;
  lock_.client = "ringctl node stop-check";
  ++lock_.fence;
  lock_.holder.reset();
  lock_.value.bytes.clear();
  for (const auto& [node, reservation] : by_node_) {
    lock_.holder = node;
    absl::StrAppend(&lock_.value.bytes, node, " ", reservation.until_ms, " ", reservation.process,
                    "\n");
  }
  ASSIGN_OR_RETURN(const Item item, ToItem(lock_));
  return connection_.Put(kStopLockTable, item, {.if_version = version_}).status();
}

}  // namespace ringleader::ctl
