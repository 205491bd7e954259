// ringctl locks: lists, shows, breaks and prunes locks.
#ifndef RINGLEADER_CTL_KEY_VALUE_LOCK_TABLE_H_
#define RINGLEADER_CTL_KEY_VALUE_LOCK_TABLE_H_

#include "ctl/frame/context.h"

namespace ringleader::ctl {

// Adds the group `locks`. It is apart from `lock`, whose first argument is any name.
void AddLockTableCommands(CLI::App& app, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_KEY_VALUE_LOCK_TABLE_H_
