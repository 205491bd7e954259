// Converts changed keys and records into the actions of a transaction. The caller names the table
// of each action. Thread-safe.
#ifndef RINGLEADER_REDIS_ITEMS_ACTIONS_H_
#define RINGLEADER_REDIS_ITEMS_ACTIONS_H_

#include <string>
#include <vector>

#include "redis/items/item_format.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::redis {

struct WriteOptions {
  uint32_t events = 0;         // the bits of notify-keyspace-events
  bool pages_strings = false;  // a string above kValueBytesMax gets pages
};

// Returns the encoded key attributes of a key's item.
std::string EncodedKey(absl::string_view key);

// Returns a put, a delete or a check that requires the slot's version, if it has one. Adds the
// records that must be committed with it. Returns OUT_OF_RANGE if the value is too large.
absl::StatusOr<data::v1::Request> ActionOfSlot(const Key& key, const Slot& slot,
                                               const WriteOptions& options, Random& random,
                                               std::vector<Record>& records);
data::v1::Request ActionOfRecord(const Record& record);
void RequireVersion(const Version& version, data::v1::Request& action);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_ITEMS_ACTIONS_H_
