// ringctl bulk list and ringctl bulk abandon.
#ifndef RINGLEADER_CTL_REPAIR_UNFINISHED_H_
#define RINGLEADER_CTL_REPAIR_UNFINISHED_H_

#include "ctl/frame/context.h"

namespace ringleader::ctl {

void AddBulkCommands(CLI::App& app, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_UNFINISHED_H_
