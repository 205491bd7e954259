#include "common/base/logging.h"

#include <spdlog/sinks/base_sink.h>
// The library has compiled the sink only for its own types of mutex.
#include <spdlog/sinks/base_sink-inl.h>
#include <spdlog/spdlog.h>

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "common/base/log_queue.h"
#include "common/base/mutex.h"

namespace ringleader {
namespace {

constexpr char kPattern[] = "%Y-%m-%dT%H:%M:%S.%fZ %L %v";

// spdlog needs the standard names.
struct SinkMutex {
  void lock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mutex.Lock(); }
  void unlock() ABSL_NO_THREAD_SAFETY_ANALYSIS { mutex.Unlock(); }
  Mutex mutex;
};

class QueueSink final : public spdlog::sinks::base_sink<SinkMutex> {
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    WriteLogLine({line.data(), line.size()});
  }
  void flush_() override {}
};

spdlog::logger& Logger() {
  static spdlog::logger* const logger = [] {
    auto* made = new spdlog::logger("ringleader", std::make_shared<QueueSink>());
    made->set_pattern(kPattern, spdlog::pattern_time_type::utc);
    made->set_level(spdlog::level::info);
    return made;
  }();
  return *logger;
}

std::function<std::string()>& Origin() {
  static auto* const origin = new std::function<std::string()>();
  return *origin;
}

spdlog::level::level_enum Level(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarning:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
    case LogLevel::kOff:
      return spdlog::level::off;
  }
  CHECK(false) << "level " << static_cast<int>(level);
  return spdlog::level::off;
}

}  // namespace

void SetLogLevel(LogLevel level) { Logger().set_level(Level(level)); }

bool LogEnabled(LogLevel level) { return Logger().should_log(Level(level)); }

void WriteLog(LogLevel level, absl::string_view message) {
  std::string with_origin;
  if (Origin() != nullptr) {
    with_origin = absl::StrCat(Origin()(), " ", message);
    message = with_origin;
  }
  Logger().log(Level(level), spdlog::string_view_t(message.data(), message.size()));
}

void SetLogOrigin(std::function<std::string()> origin) {
  Logger().set_pattern(origin == nullptr ? kPattern : "%L %v", spdlog::pattern_time_type::utc);
  Origin() = std::move(origin);
}

}  // namespace ringleader
