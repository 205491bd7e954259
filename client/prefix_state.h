// PrefixState holds the keys of a watched prefix. The pages of a read are staged and then committed
// together, so the values are always one state of the bucket. The cost of a commit follows the
// staged keys. Thread-compatible.
#ifndef RINGLEADER_CLIENT_PREFIX_STATE_H_
#define RINGLEADER_CLIENT_PREFIX_STATE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/env/clock.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::key_value {

// The memory of an entry beside its key and value.
inline constexpr uint64_t kBesideEntryBytes = 100;

class PrefixState {
 public:
  struct Entry {
    std::string value;
    std::optional<int64_t> expires_ms;
  };

  // Drops the staged pages. With `replaces`, the next ones hold all keys.
  void Restage(bool replaces);
  absl::Status Stage(const data::v1::Page& page, const Clock& clock);
  // Applies the staged pages, and drops the expired keys.
  void Commit(const Clock& clock);

  const std::map<std::string, Entry>& entries() const { return entries_; }
  // Returns the keys whose values the last commit has added, changed or removed.
  const std::vector<std::string>& changed() const { return changed_; }
  std::optional<int64_t> next_expiry_ms() const;
  // Return the size of the keys and values without staged changes, and the memory in use.
  uint64_t bytes() const { return replaces_ ? staged_bytes_ : bytes_; }
  uint64_t memory() const;

 private:
  void Set(const std::string& key, std::optional<Entry> entry);

  std::map<std::string, Entry> entries_;
  std::set<std::pair<int64_t, std::string>> expiries_;
  uint64_t bytes_ = 0;
  std::vector<std::string> changed_;
  std::map<std::string, std::optional<Entry>> staged_;  // no value: the key is deleted
  uint64_t staged_bytes_ = 0;
  bool replaces_ = false;
};

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_PREFIX_STATE_H_
