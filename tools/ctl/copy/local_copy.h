// `ringctl copy` without --from: copies one moment of a table into a new table of its cluster.
#ifndef RINGLEADER_CTL_COPY_LOCAL_COPY_H_
#define RINGLEADER_CTL_COPY_LOCAL_COPY_H_

#include "ctl/copy/table_copy.h"
#include "ctl/frame/context.h"

namespace ringleader::ctl {

// The target must be missing or empty. It succeeds only if the target has every item.
absl::Status CopyWithinCluster(const Context& context, const CopyArguments& arguments);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_LOCAL_COPY_H_
