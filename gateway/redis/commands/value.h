// The values of Redis keys in memory, and their stored encoding (docs/internals/redis.md).
// Thread-compatible.
#ifndef RINGLEADER_GATEWAY_REDIS_COMMANDS_VALUE_H_
#define RINGLEADER_GATEWAY_REDIS_COMMANDS_VALUE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/string_view.h"

namespace ringleader::redis {

inline constexpr size_t kValueBytesMax = 4 << 20;  // of the encoding
inline constexpr size_t kKeyBytesMax = 64 << 10;

using List = std::deque<std::string>;

// Puts natural numbers in numeric order, as Redis does in small sets.
struct ShorterFirst {
  bool operator()(const std::string& a, const std::string& b) const {
    return a.size() != b.size() ? a.size() < b.size() : a < b;
  }
};
using Set = std::set<std::string, ShorterFirst>;

// Hash keeps its fields in the order of their insertion, as Redis does in small hashes.
class Hash {
 public:
  using Field = std::pair<absl::string_view, absl::string_view>;

  const std::string* Find(const std::string& name) const;
  // Returns true if the field is new.
  bool Put(const std::string& name, std::string value);
  bool Erase(const std::string& name) { return fields_.erase(name) > 0; }
  // The result is valid until the next change.
  std::vector<Field> Fields() const;
  size_t size() const { return fields_.size(); }
  bool empty() const { return fields_.empty(); }

 private:
  std::map<std::string, std::pair<uint64_t, std::string>> fields_;  // position and value
  uint64_t next_position_ = 0;
};

class SortedSet {
 public:
  using Entry = std::pair<double, std::string>;
  using Entries = std::vector<const Entry*>;

  std::optional<double> Find(const std::string& member) const;
  void Put(const std::string& member, double score);
  // `member` may belong to one of the set's entries.
  bool Erase(const std::string& member);
  const std::set<Entry>& entries() const { return entries_; }
  // Returns the entries by rank. Each is valid until its member changes.
  Entries Ranked() const;
  size_t size() const { return scores_.size(); }
  bool empty() const { return scores_.empty(); }

 private:
  std::map<std::string, double> scores_;
  std::set<Entry> entries_;
};

struct Value {
  // The index of an alternative is stored as the value's type, so the order may not change.
  using Data = std::variant<std::string, List, Set, SortedSet, Hash>;

  Data data;
  int64_t expires_ms = 0;  // since 1970; 0: never

  // A key whose collection is empty does not exist.
  bool is_empty_collection() const;
};

inline bool IsExpired(int64_t expires_ms, int64_t now_ms) {
  return expires_ms != 0 && expires_ms < now_ms;
}

// Returns the reply of TYPE for an index of Value::Data.
absl::string_view TypeName(size_t type);

std::string EncodeData(const Value::Data& data);
// Returns nothing if the type is unknown or the bytes are malformed.
std::optional<Value::Data> DecodeData(size_t type, std::string bytes);

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_COMMANDS_VALUE_H_
