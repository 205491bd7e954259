// The prefixes of buckets, in terms of storage keys (node/prefixes.md). The **tail** of an item's
// key is the part after its token, and a prefix is the beginning of a tail.
#ifndef RINGLEADER_MODEL_CODEC_KEY_PREFIX_H_
#define RINGLEADER_MODEL_CODEC_KEY_PREFIX_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "model/codec/key_codec.h"

namespace ringleader::model {

enum class BucketKind : uint8_t { kNone, kHashed, kOrdered };
// Returns the kind of bucket that has these keys, whoever has created the table.
BucketKind BucketKindOf(const KeySchema& key);

// Returns whether a storage key is that of an item or an index entry.
inline bool HasTail(absl::string_view key) {
  return key.size() > kKeyPrefixBytes && key.front() == static_cast<char>(KeySpace::kItem);
}

struct KeyPrefix {
  // Returns the keys of a bucket that begin with `text`, or all keys of any other table.
  static KeyPrefix Of(const TableSchema& table, absl::string_view text);

  bool Contains(absl::string_view key) const {
    return HasTail(key) && TableInKey(key) == table &&
           key.substr(kKeyPrefixBytes, head.size()) == head;
  }
  friend auto operator<=>(const KeyPrefix&, const KeyPrefix&) = default;

  TableId table = 0;
  std::string head;
};

// Returns the key under which a partition leases a prefix. `space` is kPrefixLease or
// kPrefixNotice. It has the length of a collection's key, so a cache treats both alike.
std::string LeaseKeyOf(KeySpace space, const KeyPrefix& prefix, uint64_t partition);
// Returns all such keys of a table.
KeyRange LeaseKeysOfTable(KeySpace space, TableId table);
inline bool IsPrefixLeaseKey(absl::string_view key) {
  return key.size() == kKeyPrefixBytes &&
         (key.front() == static_cast<char>(KeySpace::kPrefixLease) ||
          key.front() == static_cast<char>(KeySpace::kPrefixNotice));
}

// PrefixMap has a value for each of some prefixes. It finds those that contain a key with one
// lookup for each length that they have. Thread-compatible.
template <typename Value>
class PrefixMap {
 public:
  bool empty() const { return tables_.empty(); }

  // Returns null if the prefix has no value.
  Value* Find(const KeyPrefix& prefix) {
    const auto table = tables_.find(prefix.table);
    if (table == tables_.end()) return nullptr;
    const auto length = table->second.find(prefix.head.size());
    if (length == table->second.end()) return nullptr;
    const auto found = length->second.find(prefix.head);
    return found == length->second.end() ? nullptr : &found->second;
  }
  Value& operator[](const KeyPrefix& prefix) {
    return tables_[prefix.table][prefix.head.size()][prefix.head];
  }

  // The prefix must have a value.
  void Erase(const KeyPrefix& prefix) {
    Lengths& lengths = tables_.at(prefix.table);
    Heads& heads = lengths.at(prefix.head.size());
    heads.erase(prefix.head);
    if (heads.empty()) lengths.erase(prefix.head.size());
    if (lengths.empty()) tables_.erase(prefix.table);
  }
  template <typename Test>
  void EraseIf(Test test) {
    for (auto& [table, lengths] : tables_) {
      for (auto& [length, heads] : lengths)
        std::erase_if(heads, [&test](const auto& each) { return test(each.second); });
      std::erase_if(lengths, [](const auto& each) { return each.second.empty(); });
    }
    std::erase_if(tables_, [](const auto& each) { return each.second.empty(); });
  }

  // Passes the value of each prefix that contains the key to `visit`, the shortest first.
  template <typename Visit>
  void ForEachContaining(absl::string_view key, Visit visit) {
    const auto table = HasTail(key) ? tables_.find(TableInKey(key)) : tables_.end();
    if (table == tables_.end()) return;
    const std::string_view tail(key.data() + kKeyPrefixBytes, key.size() - kKeyPrefixBytes);
    for (auto& [length, heads] : table->second) {
      if (length > tail.size()) return;
      const auto found = heads.find(tail.substr(0, length));
      if (found != heads.end()) visit(found->second);
    }
  }

 private:
  using Heads = std::map<std::string, Value, std::less<>>;
  using Lengths = std::map<size_t, Heads>;

  std::map<TableId, Lengths> tables_;
};

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_CODEC_KEY_PREFIX_H_
