// Validation of table definitions as the wire carries them. The errors are InvalidArgument and use
// DynamoDB's texts where DynamoDB has the same rule.
#ifndef RINGLEADER_COORDINATOR_METADATA_TABLE_DEFINITION_H_
#define RINGLEADER_COORDINATOR_METADATA_TABLE_DEFINITION_H_

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "ringleader/coordinator/v1/coordinator.pb.h"

namespace ringleader::coordinator {

inline constexpr size_t kTableSettingsBytesMax = size_t{64} << 10;

// Checks the name, the keys, the indexes and the expiry attribute. Indexes that are being deleted
// are ignored, so they count against no limit.
absl::Status ValidateTableDefinition(absl::string_view name, const v1::TableSchema& schema);

// Checks the size of Table.settings, whose content only gateways know.
absl::Status ValidateTableSettings(absl::string_view settings);

// Returns the schema of a new table without the ids, states and times that the cluster assigns.
v1::TableSchema WithoutAssignedFields(v1::TableSchema schema);

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_TABLE_DEFINITION_H_
