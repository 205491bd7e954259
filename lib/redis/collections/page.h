// The pages of a Tree, and their stored encoding (redis/format.md). The encoding belongs to
// cluster version 7 and may not change. Thread-compatible.
#ifndef RINGLEADER_REDIS_COLLECTIONS_PAGE_H_
#define RINGLEADER_REDIS_COLLECTIONS_PAGE_H_

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/coding.h"

namespace ringleader::redis {

// Says where the pages of one collection are stored. They stay there when its key is renamed.
struct PageSpace {
  int database = 0;
  uint32_t slot = 0;
  uint64_t generation = 0;  // random; 0: the collection has no stored pages

  // NOLINTNEXTLINE(modernize-use-nullptr)
  friend auto operator<=>(const PageSpace&, const PageSpace&) = default;
};

struct PageKey {
  PageSpace space;
  uint64_t id = 0;

  // NOLINTNEXTLINE(modernize-use-nullptr)
  friend auto operator<=>(const PageKey&, const PageKey&) = default;
};

struct Entry {
  std::string key;
  std::string value;
  uint32_t order = 0;  // of insertion into a small hash; pages do not store it

  size_t bytes() const { return key.size() + value.size() + 2; }
};

struct Page;
using PagePtr = std::shared_ptr<const Page>;

// A reference to a subtree.
struct Child {
  // Above all keys of the earlier siblings, and not above any of its own. A first child has none.
  std::string bound;
  uint64_t count = 0;  // of the entries in the subtree
  uint64_t bytes = 0;  // of those entries
  uint64_t id = 0;     // 0: the page has never been stored
  uint64_t stamp = 0;  // that the stored page must have
  // The page, if it differs from the stored one. Copies of a tree share it until one changes it.
  std::shared_ptr<Page> changed;
};

struct Page {
  // Random, and new with every write. Equal stamps therefore mean equal pages.
  uint64_t stamp = 0;
  uint8_t height = 0;  // 0: a leaf, which has entries; other pages have children
  std::vector<Entry> entries;
  std::vector<Child> children;
};

// Requires that no child is changed.
void EncodePage(const Page& page, std::string& bytes);
// Returns the encoding that the page has with another stamp.
std::string EncodePageWithStamp(const Page& page, uint64_t stamp);
// Returns nothing if the bytes are malformed.
std::optional<Page> DecodePage(Decoder& decoder);

// Byte strings that begin with these sort as the numbers do.
void PutBigEndian(uint64_t number, size_t bytes, std::string& to);
uint64_t LoadBigEndian(absl::string_view bytes);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COLLECTIONS_PAGE_H_
