// Reads the tables of a CloudFormation, SAM or synthesized CDK template, a serverless.yml, a NoSQL
// Workbench model, or the JSON of CreateTable, DescribeTable or `ringctl table describe`.
#ifndef RINGLEADER_CTL_APPLY_TEMPLATE_TABLES_H_
#define RINGLEADER_CTL_APPLY_TEMPLATE_TABLES_H_

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "ctl/apply/table_plan.h"

namespace ringleader::ctl {

struct TemplateTable {
  std::string name;
  TablePlan plan;
};

// Returns at least one table. Errors name the file and the resource. `warn` receives the settings
// that are left out.
absl::StatusOr<std::vector<TemplateTable>> ReadTemplateTables(
    const std::string& path, const std::map<std::string, std::string>& parameters,
    const std::function<void(absl::string_view)>& warn);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_TEMPLATE_TABLES_H_
