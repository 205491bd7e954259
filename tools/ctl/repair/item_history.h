// Reads the versions of one item from its table's stream or point-in-time history. The functions
// block.
#ifndef RINGLEADER_CTL_REPAIR_ITEM_HISTORY_H_
#define RINGLEADER_CTL_REPAIR_ITEM_HISTORY_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/connection/connection.h"

namespace ringleader::ctl {

struct ItemVersion {
  enum class Event : uint8_t {
    kEarlier,  // the item was in this state before the next change, since an unknown time
    kInsert,
    kModify,
    kRemove,
    kExpire,
    kCurrent,  // the item is in this state now, and the history does not show since when
  };
  Event event = Event::kEarlier;
  int64_t time_us = 0;       // 0 unless it is a change
  std::optional<Item> item;  // empty: it did not exist; nothing: the stream has no image of it
};

enum class HistorySource : uint8_t { kStream, kBackup };

// Returns the sources that the table has, the better one first. Without any, it returns kNotFound,
// which says how to turn one on.
absl::StatusOr<std::vector<HistorySource>> HistorySourcesOf(const model::TableSchema& schema);

// Calls `visit` with each version, oldest first. It then reads the item and returns it. That state
// is the last version, so a user who has seen that version has seen everything that a write would
// replace.
absl::StatusOr<ReadResult> ReadItemHistory(client::Connection& connection,
                                           const model::TableSchema& schema, const Item& key,
                                           HistorySource source,
                                           std::function<void(ItemVersion)> visit);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_ITEM_HISTORY_H_
