// Tree is a B+ tree whose references count their entries, so it finds an entry by key or by rank in
// logarithmic time. A tree of a list has empty keys and is used only by rank.
//
// Its root is stored in the item of its Redis key, and the other pages are read on demand. If a
// page is missing, the source notes that, and the operation gives an arbitrary but harmless result.
// The caller finishes its command, discards the changes and the reply, and runs it again when the
// pages have arrived. One run thus finds all missing pages of a level. A tree with several pages
// behaves in the same way when its source is full.
//
// A copy takes constant time. Pointers to entries are valid until the next change.
// Thread-compatible.
#ifndef RINGLEADER_REDIS_COLLECTIONS_TREE_H_
#define RINGLEADER_REDIS_COLLECTIONS_TREE_H_

#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/env/random.h"
#include "redis/collections/page_source.h"

namespace ringleader::redis {

inline constexpr size_t kLeafBytesMax = 4096;  // unless the leaf has only one entry
inline constexpr size_t kSmallLeafBytesMax = 1024;
inline constexpr size_t kChildrenMax = 128;

// Positions from `begin` up to `end`, which is excluded.
struct Span {
  size_t begin = 0;
  size_t end = 0;

  size_t size() const { return end > begin ? end - begin : 0; }
};

// What a commit writes besides the roots.
struct PageChanges {
  std::vector<std::pair<uint64_t, std::string>> written;  // encoded, by id
  std::vector<uint64_t> dropped;
};

class Tree {
 public:
  using Entries = std::vector<const Entry*>;

  Tree() = default;
  Tree(Page root, const PageSpace& space);

  // Without a source, every stored page is missing.
  void ReadFrom(PageSource* source) { source_ = source; }
  // Makes further changes split the leaves that they touch at kSmallLeafBytesMax, so that scattered
  // changes rewrite fewer bytes. It has no effect on a tiny tree, which may soon fit into its key's
  // item again, nor on a huge one, whose number of pages the limits of commits depend on.
  void PreferSmallLeaves() { prefers_small_leaves_ = true; }
  const PageSpace& space() const { return space_; }
  size_t size() const { return root_.count; }
  size_t bytes() const { return root_.bytes; }
  // Estimates the bytes that the changed pages take in a commit.
  size_t ChangedBytes() const;
  // Estimates the memory of the root and the changed pages, including their encoding for a commit.
  size_t MemoryBytes() const;
  // Counts memory that the caller takes for these entries. Returns false if it has to stop.
  bool Reserve(size_t bytes) const;
  bool is_one_page() const { return root_.changed == nullptr || root_.changed->height == 0; }

  // Returns whether a page of this or another tree of the same source was missing.
  bool lacks_pages() const { return source_ != nullptr && source_->has_missing(); }

  const Entry* Find(absl::string_view key) const;
  // Returns the bytes of the leaf in which the key belongs, without reading that leaf.
  size_t BytesOfLeaf(absl::string_view key) const;
  // Returns the number of entries with a lower key.
  size_t RankOf(absl::string_view key) const;
  // Returns the ranks of the keys that begin with `prefix`.
  Span SpanOfPrefix(absl::string_view prefix) const;
  const Entry& At(size_t rank) const;
  // `bytes_each` is the memory that the caller takes for each entry: by default, for its pointer
  // and a short reply.
  Entries Range(Span span, size_t bytes_each = 16) const;
  // Calls `visit` with the entries and their ranks until it returns false. It reads ahead only in
  // proportion to what it has visited. `visit` must not change the tree.
  void Visit(Span span, bool is_reversed,
             absl::FunctionRef<bool(const Entry&, size_t)> visit) const;

  // Adds an entry or replaces its value. Returns true if the key is new.
  bool Put(Entry entry);
  bool Erase(absl::string_view key);
  void InsertAt(size_t rank, Entry entry);
  void SetValueAt(size_t rank, std::string value);
  void EraseRange(Span span);

  // Returns a tree with these entries that shares its source with this one, but no stored page.
  Tree CopyOf(Span span) const;
  // Returns the root as it is stored, and adds the other changes to `changes`.
  Page Seal(Random& random, PageChanges& changes) const;

 private:
  // A key, or a rank if there is none.
  struct Position {
    std::optional<absl::string_view> key;
    size_t rank = 0;
  };
  using LeafChange = absl::FunctionRef<void(Child& leaf, size_t at)>;

  static size_t Descend(const Page& page, Position& position);
  // `height` is that of the child's page. Both return null if it is missing.
  const Page* Read(const Child& child, int height) const;
  Page* Edit(Child& child, int height);
  // Counts entries that the tree holds itself, and not through its source.
  void Own(size_t entries, size_t bytes);
  size_t LeafBytesMax() const;
  int height() const { return root_.changed == nullptr ? 0 : root_.changed->height; }

  // Returns the entry at or after the position within its leaf, and that entry's rank.
  std::pair<const Entry*, size_t> Seek(Position position) const;
  void Collect(const Child& child, int level, Span span, Entries& entries) const;
  void Change(const Position& position, LeafChange change);
  void ChangeBelow(Child& child, int level, Position position, LeafChange change);
  void EraseBelow(Child& child, int level, Span span);
  void Drop(const Child& child, int level);
  void MergeIfSmall(Page& parent, size_t at);

  Child root_;
  PageSpace space_;
  PageSource* source_ = nullptr;
  size_t owned_bytes_ = 0;  // erasing does not reduce it
  bool prefers_small_leaves_ = false;
  std::vector<uint64_t> dropped_;  // the ids of stored pages that are no longer used
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COLLECTIONS_TREE_H_
