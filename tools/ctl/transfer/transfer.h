// The part of `ringctl import` that `ringleader start --seed` uses.
#ifndef RINGLEADER_CTL_TRANSFER_TRANSFER_H_
#define RINGLEADER_CTL_TRANSFER_TRANSFER_H_

#include <string>

#include "ctl/frame/context.h"

namespace ringleader::ctl {

// Imports a file, which may have no items. `model_table` selects a table of a Workbench model.
absl::Status ImportSeed(const Context& context, const std::string& table,
                        const std::string& model_table, const std::string& path);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_TRANSFER_H_
