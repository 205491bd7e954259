// Creates the target of a copy with the key, indexes and settings of its source.
#ifndef RINGLEADER_CTL_COPY_SETTINGS_H_
#define RINGLEADER_CTL_COPY_SETTINGS_H_

#include <functional>
#include <string>

#include "client/connection/connection.h"
#include "ctl/apply/table_plan.h"
#include "ctl/copy/source.h"

namespace ringleader::ctl {

// Reads a table in the form that DescribeTable returns. The plan has no expiry and no tags.
absl::StatusOr<TablePlan> PlanOfDescribed(absl::string_view described);

// Returns an error if a table that exists would delete items which the source keeps.
absl::Status CheckExpiryOfTarget(const TableDescription& target, const std::string& source_expiry);

// `described` is the member Table of the source's DescribeTable. An existing table is used if it
// has the same key. `warn` receives every setting that the target does not get.
absl::StatusOr<TableDescription> CreateLikeSource(
    CopySource& source, absl::string_view described, client::Connection& connection,
    const std::string& name, const std::function<void(absl::string_view)>& warn);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_SETTINGS_H_
