// Merges the settings that the replicas of a table share: the expiry attribute and each global
// index (jobs/global-tables.md). Pure functions.
#ifndef RINGLEADER_JOBS_REGIONS_SETTINGS_H_
#define RINGLEADER_JOBS_REGIONS_SETTINGS_H_

#include <optional>
#include <vector>

#include "jobs/regions/members.h"

namespace ringleader::regions {

// Raises the definition's version for a user's change. With `by_setting`, which needs cluster
// version 8, it also notes which settings the change has set. `schema` has the change already.
void NoteSettingsChange(const v1::UpdateTableRequest& change, bool by_setting,
                        v1::TableSchema& schema);
// Returns the next update that brings `own` closer to the newest settings, if it lacks any. Without
// `by_setting`, the newest definition wins as a whole, as it does in a region at version 7.
std::optional<v1::UpdateTableRequest> MergeSettings(
    const v1::TableSchema& own, const std::vector<const v1::TableSchema*>& peers, bool by_setting);

// Refuses a new vector index until each peer has reported a checkpoint, which only regions at
// cluster version 8 do. An older region would build it as an ordinary index. `links` is the
// table's stored record. The error is UNAVAILABLE, because a new peer reports within seconds.
absl::Status CheckPeersCanFollow(const v1::UpdateTableRequest& change, const v1::Table& table,
                                 const v1::ReplicaLinks& links);

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_SETTINGS_H_
