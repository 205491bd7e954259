// KeptItems lists a replica's kept keys (model/kept_key.h), with the time at which it applied each
// one's last write. The list is in memory only. After a restart or a split, the leader's pass over
// each table adds the keys that nobody has renewed since.
//
// Threads: the replica's applier.
#ifndef RINGLEADER_NODE_PARTITION_STATE_KEPT_ITEMS_H_
#define RINGLEADER_NODE_PARTITION_STATE_KEPT_ITEMS_H_

#include <map>
#include <string>

#include "common/env/clock.h"
#include "model/item.h"
#include "node/index/delivery.h"

namespace ringleader {

class KeptItems {
 public:
  struct Kept {
    Instant noted;
    Duration term{0};
  };
  using ByKey = std::map<std::string, Kept, std::less<>>;

  explicit KeptItems(const Clock& clock) : clock_(clock) {}

  // Returns whether the items of a table can be kept keys.
  static bool CountsIn(const TableInfo& table);

  // Take the key and the encoded item of a put, and the key of a delete.
  void NotePut(absl::string_view key, absl::string_view item, const AppliedTables& tables);
  void Forget(absl::string_view key);
  // Adds a stored item if it is kept and not listed.
  void NoteStored(absl::string_view key, const model::Item& item);

  ByKey& by_key() { return kept_; }

 private:
  const Clock& clock_;
  ByKey kept_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_STATE_KEPT_ITEMS_H_
