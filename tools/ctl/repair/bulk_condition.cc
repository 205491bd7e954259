#include "ctl/repair/bulk_condition.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/frame/item_text.h"
#include "ctl/repair/statement_text.h"

namespace ringleader::ctl {
namespace {

using model::partiql::Statement;
using model::partiql::Term;

// Returns an IN or a BETWEEN as its comparisons, if these may differ in their types.
std::optional<Term> AsComparisons(const Term& term) {
  const bool is_in = term.operation == "IN";
  if (!is_in && term.operation != "BETWEEN") return std::nullopt;
  const absl::Span<const Term> others = absl::MakeConstSpan(term.operands).subspan(1);
  const std::optional<AttributeValue>& first = others.front().value;
  if (std::ranges::all_of(others, [&first](const Term& other) {
        return first.has_value() && other.value.has_value() && other.value->type() == first->type();
      }))
    return std::nullopt;
  std::vector<Term> comparisons;
  for (const Term& other : others) {
    const char* const bound = comparisons.empty() ? ">=" : "<=";
    comparisons.push_back(
        {.operation = is_in ? "=" : bound, .operands = {term.operands[0], other}});
  }
  return JunctionOf(is_in ? "OR" : "AND", std::move(comparisons));
}

void ReplacePath(Term& term, const model::Path& old, const model::Path& path) {
  if (term.path == old) term.path = path;
  for (Term& operand : term.operands) ReplacePath(operand, old, path);
}

}  // namespace

absl::StatusOr<BulkCondition> BulkCondition::Of(Statement statement) {
  BulkCondition condition(std::move(statement));
  if (const std::optional<Term>& where = condition.statement_.where; where.has_value()) {
    ASSIGN_OR_RETURN(condition.root_, condition.Add(*where, /*is_negated=*/false));
  }
  condition.doubts_.resize(condition.predicates_.size());
  return condition;
}

absl::StatusOr<BulkCondition::Node> BulkCondition::Add(const Term& term, bool is_negated) {
  if (term.operation == "NOT") return Add(term.operands.front(), !is_negated);
  if (const std::optional<Term> comparisons = AsComparisons(term))
    return Add(*comparisons, is_negated);
  if (term.operation != "AND" && term.operation != "OR") {
    ASSIGN_OR_RETURN(Predicate predicate, Predicate::Of(term, is_negated));
    predicates_.push_back(std::move(predicate));
    return Node{.operation = "", .predicate = predicates_.size() - 1};
  }
  Node junction{(term.operation == "AND") != is_negated ? "AND" : "OR"};
  for (const Term& operand : term.operands) {
    ASSIGN_OR_RETURN(junction.parts.emplace_back(), Add(operand, is_negated));
  }
  return junction;
}

bool BulkCondition::may_be_doubtful() const {
  return std::ranges::any_of(predicates_, &Predicate::may_be_doubtful);
}

std::set<std::string> BulkCondition::Attributes() const {
  std::set<std::string> names;
  for (const Predicate& predicate : predicates_) {
    for (const model::Path& path : predicate.Paths()) names.insert(path.front().name);
  }
  return names;
}

Verdict BulkCondition::Evaluate(const Node& node, absl::FunctionRef<Verdict(size_t)> judge) {
  if (node.operation.empty()) return judge(node.predicate);
  const bool is_and = node.operation == "AND";
  Verdict verdict = is_and ? Verdict::kHolds : Verdict::kFails;
  for (const Node& part : node.parts) {
    const Verdict own = Evaluate(part, judge);
    verdict = is_and ? std::min(verdict, own) : std::max(verdict, own);
  }
  return verdict;
}

Verdict BulkCondition::Judge(const model::Item& item) const {
  return Evaluate(root_, [&](size_t i) { return predicates_[i].Judge(item); });
}

// Such a migration overwrites nothing, and may well copy one spelling to another.
bool BulkCondition::FillsAbsence(const Predicate& predicate) const {
  return predicate.tests_absence() &&
         std::ranges::any_of(statement_.assignments, [&predicate](const auto& assignment) {
           return std::ranges::count(predicate.Paths(), assignment.path) > 0;
         });
}

bool BulkCondition::needs_whole_items() const {
  return std::ranges::any_of(predicates_, [this](const Predicate& predicate) {
    return predicate.tests_absence() && !FillsAbsence(predicate);
  });
}

absl::Status BulkCondition::CheckSpelling(const model::Item& item, const model::Item& key) const {
  std::map<size_t, Predicate> respelled;
  for (size_t i = 0; i < predicates_.size(); ++i) {
    if (FillsAbsence(predicates_[i])) continue;
    const std::optional<Predicate> other = predicates_[i].Respelled(item);
    if (!other.has_value()) continue;
    const auto knows_it = [&other](const Predicate& each) { return each.HasSpellingOf(*other); };
    if (std::ranges::none_of(predicates_, knows_it)) respelled.emplace(i, *other);
  }
  const auto meant = [&](size_t i) -> const Predicate& {
    return respelled.contains(i) ? respelled.at(i) : predicates_[i];
  };
  if (respelled.empty() ||
      Evaluate(root_, [&](size_t i) { return meant(i).Judge(item); }) == Verdict::kHolds)
    return absl::OkStatus();
  const auto as_written = [&](size_t i) {
    const Term written = predicates_[i].Written();
    return respelled.contains(i) ? JunctionOf("AND", {written, meant(i).EitherWay()}) : written;
  };
  const auto as_meant = [&](size_t i) {
    Term term = meant(i).Written();
    for (const auto& [place, other] : respelled)
      ReplacePath(term, predicates_[place].Paths().front(), other.Paths().front());
    return term;
  };
  const size_t first = respelled.begin()->first;
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat(
          "the condition is ambiguous, because ", TermText(predicates_[first].Written()),
          " holds for ", ItemText(key, false), ", but ", TermText(meant(first).Written()),
          " does not.", statement_.kind == Statement::Kind::kSelect ? "" : " Nothing was changed.",
          "\nThis statement has that item's spelling:\n  ", StatementText(Rewritten(as_meant)),
          "\nThis one keeps yours, and includes that item:\n  ",
          StatementText(Rewritten(as_written))));
}

Term BulkCondition::TermOf(const Node& node, absl::FunctionRef<Term(size_t)> write) {
  if (node.operation.empty()) return write(node.predicate);
  std::vector<Term> parts;
  parts.reserve(node.parts.size());
  for (const Node& part : node.parts) parts.push_back(TermOf(part, write));
  return JunctionOf(node.operation, std::move(parts));
}

Statement BulkCondition::Rewritten(absl::FunctionRef<Term(size_t)> write) const {
  Statement rewritten = statement_;
  rewritten.where = TermOf(root_, write);
  return rewritten;
}

Statement BulkCondition::Certain() const {
  if (!may_be_doubtful()) return statement_;
  return Rewritten([this](size_t i) { return predicates_[i].Certain(); });
}

Statement BulkCondition::Possible() const {
  if (std::ranges::none_of(predicates_, &Predicate::is_wider_in_sql)) return statement_;
  return Rewritten([this](size_t i) { return predicates_[i].Possible(); });
}

// It judges the top-level attributes that the statement writes. Any other predicate may hold.
bool BulkCondition::EndsItsMatch() const {
  if (statement_.kind == Statement::Kind::kDelete) return true;
  model::Item after;
  std::map<std::string, bool> is_value_known;
  for (const auto& [path, value] : statement_.assignments) {
    if (path.size() > 1 || value.operation == "set_delete") continue;
    after.Set(path.front().name, value.value.value_or(AttributeValue()));
    is_value_known[path.front().name] = value.value.has_value();
  }
  for (const model::Path& path : statement_.removals) {
    if (path.size() == 1) is_value_known[path.front().name] = true;
  }
  const auto judge = [&](size_t i) {
    const Predicate& predicate = predicates_[i];
    const auto is_known = [&](const model::Path& path) {
      const auto written = is_value_known.find(path.front().name);
      return written != is_value_known.end() &&
             (written->second || (predicate.tests_presence() && path.size() == 1));
    };
    return std::ranges::all_of(predicate.Paths(), is_known) ? predicate.Judge(after)
                                                            : Verdict::kDoubtful;
  };
  return Evaluate(root_, judge) == Verdict::kFails;
}

void BulkCondition::NoteDoubt(const model::Item& item, const model::Item& key) {
  for (size_t i = 0; i < predicates_.size(); ++i) {
    if (predicates_[i].Judge(item) != Verdict::kDoubtful) continue;
    Term cause = predicates_[i].CauseFor(item);
    const std::string text = TermText(cause);
    if (example_.empty()) example_ = absl::StrCat(text, " in ", ItemText(key, false));
    if (doubts_[i].causes.try_emplace(text, std::move(cause)).second && !doubts_[i].corrected)
      doubts_[i].corrected = predicates_[i].Corrected(item);
  }
  ++doubtful_items_;
}

std::vector<Term> BulkCondition::CausesOf(size_t predicate) const {
  std::vector<Term> causes;
  for (const auto& [text, cause] : doubts_[predicate].causes) causes.push_back(cause);
  return causes;
}

absl::Status BulkCondition::CheckNoDoubt(uint64_t matched) const {
  if (doubtful_items_ == 0) return absl::OkStatus();
  const auto excluding = [this](size_t i) { return predicates_[i].Excluding(CausesOf(i)); };
  const auto including = [this](size_t i) {
    std::vector<Term> parts = CausesOf(i);
    parts.insert(parts.begin(), predicates_[i].Written());
    return JunctionOf("OR", std::move(parts));
  };
  const auto corrected = [this](size_t i) {
    return doubts_[i].corrected.value_or(predicates_[i].Written());
  };
  std::string message = absl::StrCat(
      "the condition is ambiguous for ", doubtful_items_,
      " items, because an attribute is missing or has another type. For example, ", example_, ".",
      statement_.kind == Statement::Kind::kSelect ? "" : " Nothing was changed.",
      "\nThis statement leaves those items out, and matches ", matched, ":\n  ",
      StatementText(Rewritten(excluding)), "\nThis one includes them, and matches ",
      matched + doubtful_items_, ":\n  ", StatementText(Rewritten(including)));
  if (std::ranges::any_of(doubts_, [](const Doubts& own) { return own.corrected.has_value(); })) {
    absl::StrAppend(&message,
                    "\nText takes straight single quotes, and a binary value is a parameter. You "
                    "may have meant:\n  ",
                    StatementText(Rewritten(corrected)));
  }
  return MakeError(ErrorKind::kValidation, message);
}

}  // namespace ringleader::ctl
