// Keyspace is a transaction's private copy of the keys that it has read or written, at one fixed
// time. Commands work on it and know nothing of the cluster. Thread-compatible.
#ifndef RINGLEADER_GATEWAY_REDIS_COMMANDS_KEYSPACE_H_
#define RINGLEADER_GATEWAY_REDIS_COMMANDS_KEYSPACE_H_

#include <algorithm>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "gateway/redis/commands/value.h"

namespace ringleader::redis {

inline constexpr int kDatabases = 16;

struct Key {
  int database = 0;
  std::string name;

  friend auto operator<=>(const Key&, const Key&) = default;  // NOLINT(modernize-use-nullptr)
};

// Identifies the state in which a key was read (data.proto, Unchanged).
struct Version {
  uint64_t item_version = 0;
  uint64_t read_index = 0;
};

struct Slot {
  std::optional<Value> value;
  std::optional<Version> version;  // none: the key was overwritten without being read
  bool is_changed = false;
};

class Keyspace {
 public:
  using Slots = std::map<Key, Slot>;

  explicit Keyspace(int64_t now_ms = 0, int64_t latest_ms = 0)
      : now_ms_(now_ms), latest_ms_(std::max(now_ms, latest_ms)) {}

  // Keys expire by the first time, which is not late. Durations count from the second, which is not
  // early.
  int64_t now_ms() const { return now_ms_; }
  int64_t latest_ms() const { return latest_ms_; }

  // Adds a key that was read from the cluster. An expired key becomes a pending delete, so that no
  // client learns of its absence before it is gone for all.
  void Add(Key key, Slot slot);
  bool Has(const Key& key) const { return slots_.contains(key); }

  // Returns null if the key does not exist. If it has not been added, notes it as missing and
  // returns UNAVAILABLE: the command must return that before it changes anything, and runs again.
  absl::StatusOr<Value*> Find(const Key& key);
  // Returns the slot of a key that Find has accepted.
  Slot& SlotOf(const Key& key) { return slots_.at(key); }
  // Both replace a key without reading it.
  void Put(const Key& key, Value value);
  void Erase(const Key& key);

  // Counts memory that a command has added.
  void Charge(size_t bytes) { charged_bytes_ += bytes; }
  size_t charged_bytes() const { return charged_bytes_; }
  void CountLookup(bool is_hit) { ++(is_hit ? hits_ : misses_); }
  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }

  void NoteMissing(Key key) { missing_.push_back(std::move(key)); }
  bool has_missing() const { return !missing_.empty(); }
  std::vector<Key> TakeMissing() { return std::exchange(missing_, {}); }
  const Slots& slots() const { return slots_; }

 private:
  int64_t now_ms_;
  int64_t latest_ms_;
  Slots slots_;
  std::vector<Key> missing_;
  size_t charged_bytes_ = 0;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_COMMANDS_KEYSPACE_H_
