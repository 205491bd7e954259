// The commands of `ringctl trigger`.
#ifndef RINGLEADER_CTL_JOBS_TRIGGERS_H_
#define RINGLEADER_CTL_JOBS_TRIGGERS_H_

#include "ctl/frame/context.h"

namespace ringleader::ctl {

// `context` outlives the parsing and the run.
void AddTriggerCommands(CLI::App& app, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_JOBS_TRIGGERS_H_
