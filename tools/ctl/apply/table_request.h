// Checks the properties of a table with the code of the gateway's CreateTable.
#ifndef RINGLEADER_CTL_APPLY_TABLE_REQUEST_H_
#define RINGLEADER_CTL_APPLY_TABLE_REQUEST_H_

#include "ctl/apply/template_file.h"
#include "ctl/apply/template_tables.h"

namespace ringleader::ctl {

// `table` is a CreateTable request, which may also have a TimeToLiveSpecification. It has no
// functions or aliases, and is changed. `warn` receives each member that is left out, and each
// harmless mistake that DynamoDB would refuse.
absl::StatusOr<TemplateTable> TableOfRequest(YAML::Node table, const TemplateWarn& warn);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_TABLE_REQUEST_H_
