// ringctl export.
#ifndef RINGLEADER_CTL_TRANSFER_EXPORT_COMMAND_H_
#define RINGLEADER_CTL_TRANSFER_EXPORT_COMMAND_H_

#include "ctl/frame/context.h"

namespace ringleader::ctl {

void AddExportCommand(CLI::App& app, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_EXPORT_COMMAND_H_
