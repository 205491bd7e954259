#include "node/storage/tables/retired_ids.h"

#include <algorithm>
#include <iterator>

#include "common/base/coding.h"
#include "model/codec/key_codec.h"

namespace ringleader {
namespace {

constexpr char kRetiredIdsFormat = 1;

}  // namespace

std::string RetiredIds::Key() {
  return static_cast<char>(model::KeySpace::kMeta) + std::string("retired");
}

absl::StatusOr<RetiredIds> RetiredIds::Decode(absl::string_view bytes) {
  Decoder decoder(bytes);
  bool is_valid = decoder.Byte() == kRetiredIdsFormat;
  RetiredIds ids;
  for (uint64_t previous = 0; is_valid && decoder.ok() && decoder.remaining() > 0;) {
    const uint64_t first = previous + decoder.Varint();
    const uint64_t last = first + decoder.Varint();
    is_valid = first > previous && last >= first;
    if (is_valid) ids.Add(first, last);
    previous = last;
  }
  if (!is_valid || !decoder.AtEnd()) return absl::DataLossError("malformed retired ids");
  return ids;
}

std::string RetiredIds::Encode() const {
  std::string bytes(1, kRetiredIdsFormat);
  uint64_t previous = 0;
  for (const auto& [first, last] : ranges_) {
    PutVarint(first - previous, bytes);
    PutVarint(last - first, bytes);
    previous = last;
  }
  return bytes;
}

void RetiredIds::Add(uint64_t first, uint64_t last) {
  auto next = ranges_.upper_bound(first);
  if (next != ranges_.begin() && std::prev(next)->second >= first - 1) --next;
  for (; next != ranges_.end() && next->first - 1 <= last; next = ranges_.erase(next)) {
    first = std::min(first, next->first);
    last = std::max(last, next->second);
  }
  ranges_[first] = last;
}

bool RetiredIds::Contains(uint64_t id) const {
  const auto next = ranges_.upper_bound(id);
  return next != ranges_.begin() && std::prev(next)->second >= id;
}

}  // namespace ringleader
