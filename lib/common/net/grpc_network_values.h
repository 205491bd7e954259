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
#if GRPC_CPP_VERSION_MINOR >= 65
#include "absl/log/globals.h"
#include "absl/log/initialize.h"
#include "absl/log/log_sink_registry.h"
#endif

namespace ringleader {

// Takes over the string's memory: a message is not copied on its way out.
inline grpc::ByteBuffer ToBuffer(std::string message) {
  auto* owned = new std::string(std::move(message));
  grpc::Slice slice(
      owned->data(), owned->size(), [](void* string) { delete static_cast<std::string*>(string); },
      owned);
  return grpc::ByteBuffer(&slice, 1);
}

// Empties the buffer, so that an idle stream does not keep its last message.
inline std::string FromBuffer(grpc::ByteBuffer& buffer) {
  std::string message;
  std::vector<grpc::Slice> slices;
  if (!buffer.Dump(&slices).ok()) return message;
  message.reserve(buffer.Length());
  buffer.Clear();
  for (const grpc::Slice& slice : slices) {
    message.append(reinterpret_cast<const char*>(slice.begin()), slice.size());
  }
  return message;
}

inline grpc::Status ToGrpc(const absl::Status& status) {
  return grpc::Status(static_cast<grpc::StatusCode>(status.code()), std::string(status.message()));
}

inline absl::Status FromGrpc(const grpc::Status& status) {
  return absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
}

// Writes a line of gRPC's log. Any peer can make a handshake fail, so those lines are rationed.
inline void WriteGrpcLog(absl::string_view file, const char* message) {
  if (!absl::StrContains(file, "/tsi/") && !absl::StrContains(file, "/security/") &&
      !absl::StartsWith(message, "Failed getpeername")) {
    WriteLogLine(absl::StrCat(message, "\n"));
    return;
  }
  static std::atomic<int64_t> last_minute{-1};
  const int64_t minute = SystemClock().Now().raw / std::chrono::minutes(1);
  if (last_minute.exchange(minute) != minute) LogWarning("TLS: ", message);
}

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
