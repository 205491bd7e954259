// Walks over the keys of a database. Everything runs on the store's executor, and errors are those
// of Store.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_SCANS_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_SCANS_H_

#include <functional>
#include <string>
#include <vector>

#include "gateway/calls/call_memory.h"
#include "gateway/redis/storage/store.h"
#include "redis/commands/call.h"

namespace ringleader::redis {

inline constexpr uint32_t kScanPageKeys = 1000;

// Returns the limit for the reply to KEYS, and for a request of DEL or UNLINK. Frameworks clear a
// cache with one of each, so it is above that of other commands.
size_t KeyListBytesMax();

// Handles the keys of one page, and then calls its second argument. An error ends the scan.
using PageVisitor = std::function<void(Store::Page&, Done)>;
void VisitPages(Store& store, int database, uint64_t cursor, PageVisitor visit, Done done);

// KeyList builds the reply to one SCAN or KEYS.
class KeyList {
 public:
  // Returns INVALID_ARGUMENT if the command is malformed.
  static absl::StatusOr<KeyList> Of(const Arguments& arguments, int protocol);

  bool is_keys() const { return is_keys_; }
  const ScanOptions& options() const { return options_; }
  int64_t count() const { return count_; }
  size_t bytes() const { return keys_.size(); }

  bool Matches(const std::string& name, size_t type) const;
  void AddIfMatching(const std::string& name, size_t type);
  // Ends the list. `cursor` is that of the next page of a SCAN.
  std::string TakeReply(uint64_t cursor);

 private:
  bool is_keys_ = false;
  int protocol_ = 2;
  ScanOptions options_;
  std::string keys_;
  int64_t count_ = 0;
};

// One SCAN or KEYS outside a script. Everything that it refers to outlives it.
struct Listing {
  Store& store;
  Executor& executor;
  int database = 0;
  const Arguments& arguments;
  int protocol = 2;
  gateway::CallMemory::Charge& charge;
};
// Calls `done`, possibly at once, with the reply. A large KEYS waits for memory, which stays
// in the charge. INVALID_ARGUMENT: the command is malformed.
void ListKeys(const Listing& listing, Callback<std::string> done);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_SCANS_H_
