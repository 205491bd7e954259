// TablePlan is a table that a template or the source of a copy defines.
#ifndef RINGLEADER_CTL_APPLY_TABLE_PLAN_H_
#define RINGLEADER_CTL_APPLY_TABLE_PLAN_H_

#include "ringleader/client.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::ctl {

struct TablePlan {
  KeySchema key;
  TableOptions options;
  dynamodb::v1::TableSettings settings;
};

// Returns the key, the indexes and the options of a table, without its `settings`.
inline TablePlan PlanLike(const TableDescription& table) {
  TablePlan plan{.key = table.key,
                 .options = {.expiry_attribute = table.expiry_attribute,
                             .deletion_protection = table.deletion_protection,
                             .stream = table.stream},
                 .settings = {}};
  for (const IndexDescription& index : table.indexes) {
    if (index.state != IndexState::kDeleting) plan.options.indexes.push_back(index.definition);
  }
  return plan;
}

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_TABLE_PLAN_H_
