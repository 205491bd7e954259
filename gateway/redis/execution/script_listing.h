// ScriptListing executes SCAN and KEYS for one run of a script, which sees its own changes. It
// remembers the listed keys, because the script will probably use them next.
//
// Threads: the engine's executor. The owner keeps it alive until its callback has run.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_SCRIPT_LISTING_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_SCRIPT_LISTING_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "gateway/redis/execution/scan_window.h"
#include "gateway/redis/execution/scans.h"
#include "gateway/redis/execution/working_set.h"

namespace ringleader::redis {

class ScriptListing {
 public:
  ScriptListing(Store& store, WorkingSet& keys) : store_(store), keys_(keys) {}

  // Calls `done`, possibly at once, with the reply. INVALID_ARGUMENT: the command is malformed.
  void List(int database, const Arguments& arguments, int protocol, Callback<std::string> done);
  // If the key was listed, makes its read bring further listed keys, and returns true.
  bool ReadAhead(const Key& key);
  // Returns true if one of the command's keys was listed, and was then read as absent.
  bool HasVanishedKey(int database, const Request& request) const;

 private:
  // The command under way.
  struct Walk {
    KeyList list;
    uint64_t cursor = 0;
    int64_t passed = 0;  // existing keys, whether they match or not
  };

  Done Then(void (ScriptListing::*next)());
  void Continue();
  void NoteFetched();
  // Returns nothing if the key does not exist for the script.
  std::optional<size_t> TypeOf(const ItemSummary& summary) const;
  void Finish(absl::StatusOr<std::string> reply);

  Store& store_;
  WorkingSet& keys_;
  std::optional<ScanWindow> window_;
  std::optional<Walk> walk_;
  Callback<std::string> done_;
  std::set<Key> listed_;
  size_t listed_bytes_ = 0;
  std::vector<const Key*> listed_order_;
  size_t expected_ = 0;  // the number of leading keys in that order that were read ahead
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_SCRIPT_LISTING_H_
