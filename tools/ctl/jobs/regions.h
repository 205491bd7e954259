// The commands `ringctl region` and `ringctl replica`.
#ifndef RINGLEADER_CTL_JOBS_REGIONS_H_
#define RINGLEADER_CTL_JOBS_REGIONS_H_

#include "ctl/frame/context.h"

namespace ringleader::ctl {

void AddRegionCommands(CLI::App& app, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_JOBS_REGIONS_H_
