// Compares the items of the source and the target of a copy.
#ifndef RINGLEADER_CTL_COPY_VERIFY_H_
#define RINGLEADER_CTL_COPY_VERIFY_H_

#include <functional>
#include <string>

#include "ctl/copy/scan.h"
#include "ctl/copy/target.h"

namespace ringleader::ctl {

// Returns a summary, which is the message of an error if the tables differ. `report` receives the
// first differences, one call at a time. An item that has expired may be missing on either side.
// The result is exact only while neither table is written.
absl::StatusOr<std::string> VerifyCopy(SourceScan& scan, size_t segments, CopyTarget& target,
                                       CopyWorkers& workers,
                                       const std::function<void(absl::string_view)>& report);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_VERIFY_H_
