// WriteWindow bounds the outstanding writes of an import or a copy into one table.
//
// Thousands of concurrent writes share log entries, and cost a third as much as 256. On a slow link
// or a throttled table they would time out. The window therefore exceeds 256 only while writes are
// fast, and not for a long time after an overload.
//
// Thread-safe. Each Enter needs exactly one Leave before the window is destroyed.
#ifndef RINGLEADER_CTL_TRANSFER_WRITE_WINDOW_H_
#define RINGLEADER_CTL_TRANSFER_WRITE_WINDOW_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "client/routing/write_sessions.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "model/item.h"
#include "model/table_schema.h"

namespace ringleader::ctl {

class WriteWindow {
 public:
  struct Ticket {
    size_t places = 0;
    size_t session = 0;
    Instant began;
    bool was_widened = false;
  };

  WriteWindow(model::TableSchema schema, uint32_t outstanding_max,
              Duration slow_after = std::chrono::seconds(1));

  // Blocks until there is room for a write of the item or key.
  Ticket Enter(const model::Item& item);
  void Leave(const Ticket& ticket, const absl::Status& outcome);
  void AwaitEmpty();

 private:
  const model::TableSchema schema_;
  const uint32_t size_min_;
  const uint32_t size_max_;
  const Duration slow_after_;
  Mutex mutex_;
  Condition has_room_;
  uint32_t size_ ABSL_GUARDED_BY(mutex_);
  uint32_t outstanding_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t places_ ABSL_GUARDED_BY(mutex_) = 0;
  std::array<size_t, client::WriteSessions::kLanes> by_session_ ABSL_GUARDED_BY(mutex_) = {};
  uint32_t narrow_writes_left_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_WRITE_WINDOW_H_
