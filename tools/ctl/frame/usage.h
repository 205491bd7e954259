// ringctl's --help output and its messages for a wrong command line.
#ifndef RINGLEADER_CTL_FRAME_USAGE_H_
#define RINGLEADER_CTL_FRAME_USAGE_H_

#include <string>

#include "CLI/CLI.hpp"

namespace ringleader::ctl {

// Returns the help of `command`: its description, usage line, sub-commands and options.
std::string CommandHelp(const CLI::App& command);

// Returns the message for a command line that `app` failed to parse with `error`. For an unknown
// or missing command, the message names the nearest command or lists the commands.
std::string UsageMessage(const CLI::App& app, const CLI::ParseError& error);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_FRAME_USAGE_H_
