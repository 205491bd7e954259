// ringctl cache clients, block and unblock.
#ifndef RINGLEADER_CTL_TABLES_CACHE_CLIENTS_H_
#define RINGLEADER_CTL_TABLES_CACHE_CLIENTS_H_

#include "ctl/frame/context.h"

namespace ringleader::ctl {

void AddCacheClientCommands(CLI::App& parent, Context& context);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TABLES_CACHE_CLIENTS_H_
