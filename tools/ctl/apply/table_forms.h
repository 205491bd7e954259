// Turns each form in which a file can define a table into the request of table_request.h. `warn`
// receives the settings that are left out.
#ifndef RINGLEADER_CTL_APPLY_TABLE_FORMS_H_
#define RINGLEADER_CTL_APPLY_TABLE_FORMS_H_

#include <string>

#include "ctl/apply/template_values.h"

namespace ringleader::ctl {

// Reads a CloudFormation or SAM resource with the logical id `id`.
absl::StatusOr<YAML::Node> RequestOfResource(const std::string& id, const YAML::Node& resource,
                                             TemplateValues& values, const TemplateWarn& warn);
// Reads a table of a NoSQL Workbench model.
absl::StatusOr<YAML::Node> RequestOfModel(const YAML::Node& model, TemplateValues& values,
                                          const TemplateWarn& warn);
// Reads the input of CreateTable, or a table in the output of DescribeTable.
absl::StatusOr<YAML::Node> RequestOfApiTable(const YAML::Node& given, TemplateValues& values);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_TABLE_FORMS_H_
