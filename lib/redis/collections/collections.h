// Lists, sets, hashes and sorted sets, each made of trees. What tree.h says about missing pages,
// copies and pointers holds for all of them. Thread-compatible.
#ifndef RINGLEADER_REDIS_COLLECTIONS_COLLECTIONS_H_
#define RINGLEADER_REDIS_COLLECTIONS_COLLECTIONS_H_

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "redis/collections/tree.h"

namespace ringleader::redis {

// The first tree has one entry for each element.
template <size_t count>
class Collection {
 public:
  absl::Span<Tree> trees() { return absl::MakeSpan(trees_); }
  size_t size() const { return trees_[0].size(); }
  bool empty() const { return size() == 0; }
  Span all() const { return {0, size()}; }

 protected:
  std::array<Tree, count> trees_;
};

class List : public Collection<1> {
 public:
  const std::string& At(size_t index) const { return trees_[0].At(index).value; }
  // The elements are the values of its entries.
  const Tree& elements() const { return trees_[0]; }

  void Insert(size_t index, std::string element) {
    trees_[0].InsertAt(index, {"", std::move(element)});
  }
  void Push(bool is_left, std::string element) { Insert(is_left ? 0 : size(), std::move(element)); }
  void Replace(size_t index, std::string element) {
    trees_[0].SetValueAt(index, std::move(element));
  }
  void Erase(Span span) { trees_[0].EraseRange(span); }
  // Erases everything else, in a time that depends on the smaller part.
  void Keep(Span span);
};

// A name and its value.
using Field = std::pair<absl::string_view, absl::string_view>;

struct ScannedFields {
  std::vector<Field> fields;
  uint64_t cursor = 0;  // 0: the scan is complete
};

// Dictionary orders names by their hash, so that a number can be a cursor which survives changes.
class Dictionary : public Collection<2> {
 public:
  // Only a hash can have a second tree.
  absl::Span<Tree> trees() { return Collection::trees().first(1); }

  const std::string* Find(absl::string_view name) const;
  // Returns true if the name is new.
  bool Put(absl::string_view name, std::string value = "");
  bool Erase(absl::string_view name);
  Field At(size_t rank) const;
  // Returns about `count` fields. A scan returns each name that exists throughout.
  ScannedFields Scan(uint64_t cursor, size_t count) const;
  // Returns whether it has no stored pages. Like Redis, it then keeps a natural order.
  bool is_small() const { return trees_[0].space().generation == 0; }

 private:
  uint32_t insertions_ = 0;
};

// Once a field has an expiry, a second tree maps names to times and orders the names by time. Put
// leaves a field's expiry as it is.
//
// Any number of fields can expire together, so they are first **hidden**, and then erased in steps.
// The functions of this class skip hidden fields. Only `all` and `At` count them.
class Hash : public Dictionary {
 public:
  // These times are known without reading a page. 0 means none.
  struct ExpiryBounds {
    int64_t first_ms = 0;  // the earliest expiry of a field; 1 while any field is hidden
    int64_t last_ms = 0;
    int64_t hidden_before_ms = 0;  // it is stored, so a slower clock shows no hidden field again
  };

  Hash() = default;
  // The caller fills both trees.
  explicit Hash(const ExpiryBounds& bounds) : bounds_(bounds), has_second_tree_(true) {}

  absl::Span<Tree> trees() { return Collection::trees().first(has_second_tree_ ? 2 : 1); }

  // These two count the hidden fields of a stored hash until HideExpired has run.
  size_t size() const { return all().size() - std::min(all().size(), hidden_fields()); }
  bool empty() const { return size() == 0; }

  const std::string* Find(absl::string_view name) const;
  // A small hash has its fields in the order of their insertion.
  std::vector<Field> Fields() const;
  ScannedFields Scan(uint64_t cursor, size_t count) const;
  bool Put(absl::string_view name, std::string value);
  bool Erase(absl::string_view name);

  // Returns 0 if the field has no expiry.
  int64_t ExpiryOf(absl::string_view name) const;
  // Requires that the field exists. The time 0 removes its expiry.
  void SetExpiry(absl::string_view name, int64_t expires_ms);
  size_t expiring_fields() const { return trees_[1].size() / 2; }
  const ExpiryBounds& expiry_bounds() const { return bounds_; }

  // Hides the fields whose expiry is before `now_ms`. Returns false if all were hidden already.
  bool HideExpired(int64_t now_ms);
  bool has_hidden_expired() const { return hidden_fields_.has_value(); }
  size_t hidden_fields() const { return hidden_fields_.value_or(0); }
  bool IsHidden(absl::string_view name) const;
  // Erases hidden fields until it has changed about `bytes_max` of pages, and returns those bytes.
  // A hash without pages loses them all.
  size_t EraseHidden(size_t bytes_max);

 private:
  int64_t StoredExpiryOf(absl::string_view name) const;
  void FindExpiryBounds();

  ExpiryBounds bounds_;
  std::optional<size_t> hidden_fields_;  // none until HideExpired has counted them
  bool has_second_tree_ = false;  // an emptied tree stays, because it lists its dropped pages
};

class Set : public Dictionary {
 public:
  bool contains(absl::string_view member) const { return Find(member) != nullptr; }
  // A small set has natural numbers in numeric order.
  std::vector<absl::string_view> Members() const;
};

// Its first tree maps members to scores as a Dictionary does. Its second is in the order of ranks.
class SortedSet : public Collection<2> {
 public:
  using Entry = std::pair<double, std::string>;
  using Entries = std::vector<Entry>;

  std::optional<double> Find(absl::string_view member) const;
  void Put(absl::string_view member, double score);
  bool Erase(absl::string_view member);
  // Erases ranks, in a time that depends on the smaller of the erased and the remaining part.
  void EraseRange(Span span);

  // Returns the number of entries before this one, which need not exist.
  size_t RankOf(double score, absl::string_view member = "") const;
  // Returns the number of entries whose score is at most `score`.
  size_t RankAbove(double score) const;
  Entry At(size_t rank) const;
  Entries Range(Span span) const;
  // Works as Dictionary::Scan, and sets `cursor` to the next one.
  Entries Scan(uint64_t& cursor, size_t count) const;
  bool is_small() const { return trees_[0].space().generation == 0; }
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COLLECTIONS_COLLECTIONS_H_
