// MetadataScrub reads back a coordinator's log and its metadata file. The metadata is in memory
// too, so a damaged file is simply written again.
//
// Thread-safe. It must be destroyed before the runtime.
#ifndef RINGLEADER_COORDINATOR_METADATA_METADATA_SCRUB_H_
#define RINGLEADER_COORDINATOR_METADATA_METADATA_SCRUB_H_

#include <memory>

#include "replication/runtime/log_scrubber.h"

namespace ringleader::coordinator {

class MetadataScrub {
 public:
  // The first pass begins within a minute. The references must outlive the object.
  MetadataScrub(replication::Runtime& runtime, const replication::RuntimeSeams& seams,
                Duration period);
  ~MetadataScrub() { executor_->Stop(); }

  const replication::ScrubCounters& counters() const { return counters_; }

 private:
  void BeginPass();
  // Returns false if the file could not be judged.
  bool CheckFile();

  replication::Runtime& runtime_;
  const replication::RuntimeSeams seams_;
  const Duration period_;
  const std::unique_ptr<Executor> executor_;
  replication::ScrubCounters counters_;
  replication::LogScrubber log_;
};

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_METADATA_SCRUB_H_
