#include "redis/collections/tree.h"

#include <algorithm>
#include <iterator>

#include "common/base/check.h"

namespace ringleader::redis {
namespace {

constexpr size_t kFirstVisitedEntries = 16;
// The sizes of a tree that may have small leaves.
constexpr size_t kSmallLeavesFromBytes = 16 * kLeafBytesMax;
constexpr size_t kSmallLeavesUpToBytes = 2 << 20;
// An entry of a changed leaf, with its part of the unused places.
constexpr size_t kOwnedEntryBytes = sizeof(Entry) * 4 / 3;

template <typename Element>
auto IteratorAt(std::vector<Element>& elements, size_t at) {
  return elements.begin() + static_cast<int64_t>(at);
}

// Appends the elements from `at` on to `to`, and removes them.
template <typename Element>
void MoveTail(std::vector<Element>& from, size_t at, std::vector<Element>& to) {
  at = std::min(at, from.size());
  to.reserve(to.size() + from.size() - at);
  std::move(IteratorAt(from, at), from.end(), std::back_inserter(to));
  from.resize(at);
  from.shrink_to_fit();
}

// A leaf grows by a quarter. If it doubled, unused places would take most of a tree's memory.
void InsertEntry(std::vector<Entry>& entries, size_t at, Entry entry) {
  if (entries.size() == entries.capacity()) entries.reserve(entries.size() * 5 / 4 + 4);
  entries.insert(IteratorAt(entries, at), std::move(entry));
}

void Recount(Child& child) {
  child.count = child.changed->entries.size();
  child.bytes = 0;
  for (const Entry& entry : child.changed->entries) child.bytes += entry.bytes();
  for (const Child& below : child.changed->children) {
    child.count += below.count;
    child.bytes += below.bytes;
  }
}

// Returns the shortest prefix of `upper` that is above `lower`.
std::string BoundBetween(const std::string& lower, const std::string& upper) {
  const auto differing = std::mismatch(lower.begin(), lower.end(), upper.begin(), upper.end());
  return upper.substr(0, static_cast<size_t>(differing.second - upper.begin()) + 1);
}

void SplitIfLarge(std::vector<Child>& siblings, size_t at, size_t leaf_bytes_max) {
  Child& left = siblings[at];
  if (left.changed == nullptr) return;
  Page& page = *left.changed;
  if (page.children.size() <= kChildrenMax &&
      (page.entries.size() < 2 || left.bytes <= leaf_bytes_max)) {
    return;
  }
  CHECK(page.entries.empty() || page.children.empty());
  Child right{.changed = std::make_shared<Page>(Page{.height = page.height})};
  MoveTail(page.entries, page.entries.size() / 2, right.changed->entries);
  MoveTail(page.children, page.children.size() / 2, right.changed->children);
  right.bound = page.height > 0
                    ? std::exchange(right.changed->children.front().bound, "")
                    : BoundBetween(page.entries.back().key, right.changed->entries.front().key);
  Recount(left);
  Recount(right);
  siblings.insert(IteratorAt(siblings, at + 1), std::move(right));
  SplitIfLarge(siblings, at + 1, leaf_bytes_max);
  SplitIfLarge(siblings, at, leaf_bytes_max);
}

Page SealPage(const Page& page, Random& random, PageChanges& changes) {
  Page sealed = page;
  for (Child& child : sealed.children) {
    if (child.changed == nullptr) continue;
    const PagePtr changed = std::exchange(child.changed, nullptr);
    const bool is_leaf = changed->height == 0;  // which needs no copy
    const Page below = is_leaf ? Page() : SealPage(*changed, random, changes);
    child.stamp = random.Next();
    if (child.id == 0) child.id = random.Next() | 1;
    changes.written.emplace_back(child.id,
                                 EncodePageWithStamp(is_leaf ? *changed : below, child.stamp));
  }
  // The order of a small hash is not stored, so a cached page must not have it either.
  for (Entry& entry : sealed.entries) entry.order = 0;
  sealed.stamp = 0;
  return sealed;
}

size_t ChangedBytesBelow(const Child& child) {
  if (child.changed == nullptr) return 0;
  // Covers a page's record in a commit, and its place in its parent.
  constexpr size_t kPageOverheadBytes = 192;
  size_t bytes = kPageOverheadBytes + (child.changed->height == 0 ? child.bytes : 0);
  for (const Child& below : child.changed->children)
    bytes += below.bound.size() + ChangedBytesBelow(below);
  return bytes;
}

// Returns the part of `span` that lies in a child, as ranks within that child.
Span SpanWithin(Span span, size_t first, size_t count) {
  return {std::clamp(span.begin, first, first + count) - first,
          std::clamp(span.end, first, first + count) - first};
}

}  // namespace

Tree::Tree(Page root, const PageSpace& space) : space_(space) {
  root_.changed = std::make_shared<Page>(std::move(root));
  Recount(root_);
  if (height() == 0) Own(root_.count, root_.bytes);
}

size_t Tree::MemoryBytes() const {
  return std::min(owned_bytes_, size() * kOwnedEntryBytes + bytes());
}

void Tree::Own(size_t entries, size_t bytes) {
  owned_bytes_ += entries * kOwnedEntryBytes + bytes;
  Reserve(entries * kOwnedEntryBytes + bytes);
}

// A tree of one page never stops, because a commit encodes it through Range.
bool Tree::Reserve(size_t bytes) const {
  return source_ == nullptr || source_->Reserve(bytes) || height() == 0;
}

size_t Tree::LeafBytesMax() const {
  const bool is_small = prefers_small_leaves_ && space_.generation != 0 &&
                        bytes() >= kSmallLeavesFromBytes && bytes() <= kSmallLeavesUpToBytes;
  return is_small ? kSmallLeafBytesMax : kLeafBytesMax;
}

// Returns the index of the entry or child at the position, and makes a rank relative to that child.
size_t Tree::Descend(const Page& page, Position& position) {
  if (page.height == 0) {
    if (!position.key.has_value()) return std::min(position.rank, page.entries.size());
    const auto found =
        std::lower_bound(page.entries.begin(), page.entries.end(), *position.key,
                         [](const Entry& entry, absl::string_view key) { return entry.key < key; });
    return static_cast<size_t>(found - page.entries.begin());
  }
  if (position.key.has_value()) {
    const auto after = std::upper_bound(
        page.children.begin() + 1, page.children.end(), *position.key,
        [](absl::string_view key, const Child& child) { return key < child.bound; });
    return static_cast<size_t>(after - page.children.begin()) - 1;
  }
  size_t at = 0;
  for (; at + 1 < page.children.size() && position.rank >= page.children[at].count; ++at)
    position.rank -= page.children[at].count;
  return at;
}

const Page* Tree::Read(const Child& child, int height) const {
  if (child.changed != nullptr || child.id == 0 || source_ == nullptr) return child.changed.get();
  if (height > 0) return source_->Find({space_, child.id}, {child.stamp, kLeafBytesMax});
  return source_->Find({space_, child.id}, {child.stamp, child.bytes, child.count});
}

Page* Tree::Edit(Child& child, int height) {
  if (child.changed != nullptr && child.changed.use_count() == 1) return child.changed.get();
  const Page* const page = Read(child, height);
  if (page == nullptr && child.id != 0) return nullptr;
  if (height == 0 && child.changed == nullptr) Own(child.count, child.bytes);
  child.changed = page == nullptr ? std::make_shared<Page>() : std::make_shared<Page>(*page);
  return child.changed.get();
}

std::pair<const Entry*, size_t> Tree::Seek(Position position) const {
  size_t rank = 0;
  for (const Page* page = root_.changed.get(); page != nullptr;) {
    const size_t at = Descend(*page, position);
    if (page->height == 0)
      return {at < page->entries.size() ? &page->entries[at] : nullptr, rank + at};
    for (size_t before = 0; before < at; ++before) rank += page->children[before].count;
    page = Read(page->children[at], page->height - 1);
  }
  return {nullptr, rank};
}

const Entry* Tree::Find(absl::string_view key) const {
  const Entry* const entry = Seek({.key = key}).first;
  return entry != nullptr && entry->key == key ? entry : nullptr;
}

size_t Tree::BytesOfLeaf(absl::string_view key) const {
  Position position{.key = key};
  const Child* child = &root_;
  for (int level = height(); level > 0; --level) {
    const Page* const page = Read(*child, level);
    if (page == nullptr) return kLeafBytesMax;
    child = &page->children[Descend(*page, position)];
  }
  return child->bytes;
}

size_t Tree::RankOf(absl::string_view key) const { return Seek({.key = key}).second; }

Span Tree::SpanOfPrefix(absl::string_view prefix) const {
  std::string above(prefix);
  while (!above.empty() && above.back() == '\xff') above.pop_back();
  if (above.empty()) return {RankOf(prefix), size()};
  above.back() = static_cast<char>(static_cast<uint8_t>(above.back()) + 1);
  return {RankOf(prefix), RankOf(above)};
}

const Entry& Tree::At(size_t rank) const {
  // Its key is long enough for every prefix that a collection takes off.
  static const auto* const kMissing = new Entry{std::string(16, '\0'), ""};
  const Entry* const entry = Seek({.rank = rank}).first;
  return entry == nullptr ? *kMissing : *entry;
}

void Tree::Collect(const Child& child, int level, Span span, Entries& entries) const {
  const Page* const page = span.size() == 0 ? nullptr : Read(child, level);
  if (page == nullptr) return;
  for (size_t at = span.begin; at < std::min(span.end, page->entries.size()); ++at)
    entries.push_back(&page->entries[at]);
  size_t first = 0;
  for (const Child& below : page->children) {
    Collect(below, level - 1, SpanWithin(span, first, below.count), entries);
    first += below.count;
  }
}

Tree::Entries Tree::Range(Span span, size_t bytes_each) const {
  Entries entries;
  const size_t count = SpanWithin(span, 0, size()).size();
  if (height() > 0 && source_ != nullptr && !source_->ReserveScratch(count * bytes_each))
    return entries;
  Collect(root_, height(), span, entries);
  return entries;
}

void Tree::Visit(Span span, bool is_reversed,
                 absl::FunctionRef<bool(const Entry&, size_t)> visit) const {
  span.end = std::min(span.end, size());
  for (size_t count = kFirstVisitedEntries; span.size() > 0; count *= 2) {
    count = std::min(count, span.size());
    const size_t first = is_reversed ? span.end - count : span.begin;
    const Entries entries = Range({first, first + count});
    if (entries.size() != count) return;
    for (size_t step = 0; step < count; ++step) {
      const size_t at = is_reversed ? count - 1 - step : step;
      if (!visit(*entries[at], first + at)) return;
    }
    is_reversed ? span.end -= count : span.begin += count;
  }
}

void Tree::ChangeBelow(Child& child, int level, Position position, LeafChange change) {
  Page* const page = Edit(child, level);
  if (page == nullptr) return;
  CHECK_EQ(int{page->height}, level);
  const size_t at = Descend(*page, position);
  if (level == 0) return change(child, at);
  Child& below = page->children[at];
  child.count -= below.count;
  child.bytes -= below.bytes;
  ChangeBelow(below, level - 1, position, change);
  child.count += below.count;
  child.bytes += below.bytes;
  SplitIfLarge(page->children, at, LeafBytesMax());
}

void Tree::Change(const Position& position, LeafChange change) {
  if (!Reserve(0)) return;
  const size_t old_size = size();
  const size_t old_bytes = bytes();
  ChangeBelow(root_, height(), position, change);
  if (size() > old_size) Own(1, bytes() - old_bytes);
  if (root_.changed->children.size() <= kChildrenMax &&
      (height() > 0 || root_.bytes <= kLeafBytesMax || root_.count < 2)) {
    return;
  }
  Page top{.height = static_cast<uint8_t>(height() + 1)};
  top.children.push_back(std::move(root_));
  SplitIfLarge(top.children, 0, kLeafBytesMax);
  root_ = Child{.changed = std::make_shared<Page>(std::move(top))};
  Recount(root_);
}

bool Tree::Put(Entry entry) {
  const size_t before = size();
  Change({.key = entry.key}, [&entry](Child& leaf, size_t at) {
    std::vector<Entry>& entries = leaf.changed->entries;
    leaf.bytes += entry.bytes();
    if (at < entries.size() && entries[at].key == entry.key) {
      leaf.bytes -= entries[at].bytes();
      entries[at].value = std::move(entry.value);
    } else {
      InsertEntry(entries, at, std::move(entry));
      ++leaf.count;
    }
  });
  return size() != before;
}

void Tree::InsertAt(size_t rank, Entry entry) {
  Change({.rank = rank}, [&entry](Child& leaf, size_t at) {
    leaf.bytes += entry.bytes();
    ++leaf.count;
    InsertEntry(leaf.changed->entries, at, std::move(entry));
  });
}

void Tree::SetValueAt(size_t rank, std::string value) {
  CHECK_LT(rank, size());
  Change({.rank = rank}, [&value](Child& leaf, size_t at) {
    leaf.changed->entries[at].value = std::move(value);
    Recount(leaf);
  });
}

bool Tree::Erase(absl::string_view key) {
  const auto [entry, rank] = Seek({.key = key});
  if (entry == nullptr || entry->key != key) return false;
  EraseRange({rank, rank + 1});
  return true;
}

// A leaf is dropped without being read.
void Tree::Drop(const Child& child, int level) {
  if (child.id != 0) dropped_.push_back(child.id);
  const Page* const page = level == 0 ? nullptr : Read(child, level);
  if (page == nullptr) return;
  for (const Child& below : page->children) Drop(below, level - 1);
}

// Joins a page that is less than a quarter full with a neighbour, if both fit into one.
void Tree::MergeIfSmall(Page& parent, size_t at) {
  std::vector<Child>& siblings = parent.children;
  const int level = parent.height - 1;
  if (siblings.size() < 2 || at >= siblings.size() || siblings[at].changed == nullptr) return;
  if (level == 0 ? siblings[at].bytes > LeafBytesMax() / 4
                 : siblings[at].changed->children.size() > kChildrenMax / 4) {
    return;
  }
  if (at + 1 == siblings.size()) --at;
  Child& left = siblings[at];
  Child& right = siblings[at + 1];
  if (level == 0 && left.bytes + right.bytes > LeafBytesMax()) return;
  const Page* const first = Read(left, level);
  const Page* const second = Read(right, level);
  if (first == nullptr || second == nullptr) return;
  if (first->children.size() + second->children.size() > kChildrenMax) return;
  Page& kept = *Edit(left, level);
  Page& emptied = *Edit(right, level);
  if (level > 0) emptied.children.front().bound = right.bound;
  MoveTail(emptied.entries, 0, kept.entries);
  MoveTail(emptied.children, 0, kept.children);
  Recount(left);
  if (right.id != 0) dropped_.push_back(right.id);
  siblings.erase(IteratorAt(siblings, at + 1));
}

void Tree::EraseBelow(Child& child, int level, Span span) {
  Page* const page = Edit(child, level);
  if (page == nullptr) return;
  if (level == 0)
    page->entries.erase(IteratorAt(page->entries, span.begin), IteratorAt(page->entries, span.end));
  std::vector<size_t> shortened;
  size_t first = 0;
  for (Child& below : std::exchange(page->children, {})) {
    const Span part = SpanWithin(span, first, below.count);
    first += below.count;
    if (part.size() == below.count) {
      Drop(below, level - 1);
      continue;
    }
    if (part.size() > 0) {
      EraseBelow(below, level - 1, part);
      shortened.push_back(page->children.size());
    }
    page->children.push_back(std::move(below));
  }
  for (; !shortened.empty(); shortened.pop_back()) MergeIfSmall(*page, shortened.back());
  Recount(child);
}

void Tree::EraseRange(Span span) {
  span.end = std::min(span.end, size());
  if (span.size() == 0) return;
  EraseBelow(root_, height(), span);
  if (root_.count == 0) root_ = Child();
  while (height() > 0 && root_.changed->children.size() == 1) {
    Child only = root_.changed->children.front();
    if (Edit(only, height() - 1) == nullptr) return;
    if (only.id != 0) dropped_.push_back(only.id);
    root_.changed = std::move(only.changed);
  }
}

size_t Tree::ChangedBytes() const { return ChangedBytesBelow(root_); }

Tree Tree::CopyOf(Span span) const {
  Tree copy;
  copy.source_ = source_;
  const Entries entries = Range(span);
  if (lacks_pages()) return copy;
  for (const Entry* const entry : entries) copy.InsertAt(copy.size(), *entry);
  return copy;
}

Page Tree::Seal(Random& random, PageChanges& changes) const {
  changes.dropped.insert(changes.dropped.end(), dropped_.begin(), dropped_.end());
  return root_.changed == nullptr ? Page() : SealPage(*root_.changed, random, changes);
}

}  // namespace ringleader::redis
