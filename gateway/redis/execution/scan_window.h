// ScanWindow is the part of a database that a script's SCAN or KEYS has fetched last. It holds the
// stored keys and the transaction's own keys in the order of the cursors, each once. A cursor
// therefore means the same inside and outside a script.
//
// Threads: the store's executor. The owner keeps it alive until its callback has run.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_SCAN_WINDOW_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_SCAN_WINDOW_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "gateway/redis/storage/store.h"

namespace ringleader::redis {

class ScanWindow {
 public:
  using Position = std::pair<uint64_t, std::string>;  // a token, and the start of a sort key
  struct Entry {
    Position position;
    ItemSummary summary;  // the key may have expired, or have changed in the transaction
  };

  // Takes the transaction's keys as they are now, so a walk does not meet the keys that it creates.
  ScanWindow(Store& store, int database, const Keyspace& keyspace);

  int database() const { return database_; }
  // Moves the window to the cursor, and fetches about `count` keys. After the first call it fetches
  // at least a full page, because the script is then probably walking the whole database.
  void Fetch(uint64_t cursor, int64_t count, Done done);
  // Returns the entries from the cursor on, or nothing if the cursor is outside the window.
  std::optional<absl::Span<const Entry>> From(uint64_t cursor) const;
  // Returns the cursor after the window, or 0 at the end of the database.
  uint64_t end() const { return end_; }

 private:
  Position PositionOf(uint64_t cursor) const;
  void UseTable(uint64_t table_id);
  void Take(uint64_t cursor, Store::Page page);

  Store& store_;
  const int database_;
  std::optional<uint64_t> table_id_;  // none: nothing has been fetched
  std::vector<Entry> own_;            // of the whole database
  std::vector<Entry> entries_;
  uint64_t begin_ = 0;
  uint64_t end_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_SCAN_WINDOW_H_
