// TrailService serves ringleader.audit.v1.Trail to coordinators. Searches run one at a time on an
// executor of their own, so they never delay the recording of events. Thread-safe.
#ifndef RINGLEADER_ACCESS_AUDIT_TRAIL_SERVICE_H_
#define RINGLEADER_ACCESS_AUDIT_TRAIL_SERVICE_H_

#include <atomic>
#include <memory>
#include <string>

#include "common/env/executor.h"
#include "common/env/file_system.h"
#include "common/net/network.h"

namespace ringleader::access {

inline constexpr absl::string_view kTrailServicePrefix = "/ringleader.audit.v1.Trail/";
inline constexpr absl::string_view kTrailSearchMethod = "/ringleader.audit.v1.Trail/Search";

class TrailService : public Service {
 public:
  TrailService(FileSystem& file_system, std::string directory, Threads& threads);

  absl::StatusOr<std::unique_ptr<CallHandler>> Accept(const IncomingCall& incoming) override;

 private:
  class Handler;

  void Search(Call& call, const std::string& message);

  FileSystem& file_system_;
  const std::string directory_;
  std::atomic<int> waiting_ = 0;
  const std::unique_ptr<Executor> executor_;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_AUDIT_TRAIL_SERVICE_H_
