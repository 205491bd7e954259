// `ringctl redis import`, `export` and `copy` (docs/redis-migration.md).
#ifndef RINGLEADER_CTL_REDIS_REDIS_COMMANDS_H_
#define RINGLEADER_CTL_REDIS_REDIS_COMMANDS_H_

#include "ctl/frame/context.h"

namespace ringleader::ctl {

void AddRedisCommands(CLI::App& app, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REDIS_REDIS_COMMANDS_H_
