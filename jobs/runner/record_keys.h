// The keys of all job records in the metadata, and whether a cluster backup holds them.
#ifndef RINGLEADER_JOBS_RUNNER_RECORD_KEYS_H_
#define RINGLEADER_JOBS_RUNNER_RECORD_KEYS_H_

#include <algorithm>
#include <array>

#include "absl/strings/match.h"

namespace ringleader::jobs {

// A key that ends with a slash is followed by an id or a name.
inline constexpr const char* kJobKeyPrefix = "job/";
inline constexpr const char* kBackupKeyPrefix = "backup/";
inline constexpr const char* kLocationKey = "location";
inline constexpr const char* kTriggerKeyPrefix = "trigger/";
inline constexpr const char* kTriggerEpochsKey = "trigger-epochs";
inline constexpr const char* kRegionNameKey = "region/name";
inline constexpr const char* kPeerKeyPrefix = "region/peer/";
inline constexpr const char* kLinksKeyPrefix = "region/links/";
// While it exists, no job runs. Its value is the address that the metadata leader has moved from.
inline constexpr const char* kMovedKey = "moved";

struct RecordKind {
  absl::string_view key;
  absl::string_view left_out_because = {};  // empty: a cluster restore brings it back
};

inline constexpr auto kRecordKinds = std::to_array<RecordKind>({
    {kJobKeyPrefix},  // schedules; histories come back with their tables
    {kTriggerKeyPrefix},
    {kPeerKeyPrefix},
    {kBackupKeyPrefix, "the backups stay those of the old cluster"},
    {kLocationKey, "the new cluster marks its own location"},
    {kTriggerEpochsKey, "the new cluster has other partitions"},
    {kRegionNameKey, "--region names the new cluster"},
    {kLinksKeyPrefix, "a restored table is not global"},
    {kMovedKey, "the new cluster has not moved"},
});

// Returns null for a key without a row. The metadata port refuses to store such a record.
inline const RecordKind* FindRecordKind(absl::string_view key) {
  const auto* const found = std::ranges::find_if(kRecordKinds, [key](const RecordKind& kind) {
    return kind.key.back() == '/' ? absl::StartsWith(key, kind.key) : key == kind.key;
  });
  return found == kRecordKinds.end() ? nullptr : found;
}

}  // namespace ringleader::jobs

#endif  // RINGLEADER_JOBS_RUNNER_RECORD_KEYS_H_
