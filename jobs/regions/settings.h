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
// Returns the next update that brings `own` closer to the newest settings, if it lacks any.
std::optional<v1::UpdateTableRequest> MergeSettings(
    const v1::TableSchema& own, const std::vector<const v1::TableSchema*>& peers);

}  // namespace ringleader::regions

#endif  // RINGLEADER_JOBS_REGIONS_SETTINGS_H_
