// WriteOrder keeps the parked writes of each key in the order of their ids. Not thread-safe.
#ifndef RINGLEADER_NODE_PARTITION_QUEUE_WRITE_ORDER_H_
#define RINGLEADER_NODE_PARTITION_QUEUE_WRITE_ORDER_H_

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ringleader {

class WriteOrder {
 public:
  using Keys = std::vector<std::string>;

  bool empty() const { return writes_.empty(); }
  void Add(uint64_t id, const Keys& keys) {
    for (const std::string& key : keys) writes_.emplace(key, id);
  }
  // Returns true if no write with a lower id has one of the keys.
  bool IsFirst(uint64_t id, const Keys& keys) const {
    return std::ranges::all_of(keys, [&](const std::string& key) { return FirstOf(key) >= id; });
  }
  // Returns the writes that are then the first of one of the keys.
  std::set<uint64_t> Remove(uint64_t id, const Keys& keys) {
    std::set<uint64_t> next;
    for (const std::string& key : keys) {
      writes_.erase({key, id});
      if (const uint64_t first = FirstOf(key); first != UINT64_MAX) next.insert(first);
    }
    return next;
  }

 private:
  uint64_t FirstOf(const std::string& key) const {
    const auto first = writes_.lower_bound({key, 0});
    return first != writes_.end() && first->first == key ? first->second : UINT64_MAX;
  }

  std::set<std::pair<std::string, uint64_t>> writes_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_QUEUE_WRITE_ORDER_H_
