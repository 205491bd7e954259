// Predicate is one comparison or function of a condition, or its negation. It knows where
// DynamoDB's result differs from that of SQL.
//
// DynamoDB takes a comparison with a missing attribute, a NULL or another type for false, so that
// its negation holds. In SQL, neither holds. Conversely, `a IS NULL` holds in SQL if `a` is
// missing, and does not in DynamoDB. A path into a value that is no document counts as another
// type, even for IS MISSING. In all these cases the predicate is *doubtful*.
//
// Immutable and thread-safe.
#ifndef RINGLEADER_CTL_REPAIR_PREDICATE_H_
#define RINGLEADER_CTL_REPAIR_PREDICATE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "model/expression/condition.h"
#include "model/partiql/statement.h"

namespace ringleader::ctl {

// AND is the least of its operands, and OR the greatest.
enum class Verdict : uint8_t { kFails, kDoubtful, kHolds };

// Returns the AND or the OR of one or more terms.
model::partiql::Term JunctionOf(const std::string& operation,
                                std::vector<model::partiql::Term> parts);

class Predicate {
 public:
  using Term = model::partiql::Term;

  // `test` is no AND, OR or NOT. The operands of an IN or a BETWEEN after the first must be values
  // of one type. It refuses a test of values alone that looks like a misquoted name.
  static absl::StatusOr<Predicate> Of(Term test, bool is_negated);

  bool may_be_doubtful() const { return may_be_doubtful_; }
  // Returns whether it is doubtful for some items on which DynamoDB fails it.
  bool is_wider_in_sql() const;
  bool tests_presence() const { return test_.operation == "attribute_exists"; }
  // Returns the paths that it reads.
  std::vector<model::Path> Paths() const;

  Verdict Judge(const model::Item& item) const;
  // Returns a condition that describes why it is doubtful for the item, such as `a IS MISSING`.
  Term CauseFor(const model::Item& item) const;

  // These return conditions for DynamoDB: the predicate itself, one that is true only if it holds,
  // and one that is also true if it is doubtful.
  Term Written() const;
  Term Certain() const;
  Term Possible() const;
  // Returns it without the items that have one of these causes.
  Term Excluding(const std::vector<Term>& causes) const;
  // Returns what a comparison probably means if the item lacks the name on its right, or has binary
  // in place of its text.
  std::optional<Term> Corrected(const model::Item& item) const;

  // A predicate that is not doubtful can still hold through a misspelling: `Email IS MISSING` for
  // an item with `email`, or `NOT contains(ids, '1')` for a list with the number 1.
  bool tests_absence() const { return is_negated_ && tests_presence(); }
  // Returns the predicate in the item's spelling, if that one fails for the item. The item must be
  // whole if the predicate tests_absence.
  std::optional<Predicate> Respelled(const model::Item& item) const;
  // Returns true if it uses the spelling of a result of Respelled, whose author then knows of both.
  bool HasSpellingOf(const Predicate& respelled) const;
  // Returns a condition that has its spelling, and holds whether it holds or not.
  Term EitherWay() const;

 private:
  Predicate(Term test, bool is_negated) : test_(std::move(test)), is_negated_(is_negated) {}

  std::optional<Term> FindCause(const model::Item& item) const;
  Term TypeCause(const model::Path& path, model::AttributeType type) const;
  // Returns the paths and values that it compares, without size().
  std::vector<const Term*> Subjects() const;
  bool Fits(model::AttributeType first, model::AttributeType second) const;
  Term FittingTypes() const;

  Term test_;  // never <> or attribute_not_exists
  bool is_negated_;
  bool may_be_doubtful_ = false;
  std::shared_ptr<model::Placeholders> placeholders_;  // `condition_` points into them
  std::shared_ptr<const model::Condition> condition_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_PREDICATE_H_
