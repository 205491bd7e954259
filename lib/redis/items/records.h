// Records are the items of Redis tables that are not keys: the pages of large collections, their
// owners, and queues (redis/format.md). They belong to cluster version 7, and their format
// may not change. Thread-safe.
#ifndef RINGLEADER_REDIS_ITEMS_RECORDS_H_
#define RINGLEADER_REDIS_ITEMS_RECORDS_H_

#include <optional>
#include <string>
#include <vector>

#include "model/item.h"
#include "redis/commands/keyspace.h"

namespace ringleader::redis {

struct Record {
  int database = 0;
  std::string queue;  // the partition key
  std::string name;   // orders the records of a queue
  std::string data;
  int64_t expires_ms = 0;
  bool is_erased = false;     // in a commit: it is to be deleted
  uint64_t item_version = 0;  // after Store::Load
  bool holds_page = false;    // in a commit: the data is a page, which a gateway may cache
  bool must_exist = false;    // in a commit: it conflicts unless the record exists
};

// Records sort after the keys that share their partition key.
std::string SortKeyOfRecord(absl::string_view name);
bool IsSortKeyOfRecord(absl::string_view sort_key);
// Both also accept an item that has only its key attributes.
bool IsRecord(const model::Item& item);
Record RecordOf(int database, const model::Item& item);
model::Item KeyOfRecord(const Record& record);
model::Item ItemOfRecord(const Record& record);
// Returns the key after which a scan for Redis keys continues. It skips the rest of a queue.
std::string ScanStartAfter(const std::string& last_evaluated_key);

// Returns a page's record without its data. The id 0 gives the prefix of all names in the space.
Record PageRecord(const PageKey& key);
// Requires the record of a page.
PageSpace SpaceOfPage(const Record& record);
// Returns null if the data is malformed.
PagePtr PageOfRecord(const Record& record);

// Each page space has a record in this queue of its database, whose data is the key that owns it.
inline constexpr const char* kOwnerQueue = "owners";
Record OwnerRecord(const PageSpace& space, std::string key);
PageSpace SpaceOfOwner(const Record& record);

// The following records of a database need cluster version 8.
//
// A space whose pages are written ahead of its key has a staging record instead of an owner. It has
// the owner's name, and its data is the time of its last write.
inline constexpr const char* kStagingQueue = "staging";
Record StagingRecord(const PageSpace& space, int64_t now_ms);
int64_t TimeOfStaging(const Record& record);
// Returns the changes that end the staging permanently and leave its pages to the sweeper.
std::vector<Record> RevokeStaging(const PageSpace& space);

// A garbage record lists pages that their tree has dropped and that still have to be deleted.
inline constexpr const char* kGarbageQueue = "garbage";
// Replaces the deletes of pages among `records` by garbage records, if there are many.
void DeferPageDeletes(std::vector<Record>& records);
std::vector<Record> PagesOfGarbage(const Record& garbage);

// Each gateway with named connections has a record in this queue of kMessageDatabase. It needs
// cluster version 8.
inline constexpr const char* kClientQueue = "clients";

// The other queues of kMessageDatabase. Their names begin with a time in milliseconds.
inline constexpr const char* kExpiryQueue = "expiry";
inline constexpr const char* kUseQueue = "uses";
inline std::string InboxQueue(const std::string& gateway) { return "inbox:" + gateway; }
std::string TimedName(int64_t time_ms);
int64_t TimeOfRecord(const Record& record);

// Returns the record that recalls when a key expires.
Record ExpiryRecord(const Key& key, int64_t expires_ms);
Key KeyOfExpiry(const Record& record);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_ITEMS_RECORDS_H_
