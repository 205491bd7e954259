// Keyspace is a transaction's private copy of the keys that it has read or written, at one fixed
// time. Commands work on it and know nothing of the cluster. Thread-compatible.
#ifndef RINGLEADER_REDIS_COMMANDS_KEYSPACE_H_
#define RINGLEADER_REDIS_COMMANDS_KEYSPACE_H_

#include <algorithm>
#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "redis/commands/value.h"

namespace ringleader::redis {

inline constexpr int kDatabases = 16;
// Clients can select neither of these. The first holds the texts of scripts, and the second holds
// subscriptions, messages and settings.
inline constexpr int kScriptDatabase = kDatabases;
inline constexpr int kMessageDatabase = kDatabases + 1;

struct Key {
  int database = 0;
  std::string name;

  friend auto operator<=>(const Key&, const Key&) = default;  // NOLINT(modernize-use-nullptr)
};

// Identifies the state in which a key was read (data.proto, Unchanged).
struct Version {
  uint64_t item_version = 0;
  uint64_t read_index = 0;
  bool is_watched = false;  // an absent key must also have stayed absent in between
};

struct Slot {
  std::optional<Value> value;
  std::optional<Version> version;  // none: the key was overwritten without being read
  bool is_changed = false;
  bool is_written = false;         // a command has changed it, and not only an expiry
  bool is_read = false;            // by a command that only reads, since the last change
  bool was_read = false;           // in the same way, before a change
  uint64_t stored_bytes = 0;       // that the key counted for when it was read
  uint64_t item_version = 0;       // as it was read, also without a `version`; 0: it was absent
  uint64_t stored_generation = 0;  // of the value's pages, as it was read
  uint64_t saved_in = 0;           // the number of the last command that saved the slot
  uint64_t changed_in = 0;         // and of the last that changed it
  uint64_t tree_bytes = 0;         // the memory of its trees, as the keyspace has counted it

  bool wakes_waiters() const {
    return is_changed && (!value.has_value() || !value->trees().empty());
  }
};

// Clients cannot name a channel of the last kind, which carries invalidations to one connection.
enum class ChannelKind : char { kPlain = 'c', kSharded = 's', kPattern = 'p', kRedirect = 'r' };

struct Publication {
  ChannelKind kind = ChannelKind::kPlain;
  std::string channel;
  std::string payload;
  std::optional<Key> subject;  // the key that a notification reveals
};

// What a blocking command waits for. Inside MULTI or a script, its null reply stands.
struct Wait {
  int64_t timeout_ms = 0;  // 0: none
  size_t type = 0;         // an index of Value::Data
  std::vector<Key> keys;
  std::vector<uint64_t> item_versions;  // of the keys
  std::vector<std::string> arguments;   // for the next attempt
  std::optional<std::string> group;     // whose consumers compete for the entries of a stream
};

class Keyspace {
 public:
  using Slots = std::map<Key, Slot>;

  explicit Keyspace(int64_t now_ms = 0, int64_t latest_ms = 0, PageCache* cache = nullptr)
      : now_ms_(now_ms), latest_ms_(std::max(now_ms, latest_ms)), cache_(cache) {}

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
  // The expired fields of a hash are hidden and some are erased, which is a pending change.
  absl::StatusOr<Value*> Find(const Key& key);
  // Returns null unless the value is a string. A bitmap is first joined into one, or gives null if
  // it lacks pages.
  absl::StatusOr<std::string*> StringOf(Value& value);
  // Returns the slot of a key that Find has accepted.
  Slot& SlotOf(const Key& key) { return slots_.at(key); }
  // Must follow every change of a value in place.
  void MarkChanged(const Key& key) { MarkChanged(slots_.find(key)); }
  // Both replace a key without reading it.
  void Put(const Key& key, Value value);
  void Erase(const Key& key);

  // Begins a command. If it lacks keys or pages, UndoCommand restores the collections that it has
  // changed and the keys that it has replaced. A string that it changes in place stays changed.
  // Returns the command's random seed, which is the same when it runs again.
  uint64_t BeginCommand(bool writes, Random& random);
  void UndoCommand();
  // Ends a command that is not undone.
  void EndCommand();
  // Returns the keys that the current command has changed.
  const std::vector<Slots::iterator>& changed_keys() const { return changed_; }

  // The messages to send with the commit.
  std::vector<Publication>& publications() { return publications_; }
  // Set if the current command wants to wait.
  std::optional<Wait>& wait() { return wait_; }
  // The bits of notify-keyspace-events (notifications.h).
  uint32_t& events() { return events_; }

  // The bytes of pages that Find may still change to erase expired fields.
  size_t& erasable_bytes() { return erasable_bytes_; }
  // Returns the hashes with pages in which Find has met expired fields, also in undone commands.
  const std::set<Key>& expired_hashes() const { return expired_hashes_; }
  void ForgetExpiredHashes() { expired_hashes_.clear(); }

  // A sparse bitmap can be far longer than its pages. A command calls this before it works on that
  // many bytes of one, and gets an error once the sum exceeds `expanded_bytes_max`.
  absl::Status Expand(size_t bytes);
  size_t& expanded_bytes_max() { return expanded_bytes_max_; }
  bool has_overexpanded() const { return expanded_bytes_ > expanded_bytes_max_; }

  // Returns by about how many bytes the changes make their databases grow. Shrinking keys count 0.
  size_t GrownBytes() const;
  // Counts memory that a command has added.
  void Charge(size_t bytes) { charged_bytes_ += bytes; }
  size_t charged_bytes() const { return charged_bytes_; }
  size_t cached_page_bytes() const { return pages_ == nullptr ? 0 : pages_->cached_bytes(); }

  // Estimates the memory of all keys and pages. Short elements take many times their charged bytes.
  size_t memory_bytes() const {
    return charged_bytes_ + tree_bytes_ + (pages_ == nullptr ? 0 : pages_->memory_bytes());
  }
  // Makes a command that needs more memory end as if it lacked a page. See PageSource.
  void LimitMemory(size_t bytes_max);
  bool is_full() const { return pages_ != nullptr && pages_->is_full(); }
  // Counts memory that the current command is about to take. It must return an error at once.
  absl::Status Reserve(size_t bytes);
  // Returns an empty collection whose growth counts as memory of the current command.
  template <typename Collection>
  Collection NewCollection() {
    Collection collection;
    for (Tree& tree : collection.trees()) tree.ReadFrom(&pages());
    return collection;
  }
  // Must follow a change of the slot's value outside a command.
  void CountTrees(Slot& slot);

  void CountLookup(bool is_hit) { ++(is_hit ? hits_ : misses_); }
  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }

  void NoteMissing(Key key) { missing_.push_back(std::move(key)); }
  bool has_missing() const {
    return !missing_.empty() || (pages_ != nullptr && pages_->has_missing());
  }
  std::vector<Key> TakeMissing() { return std::exchange(missing_, {}); }
  PageSource& pages();
  const Slots& slots() const { return slots_; }

 private:
  // The state before the current command.
  struct Undo {
    std::vector<std::pair<Slots::iterator, std::optional<Slot>>> slots;  // none: there was no slot
    size_t publications = 0;
    size_t charged_bytes = 0;
    size_t erasable_bytes = 0;
    size_t expanded_bytes = 0;
    uint64_t hits = 0;
    uint64_t misses = 0;
  };

  void MarkChanged(Slots::iterator slot);
  void ResetRoom();
  void ExpireFields(Slots::iterator slot);
  void Replace(const Key& key, std::optional<Value> value);

  int64_t now_ms_;
  int64_t latest_ms_;
  PageCache* cache_;
  std::unique_ptr<PageSource> pages_;  // null until a value needs it
  Slots slots_;
  uint64_t command_ = 1;  // its number
  bool saves_ = false;
  Undo undo_;
  uint64_t seed_ = 0;
  bool is_repeating_ = false;
  std::vector<Slots::iterator> changed_;
  std::vector<Publication> publications_;
  std::optional<Wait> wait_;
  uint32_t events_ = 0;
  size_t erasable_bytes_ = 1 << 20;
  std::set<Key> expired_hashes_;
  size_t expanded_bytes_ = 0;
  size_t expanded_bytes_max_ = 256 << 20;
  std::vector<Key> missing_;
  size_t charged_bytes_ = 0;
  size_t tree_bytes_ = 0;  // of all slots
  size_t memory_bytes_max_ = SIZE_MAX;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_KEYSPACE_H_
