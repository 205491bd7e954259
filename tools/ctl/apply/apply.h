// `ringctl table apply`: creates the tables of templates, and adds what existing ones lack.
#ifndef RINGLEADER_CTL_APPLY_APPLY_H_
#define RINGLEADER_CTL_APPLY_APPLY_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "ctl/apply/template_tables.h"
#include "ctl/frame/context.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {

// Reads all files. `parameters` are NAME=VALUE. Warnings go to standard error.
absl::StatusOr<std::vector<TemplateTable>> ReadTemplates(
    const std::vector<std::string>& paths, const std::vector<std::string>& parameters);

// Deletes nothing, and returns when every index is ready. `outcomes` gets one row for each table.
absl::Status ApplyTables(const Context& context, const std::vector<TemplateTable>& tables,
                         Table& outcomes);

// Returns "created", "updated" or "unchanged", when every index is ready.
absl::StatusOr<std::string> ApplyTable(client::Connection& connection, const TemplateTable& wanted);

void AddApplyCommand(CLI::App& tables, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_APPLY_H_
