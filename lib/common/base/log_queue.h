// The way of log lines to standard error. That may be a full pipe or a file on a hung disk, so a
// server writes its lines on a thread of their own. Its queue is bounded: when it is full, further
// lines are dropped and counted. Without StartLogQueue, each line is written at once. Thread-safe.
#ifndef RINGLEADER_COMMON_BASE_LOG_QUEUE_H_
#define RINGLEADER_COMMON_BASE_LOG_QUEUE_H_

#include <cstdint>

#include "absl/strings/string_view.h"

namespace ringleader {

// Starts the thread, which inherits the caller's blocked signals. A normal exit calls FlushLog.
void StartLogQueue();
// `line` ends with a line break.
void WriteLogLine(absl::string_view line);
// Waits until the queued lines are written, but for a second at most.
void FlushLog();
// Writes the line even if the queue is full, and calls FlushLog. It is for a process that ends.
void WriteLastLogLine(absl::string_view line);
uint64_t DroppedLogLines();

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_BASE_LOG_QUEUE_H_
