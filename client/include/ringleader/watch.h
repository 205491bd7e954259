// WatchHandle owns a watch of a key, an item or a query (docs/key-value.md).
//
// A watch delivers the current value, and then later ones in order. It may skip values, and always
// ends on the newest. If it cannot read, it delivers the error and keeps trying. After an error, it
// delivers the value again even if that has not changed.
//
// Threads: the callbacks of a client's watches and locks run one at a time, on a thread of their
// own. They may use the client's blocking calls, but not Future::Wait, and must not destroy the
// client. A handle is thread-compatible.
#ifndef RINGLEADER_CLIENT_INCLUDE_RINGLEADER_WATCH_H_
#define RINGLEADER_CLIENT_INCLUDE_RINGLEADER_WATCH_H_

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "ringleader/client.h"

namespace ringleader {
namespace key_value {

// The result of one read of a watch, without the items that have expired.
struct Snapshot {
  std::vector<Item> items;
  ReadVersion version;  // of a single item
  friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

}  // namespace key_value

template <typename T>
using WatchCallback = std::function<void(const absl::StatusOr<T>&)>;

class [[nodiscard]] WatchHandle {
 public:
  WatchHandle() = default;
  WatchHandle(WatchHandle&&) = default;
  WatchHandle& operator=(WatchHandle&&) = default;

  // Ends the watch, as the destructor does. No callback starts afterwards. It waits for a running
  // one, unless it is called on a thread of the client. It never waits for the cluster, and may be
  // called after the client has been destroyed.
  void Cancel() { subscription_.reset(); }

 private:
  friend class BucketHandle;
  friend class TableHandle;

  explicit WatchHandle(std::shared_ptr<void> subscription)
      : subscription_(std::move(subscription)) {}

  std::shared_ptr<void> subscription_;
};

}  // namespace ringleader

#endif  // RINGLEADER_CLIENT_INCLUDE_RINGLEADER_WATCH_H_
