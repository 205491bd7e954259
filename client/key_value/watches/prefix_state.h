// PrefixState holds the keys of a watched prefix. The keys of a read are staged and then committed
// together, so the values are always one state of the bucket. The cost of a commit follows the
// staged keys. Thread-compatible.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_WATCHES_PREFIX_STATE_H_
#define RINGLEADER_CLIENT_KEY_VALUE_WATCHES_PREFIX_STATE_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/key_value/bucket_format.h"
#include "common/env/clock.h"

namespace ringleader::key_value {

class PrefixState {
 public:
  using Entry = StoredValue;

  // Drops the staged keys. The next commit removes each key that has not been staged again.
  void BeginReplacement();
  // Without an entry, the key is deleted.
  void Stage(const std::string& key, const std::optional<Entry>& entry);
  // Applies the staged keys, and drops the expired ones.
  void Commit(const Clock& clock);

  const std::map<std::string, Entry>& entries() const { return entries_; }
  // Returns the keys whose values the last commit has added, changed or removed.
  const std::vector<std::string>& changed() const { return changed_; }
  std::optional<int64_t> next_expiry_ms() const;
  // Returns the size of the committed or of the staged keys and values, whichever is larger.
  uint64_t bytes() const { return std::max(bytes_, staged_bytes_); }
  uint64_t memory() const;

 private:
  // An entry that equals the committed one is not copied, so a replacement needs little memory.
  struct Staged {
    std::optional<Entry> entry;
    bool is_unchanged = false;
    uint64_t bytes = 0;
  };

  void DropStaged();
  void Set(const std::string& key, std::optional<Entry> entry);

  std::map<std::string, Entry> entries_;
  std::set<std::pair<int64_t, std::string>> expiries_;
  uint64_t bytes_ = 0;
  std::vector<std::string> changed_;
  std::map<std::string, Staged> staged_;
  uint64_t staged_bytes_ = 0;
  uint64_t staged_memory_ = 0;
  bool replaces_ = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_WATCHES_PREFIX_STATE_H_
