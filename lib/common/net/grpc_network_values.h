// Messages, statuses and log lines as gRPC has them, and back: for grpc_network.cc only.
#ifndef RINGLEADER_COMMON_NET_GRPC_NETWORK_VALUES_H_
#define RINGLEADER_COMMON_NET_GRPC_NETWORK_VALUES_H_

#include <grpc/support/log.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>
#include <grpcpp/support/status.h>
#include <grpcpp/version_info.h>

#include <atomic>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "common/base/log_queue.h"
#include "common/base/logging.h"
#include "common/env/clock.h"
// Only a process that Ringleader owns may call this.
#if GRPC_CPP_VERSION_MINOR >= 65
inline void RedirectGrpcLog() {
  struct Sink : absl::LogSink {
    Sink() {
      absl::AddLogSink(this);
      absl::InitializeLog();
      absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
    }
    void Send(const absl::LogEntry& entry) override {
      if (entry.log_severity() >= absl::LogSeverity::kError)
        WriteGrpcLog(entry.source_filename(), std::string(entry.text_message()).c_str());
    }
  };
  [[maybe_unused]] static Sink* const sink = new Sink;
}
#else
inline void RedirectGrpcLog() {
  gpr_set_log_function([](gpr_log_func_args* line) { WriteGrpcLog(line->file, line->message); });
}
#endif

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_GRPC_NETWORK_VALUES_H_
