// SourceScan reads the source of a copy with a parallel, consistent scan at a limited rate.
#ifndef RINGLEADER_CTL_COPY_SCAN_H_
#define RINGLEADER_CTL_COPY_SCAN_H_

#include <functional>
#include <vector>

#include "ctl/copy/progress.h"
#include "ctl/copy/source.h"
#include "ctl/copy/workers.h"

namespace ringleader::ctl {

class SourceScan {
 public:
  // Receives the items of a page and the position after it, on the thread of its segment.
  using TakePage = std::function<absl::Status(size_t segment, std::vector<model::Item> items,
                                              CopyPosition next)>;

  // The arguments must outlive the object.
  SourceScan(CopySource& source, CopyWorkers& workers) : source_(source), workers_(workers) {}

  // Continues each segment from its position, to its end or for about `time_max`.
  absl::Status Run(const std::vector<CopyPosition>& segments, const TakePage& take,
                   Duration time_max = Duration::max());

 private:
  absl::Status ReadPage(size_t segment, size_t segments, CopyPosition& position,
                        const TakePage& take);

  CopySource& source_;
  CopyWorkers& workers_;
  std::atomic<double> items_per_unit_ = 1;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_SCAN_H_
