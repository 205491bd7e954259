#include "redis/collections/collections.h"

#include <algorithm>
#include <bit>

#include "common/base/crc32c.h"

namespace ringleader::redis {
namespace {

constexpr size_t kNameHashBytes = 4;
constexpr size_t kScoreBytes = 8;
constexpr uint64_t kSignBit = uint64_t{1} << 63;
// The memory that listing takes for each element: a pointer, a view or a copy, and a short reply.
constexpr size_t kListedMemberBytes = 32;
constexpr size_t kListedPairBytes = 56;

std::string PrefixedKey(uint64_t prefix, size_t prefix_bytes, absl::string_view name) {
  std::string key;
  PutBigEndian(prefix, prefix_bytes, key);
  return key.append(name.data(), name.size());
}

std::string HashedKey(absl::string_view name) {
  return PrefixedKey(crc32c::Value(name), kNameHashBytes, name);
}

// The second tree of a hash has two entries for each expiry. Times begin with a zero byte, so the
// entries that are ordered by time fill its first half.
constexpr size_t kFieldTimeBytes = 8;

std::string KeyByTime(int64_t time_ms, absl::string_view name) {
  return PrefixedKey(static_cast<uint64_t>(time_ms), kFieldTimeBytes, name);
}

std::string KeyByName(absl::string_view name) { return PrefixedKey('n', 1, name); }

int64_t LeadingTime(absl::string_view bytes) {
  return static_cast<int64_t>(LoadBigEndian(bytes.substr(0, kFieldTimeBytes)));
}

Field FieldOf(const Entry& entry) {
  return {absl::string_view(entry.key).substr(kNameHashBytes), entry.value};
}

// A page ends only where the hash changes, so the next hash is never 0.
ScannedFields ScanHashed(const Tree& tree, uint64_t cursor, size_t count) {
  ScannedFields scanned;
  if (cursor > UINT32_MAX) return scanned;
  uint64_t previous = 0;
  const Span rest = {tree.RankOf(PrefixedKey(cursor, kNameHashBytes, "")), tree.size()};
  tree.Visit(rest, /*is_reversed=*/false, [&](const Entry& entry, size_t) {
    const uint64_t hash = LoadBigEndian(absl::string_view(entry.key).substr(0, kNameHashBytes));
    if (scanned.fields.size() >= count && hash != previous) {
      scanned.cursor = hash;
      return false;
    }
    previous = hash;
    scanned.fields.push_back(FieldOf(entry));
    return true;
  });
  return scanned;
}

// Returns a number that sorts as the score does. Both zeros get the same.
uint64_t OrderOfScore(double score) {
  const auto bits = std::bit_cast<uint64_t>(score == 0 ? 0.0 : score);
  return (bits & kSignBit) != 0 ? ~bits : bits | kSignBit;
}

std::string RankedKey(double score, absl::string_view member) {
  return PrefixedKey(OrderOfScore(score), kScoreBytes, member);
}

double LeadingScore(absl::string_view bytes) {
  const uint64_t order = LoadBigEndian(bytes.substr(0, kScoreBytes));
  return std::bit_cast<double>((order & kSignBit) != 0 ? order & ~kSignBit : ~order);
}

SortedSet::Entry RankedEntryOf(const Entry& entry) {
  return {LeadingScore(entry.key), entry.key.substr(kScoreBytes)};
}

}  // namespace

void List::Keep(Span span) {
  if (span.size() < size() / 2) {
    trees_[0] = trees_[0].CopyOf(span);
    return;
  }
  Erase({span.end, size()});
  Erase({0, span.begin});
}

const std::string* Dictionary::Find(absl::string_view name) const {
  const Entry* const entry = trees_[0].Find(HashedKey(name));
  return entry == nullptr ? nullptr : &entry->value;
}

bool Dictionary::Put(absl::string_view name, std::string value) {
  return trees_[0].Put({HashedKey(name), std::move(value), ++insertions_});
}

bool Dictionary::Erase(absl::string_view name) { return trees_[0].Erase(HashedKey(name)); }

Field Dictionary::At(size_t rank) const { return FieldOf(trees_[0].At(rank)); }

ScannedFields Dictionary::Scan(uint64_t cursor, size_t count) const {
  return ScanHashed(trees_[0], cursor, count);
}

std::vector<Field> Hash::Fields() const {
  Tree::Entries entries = trees_[0].Range(all(), kListedPairBytes);
  if (is_small()) {
    std::stable_sort(entries.begin(), entries.end(),
                     [](const Entry* a, const Entry* b) { return a->order < b->order; });
  }
  std::vector<Field> fields;
  fields.reserve(entries.size());
  for (const Entry* const entry : entries) {
    if (!IsHidden(FieldOf(*entry).first)) fields.push_back(FieldOf(*entry));
  }
  return fields;
}

ScannedFields Hash::Scan(uint64_t cursor, size_t count) const {
  ScannedFields scanned = Dictionary::Scan(cursor, count);
  std::erase_if(scanned.fields, [this](const Field& field) { return IsHidden(field.first); });
  return scanned;
}

const std::string* Hash::Find(absl::string_view name) const {
  return IsHidden(name) ? nullptr : Dictionary::Find(name);
}

bool Hash::Put(absl::string_view name, std::string value) {
  if (IsHidden(name)) Erase(name);
  return Dictionary::Put(name, std::move(value));
}

bool Hash::Erase(absl::string_view name) {
  const bool is_hidden = IsHidden(name);
  if (is_hidden && hidden_fields() > 0) hidden_fields_ = hidden_fields() - 1;
  SetExpiry(name, 0);
  return Dictionary::Erase(name) && !is_hidden;
}

int64_t Hash::StoredExpiryOf(absl::string_view name) const {
  const Entry* const entry = has_second_tree_ ? trees_[1].Find(KeyByName(name)) : nullptr;
  return entry == nullptr ? 0 : LeadingTime(entry->value);
}

int64_t Hash::ExpiryOf(absl::string_view name) const {
  const int64_t expires_ms = StoredExpiryOf(name);
  return expires_ms < bounds_.hidden_before_ms ? 0 : expires_ms;
}

bool Hash::IsHidden(absl::string_view name) const {
  if (bounds_.hidden_before_ms == 0) return false;
  const int64_t expires_ms = StoredExpiryOf(name);
  return expires_ms != 0 && expires_ms < bounds_.hidden_before_ms;
}

void Hash::SetExpiry(absl::string_view name, int64_t expires_ms) {
  // A faster clock may have set the bound. The field must not become hidden without being counted.
  if (expires_ms != 0) expires_ms = std::max(expires_ms, bounds_.hidden_before_ms);
  const int64_t old_ms = StoredExpiryOf(name);
  if (old_ms == expires_ms) return;
  has_second_tree_ = true;
  if (old_ms != 0) trees_[1].Erase(KeyByTime(old_ms, name));
  if (expires_ms == 0) {
    trees_[1].Erase(KeyByName(name));
  } else {
    trees_[1].Put({KeyByName(name), KeyByTime(expires_ms, "")});
    trees_[1].Put({KeyByTime(expires_ms, name), ""});
  }
  FindExpiryBounds();
}

bool Hash::HideExpired(int64_t now_ms) {
  const int64_t old_ms = bounds_.hidden_before_ms;
  const size_t hidden_before = old_ms == 0 ? 0 : trees_[1].RankOf(KeyByTime(old_ms, ""));
  bounds_.hidden_before_ms = std::max(old_ms, now_ms);
  hidden_fields_ = trees_[1].RankOf(KeyByTime(bounds_.hidden_before_ms, ""));
  FindExpiryBounds();
  return hidden_fields() > hidden_before;
}

size_t Hash::EraseHidden(size_t bytes_max) {
  if (hidden_fields() == 0) return 0;
  const size_t all_bytes = trees_[0].bytes() + trees_[1].bytes();
  const bool erases_all =
      all_bytes <= bytes_max || (trees_[0].is_one_page() && trees_[1].is_one_page());
  if (!erases_all && bytes_max == 0) return 0;
  std::vector<std::string> names;
  size_t bytes = 0;
  trees_[1].Visit({0, hidden_fields()}, /*is_reversed=*/false, [&](const Entry& entry, size_t) {
    const std::string& name = names.emplace_back(absl::ClippedSubstr(entry.key, kFieldTimeBytes));
    bytes += trees_[0].BytesOfLeaf(HashedKey(name)) + trees_[1].BytesOfLeaf(KeyByName(name));
    return erases_all || bytes < bytes_max;
  });
  trees_[1].EraseRange({0, names.size()});
  for (const std::string& name : names) {
    trees_[1].Erase(KeyByName(name));
    Dictionary::Erase(name);
  }
  hidden_fields_ = hidden_fields() - names.size();
  FindExpiryBounds();
  return std::min(bytes, all_bytes);
}

void Hash::FindExpiryBounds() {
  const int64_t hidden_before_ms = hidden_fields() == 0 ? 0 : bounds_.hidden_before_ms;
  bounds_ = {};
  if (expiring_fields() == 0) return;
  bounds_ = {hidden_before_ms != 0 ? 1 : LeadingTime(trees_[1].At(0).key),
             LeadingTime(trees_[1].At(expiring_fields() - 1).key), hidden_before_ms};
}

std::vector<absl::string_view> Set::Members() const {
  const Tree::Entries entries = trees_[0].Range(all(), kListedMemberBytes);
  std::vector<absl::string_view> members;
  members.reserve(entries.size());
  for (const Entry* const entry : entries) members.push_back(FieldOf(*entry).first);
  if (!is_small()) return members;
  std::sort(members.begin(), members.end(), [](absl::string_view a, absl::string_view b) {
    return a.size() != b.size() ? a.size() < b.size() : a < b;
  });
  return members;
}

std::optional<double> SortedSet::Find(absl::string_view member) const {
  const redis::Entry* const entry = trees_[0].Find(HashedKey(member));
  if (entry == nullptr) return std::nullopt;
  return LeadingScore(entry->value);
}

void SortedSet::Put(absl::string_view member, double score) {
  for (Tree& tree : trees_) tree.PreferSmallLeaves();
  if (const std::optional<double> old = Find(member)) trees_[1].Erase(RankedKey(*old, member));
  trees_[0].Put({HashedKey(member), RankedKey(score, "")});
  trees_[1].Put({RankedKey(score, member), ""});
}

bool SortedSet::Erase(absl::string_view member) {
  for (Tree& tree : trees_) tree.PreferSmallLeaves();
  const std::optional<double> score = Find(member);
  if (!score.has_value()) return false;
  trees_[1].Erase(RankedKey(*score, member));
  return trees_[0].Erase(HashedKey(member));
}

void SortedSet::EraseRange(Span span) {
  for (Tree& tree : trees_) tree.PreferSmallLeaves();
  if (span.size() <= size() / 2) {
    for (const Entry& entry : Range(span)) trees_[0].Erase(HashedKey(entry.second));
    return trees_[1].EraseRange(span);
  }
  SortedSet kept;
  kept.trees_ = {trees_[0].CopyOf({}), trees_[1].CopyOf({})};  // they keep the source
  for (const Span part : {Span{0, span.begin}, Span{span.end, size()}}) {
    for (const auto& [score, member] : Range(part)) kept.Put(member, score);
  }
  *this = std::move(kept);
}

size_t SortedSet::RankOf(double score, absl::string_view member) const {
  return trees_[1].RankOf(RankedKey(score, member));
}

size_t SortedSet::RankAbove(double score) const {
  return trees_[1].RankOf(PrefixedKey(OrderOfScore(score) + 1, kScoreBytes, ""));
}

SortedSet::Entry SortedSet::At(size_t rank) const { return RankedEntryOf(trees_[1].At(rank)); }

SortedSet::Entries SortedSet::Range(Span span) const {
  const Tree::Entries ranked = trees_[1].Range(span, kListedPairBytes);
  Entries entries;
  entries.reserve(ranked.size());
  for (const redis::Entry* const entry : ranked) entries.push_back(RankedEntryOf(*entry));
  return entries;
}

SortedSet::Entries SortedSet::Scan(uint64_t& cursor, size_t count) const {
  const ScannedFields scanned = ScanHashed(trees_[0], cursor, count);
  cursor = scanned.cursor;
  Entries entries;
  for (const auto& [member, score] : scanned.fields)
    entries.emplace_back(LeadingScore(score), std::string(member));
  return entries;
}

}  // namespace ringleader::redis
