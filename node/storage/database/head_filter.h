// HeadFilter tells that a write buffer lacks a key, without the cache misses of a search in its
// tree. It is a Bloom filter over the first 16 bytes of the keys, whose bits lie in one word.
//
// Not thread-safe.
#ifndef RINGLEADER_NODE_STORAGE_DATABASE_HEAD_FILTER_H_
#define RINGLEADER_NODE_STORAGE_DATABASE_HEAD_FILTER_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ringleader {

class HeadFilter {
 public:
  explicit HeadFilter(size_t keys) : words_(std::bit_ceil(keys / kKeysPerWord + 1)) {}

  // Returns the number of keys up to which it excludes most others.
  size_t capacity() const { return words_.size() * kKeysPerWord; }

  void Add(uint64_t high, uint64_t low) {
    const uint64_t hash = HashOf(high, low);
    words_[PlaceOf(hash)] |= BitsOf(hash);
  }
  bool MayContain(uint64_t high, uint64_t low) const {
    const uint64_t hash = HashOf(high, low);
    return (words_[PlaceOf(hash)] & BitsOf(hash)) == BitsOf(hash);
  }

 private:
  static constexpr size_t kKeysPerWord = 8;
  static constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;

  static uint64_t HashOf(uint64_t high, uint64_t low) {
    const uint64_t mixed = (high * kOdd + low) * kOdd;
    return (mixed ^ mixed >> 32) * kOdd;
  }
  static uint64_t BitsOf(uint64_t hash) {
    return uint64_t{1} << (hash >> 58) | uint64_t{1} << (hash >> 52 & 63);
  }
  size_t PlaceOf(uint64_t hash) const { return hash >> 24 & (words_.size() - 1); }

  std::vector<uint64_t> words_;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_DATABASE_HEAD_FILTER_H_
