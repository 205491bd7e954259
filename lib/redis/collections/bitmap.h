// Bitmap is a long string in chunks of one page each, so that a change of a few bits rewrites one
// page. What tree.h says about missing pages and copies holds here too. Thread-compatible.
//
// A dense bitmap stores all chunks, and finds them by rank. When it grows with gaps, it becomes
// **sparse**: its further chunks have their numbers as keys, and absent bytes are zeros.
#ifndef RINGLEADER_REDIS_COLLECTIONS_BITMAP_H_
#define RINGLEADER_REDIS_COLLECTIONS_BITMAP_H_

#include <optional>
#include <string>

#include "redis/collections/collections.h"

namespace ringleader::redis {

class Bitmap : public Collection<1> {
 public:
  // No chunk is longer. It belongs to the stored format.
  static constexpr size_t kChunkBytes = 4000;
  static_assert(kChunkBytes < kLeafBytesMax);

  // The part of a sparse bitmap's state that is not in its tree.
  struct Sparse {
    uint64_t length = 0;
    uint64_t dense_chunks = 0;  // the leading chunks, which have no keys
  };

  Bitmap() = default;
  // The caller fills the tree, unless the bitmap is all zeros.
  explicit Bitmap(const Sparse& sparse) : sparse_(sparse) {}

  const std::optional<Sparse>& sparse() const { return sparse_; }
  size_t length() const;
  // Returns those of the bytes that exist, or nothing if a page is missing.
  std::optional<std::string> Read(Span bytes) const;
  // Calls `visit` with the offsets and contents of the stored parts of `bytes`, in their order,
  // until it returns false. All other bytes are zeros.
  void Visit(Span bytes, absl::FunctionRef<bool(size_t, absl::string_view)> visit) const;
  // Makes the source note the missing pages of these bytes.
  void RequirePages(Span bytes) const;
  // Replaces bytes. A gap after the end reads as zeros.
  void Write(size_t offset, absl::string_view bytes);
  // Makes it sparse, in constant time.
  void AllowGaps();

 private:
  size_t dense_chunks() const { return sparse_.has_value() ? sparse_->dense_chunks : size(); }
  // Returns the ranks of the stored chunks that may hold a part of `bytes`, which is not empty.
  Span RanksOf(Span bytes) const;
  // Returns the part of a chunk that lies within `bytes`, and its offset.
  static std::pair<size_t, absl::string_view> PartOf(const Entry& chunk, size_t rank, Span bytes);

  std::optional<Sparse> sparse_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COLLECTIONS_BITMAP_H_
