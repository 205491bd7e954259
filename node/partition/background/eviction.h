// Eviction chooses the items that one pass over a table deletes to keep the table's size limit. A
// pass records how many bytes of evictable items were written when. If the partition ends above its
// share of the limit, the next pass deletes the oldest of them. Thread-compatible.
#ifndef RINGLEADER_NODE_PARTITION_BACKGROUND_EVICTION_H_
#define RINGLEADER_NODE_PARTITION_BACKGROUND_EVICTION_H_

#include <cstdint>
#include <map>

namespace ringleader {

class Eviction {
 public:
  // Returns true if an evictable item, last written at log index `index`, is to be deleted.
  bool Evicts(uint64_t index, uint64_t bytes);

  // Returns the plan of the next pass, given the bytes of all items that this one has kept.
  Eviction Next(uint64_t kept_bytes, uint64_t share_bytes) const;
  bool has_work() const { return bytes_left_ > 0; }

 private:
  // The plan: all items before `partial_from_`, and `bytes_left_` of those up to `through_`.
  uint64_t partial_from_ = 0;
  uint64_t through_ = 0;
  uint64_t bytes_left_ = 0;
  // The bytes that were kept, by log index without its lowest `shift_` bits.
  std::map<uint64_t, uint64_t> kept_;
  int shift_ = 0;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_PARTITION_BACKGROUND_EVICTION_H_
