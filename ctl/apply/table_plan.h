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

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_TABLE_PLAN_H_
