// BulkCondition is the WHERE of a count or a bulk change. It finds the items that would match only
// by accident: those for which the result depends on a doubtful Predicate. DynamoDB's rules and
// SQL's rules for NULL agree on all other items.
//
// It moves every NOT down to the predicates. The condition is then monotonic, so it is doubtful
// exactly if it fails with all doubtful predicates false, and holds with all of them true.
//
// Thread-compatible.
#ifndef RINGLEADER_CTL_REPAIR_BULK_CONDITION_H_
#define RINGLEADER_CTL_REPAIR_BULK_CONDITION_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "ctl/repair/predicate.h"

namespace ringleader::ctl {

class BulkCondition {
 public:
  using Statement = model::partiql::Statement;

  static absl::StatusOr<BulkCondition> Of(Statement statement);

  const Statement& statement() const { return statement_; }
  bool may_be_doubtful() const;
  // Returns the top-level attributes that Judge reads.
  std::set<std::string> Attributes() const;
  Verdict Judge(const model::Item& item) const;

  // Returns true if CheckSpelling needs whole items, and not just those attributes.
  bool needs_whole_items() const;
  // Takes an item that matches. Returns an error with the statement for each spelling, if the item
  // matches only through a misspelling (Predicate::Respelled). `key` names it there.
  absl::Status CheckSpelling(const model::Item& item, const model::Item& key) const;

  // These return the statement with a WHERE that DynamoDB finds true for the items that match, and
  // for those that match or are doubtful.
  Statement Certain() const;
  Statement Possible() const;

  // Returns true if no item matches after the statement has changed it, as after every DELETE.
  // Running such a statement again changes no item twice.
  bool EndsItsMatch() const;

  // Takes a doubtful item. `key` names it in the refusal.
  void NoteDoubt(const model::Item& item, const model::Item& key);
  // Returns an error with the statement for each meaning, if any item was doubtful. `matched` is
  // the number of the others.
  absl::Status CheckNoDoubt(uint64_t matched) const;

 private:
  using Term = model::partiql::Term;

  struct Node {
    std::string operation;  // AND, OR, or empty for a predicate
    std::vector<Node> parts = {};
    size_t predicate = 0;
  };
  struct Doubts {
    std::map<std::string, Term> causes;  // by their text
    std::optional<Term> corrected;
  };

  explicit BulkCondition(Statement statement) : statement_(std::move(statement)) {}

  absl::StatusOr<Node> Add(const Term& term, bool is_negated);
  static Verdict Evaluate(const Node& node, absl::FunctionRef<Verdict(size_t)> judge);
  static Term TermOf(const Node& node, absl::FunctionRef<Term(size_t)> write);
  Statement Rewritten(absl::FunctionRef<Term(size_t)> write) const;
  std::vector<Term> CausesOf(size_t predicate) const;
  bool FillsAbsence(const Predicate& predicate) const;

  Statement statement_;
  Node root_{"AND"};
  std::vector<Predicate> predicates_;
  std::vector<Doubts> doubts_;  // for each predicate
  uint64_t doubtful_items_ = 0;
  std::string example_;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_REPAIR_BULK_CONDITION_H_
