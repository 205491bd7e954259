#include "ctl/repair/predicate.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "ctl/repair/statement_text.h"
#include "model/partiql/expression_writer.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

using model::AttributeType;
using model::AttributeValue;
using model::Path;
using model::partiql::Term;

constexpr size_t kAttributeTypes = model::TypeIndex(AttributeType::kBinarySet) + 1;

Term IsMissing(const Path& path) {
  return {.operation = "attribute_not_exists", .operands = {{.path = path}}};
}

Term HasType(const Path& path, AttributeType type) {
  const Term name{.value = AttributeValue::String(std::string(model::TypeName(type)))};
  return {.operation = "attribute_type", .operands = {{.path = path}, name}};
}

Term NegationOf(Term term) {
  if (term.operation == "AND") {
    for (Term& operand : term.operands) operand = NegationOf(std::move(operand));
    term.operation = "OR";
  } else if (term.operation == "=") {
    term.operation = "<>";
  } else if (term.operation == "attribute_exists") {
    term.operation = "attribute_not_exists";
  } else if (term.operation == "attribute_not_exists") {
    term.operation = "attribute_exists";
  } else {
    return {.operation = "NOT", .operands = {std::move(term)}};
  }
  return term;
}

Path PrefixOf(Path path, size_t length) {
  path.resize(length);
  return path;
}

AttributeType ParentTypeOf(const model::PathElement& element) {
  return element.is_index ? AttributeType::kList : AttributeType::kMap;
}

// Returns kNull if the operand has no value for an attribute of this type.
AttributeType TypeOfOperand(const Term& operand, AttributeType type) {
  if (operand.operation != "size") return type;
  const bool has_size = type != AttributeType::kNumber && type != AttributeType::kBool &&
                        type != AttributeType::kNull;
  return has_size ? AttributeType::kNumber : AttributeType::kNull;
}

bool IsNullValue(const Term* term) { return term->value == AttributeValue::Null(); }

std::string WithoutCurlyQuotes(absl::string_view name) {
  return absl::StrReplaceAll(name,
                             {{"\u2018", ""}, {"\u2019", ""}, {"\u201c", ""}, {"\u201d", ""}});
}

// A leading underscore stays, because frameworks put their own `_id` beside an `id`.
std::string FoldedName(absl::string_view name) {
  std::string folded = absl::AsciiStrToLower(WithoutCurlyQuotes(name));
  const bool is_private = folded.starts_with('_');
  std::erase_if(folded, [](char c) { return c == '_' || c == '-' || c == ' '; });
  return is_private ? "_" + folded : folded;
}

// Returns the path of an attribute of the item whose names fold to those of `path`.
std::optional<Path> FindFolded(const model::Item& item, Path path) {
  const model::AttributeMap* members = &item;
  for (size_t i = 0; i < path.size(); ++i) {
    std::string& name = path[i].name;
    if (!path[i].is_index && members != nullptr && members->Find(name) == nullptr) {
      const std::string folded = FoldedName(name);
      for (const model::Attribute& member : *members) {
        if (FoldedName(member.name) == folded) name = member.name;
      }
    }
    const AttributeValue* const value = model::Resolve(item, PrefixOf(path, i + 1));
    if (value == nullptr) return std::nullopt;
    members = value->is_map() ? &value->map() : nullptr;
  }
  return path;
}

// It also tries "a.b" as the path a.b, and the reverse.
std::optional<Path> FindSimilarPath(const model::Item& item, const Path& path) {
  if (std::optional<Path> found = FindFolded(item, path)) return found;
  if (std::ranges::any_of(path, &model::PathElement::is_index)) return std::nullopt;
  const std::string joined = absl::StrJoin(
      path, ".", [](std::string* text, const model::PathElement& each) { *text += each.name; });
  if (!absl::StrContains(joined, '.')) return std::nullopt;
  if (std::optional<Path> found = FindFolded(item, {{.name = joined}})) return found;
  Path split;
  for (const absl::string_view name : absl::StrSplit(joined, '.'))
    split.push_back({.name = std::string(name)});
  return FindFolded(item, std::move(split));
}

// Returns a number as text, or a text as a number.
std::optional<AttributeValue> InOtherNotation(const AttributeValue& value) {
  if (value.is_number()) {
    std::string text;
    value.number().AppendText(&text);
    return AttributeValue::String(std::move(text));
  }
  if (!value.is_string()) return std::nullopt;
  const absl::StatusOr<model::Decimal> number = model::Decimal::Parse(value.string());
  return number.ok() ? std::optional(AttributeValue::Number(*number)) : std::nullopt;
}

}  // namespace

Term JunctionOf(const std::string& operation, std::vector<Term> parts) {
  if (parts.size() == 1) return std::move(parts.front());
  Term junction{.operation = operation};
  for (Term& part : parts) {
    if (part.operation == operation) {
      std::ranges::move(part.operands, std::back_inserter(junction.operands));
    } else {
      junction.operands.push_back(std::move(part));
    }
  }
  return junction;
}

absl::StatusOr<Predicate> Predicate::Of(Term test, bool is_negated) {
  if (test.operation == "<>" || test.operation == "attribute_not_exists") {
    test.operation = test.operation == "<>" ? "=" : "attribute_exists";
    is_negated = !is_negated;
  }
  Predicate made(std::move(test), is_negated);
  model::partiql::Expressions expressions;
  ASSIGN_OR_RETURN(const std::string text,
                   model::partiql::ExpressionWriter(expressions).Condition({&made.test_}));
  ASSIGN_OR_RETURN(model::Placeholders placeholders,
                   model::Placeholders::Make(expressions.names, expressions.values));
  made.placeholders_ = std::make_shared<model::Placeholders>(std::move(placeholders));
  ASSIGN_OR_RETURN(
      model::Condition condition,
      model::Condition::Parse(text, model::ExpressionKind::kFilter, made.placeholders_.get()));
  made.condition_ = std::make_shared<const model::Condition>(std::move(condition));
  const std::vector<const Term*> subjects = made.Subjects();
  if (!made.Paths().empty()) {
    const bool may_compare_null =
        subjects.size() > 1 &&
        (!subjects[1]->path.empty() || std::ranges::any_of(subjects, IsNullValue));
    made.may_be_doubtful_ = made.tests_presence()
                                ? is_negated && subjects[0]->path.size() > 1
                                : is_negated || may_compare_null || made.is_wider_in_sql();
    return made;
  }
  // Programs that build statements write `1 = 1`.
  const auto is_number = [](const Term* term) { return term->value && term->value->is_number(); };
  if (made.Judge({}) == Verdict::kFails || std::ranges::all_of(subjects, is_number) ||
      (subjects.size() > 1 && subjects[0]->value == subjects[1]->value && !is_negated &&
       !IsNullValue(subjects[0])))
    return made;
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat(TermText(made.Written()), " names no attribute, and so holds for ",
                                "every item. Write a name in double quotes or without quotes"));
}

// The parser gives a place only to a call of attribute_type, and none to IS.
bool Predicate::is_wider_in_sql() const {
  return !is_negated_ && test_.operation == "attribute_type" && test_.place.empty() &&
         !test_.operands[0].path.empty() &&
         test_.operands[1].value == AttributeValue::String("NULL");
}

std::vector<const Term*> Predicate::Subjects() const {
  std::vector<const Term*> subjects;
  const size_t count = tests_presence() || test_.operation == "attribute_type" ? 1 : 2;
  for (size_t i = 0; i < count; ++i) {
    const Term* subject = &test_.operands[i];
    while (!subject->operands.empty()) subject = &subject->operands.front();
    subjects.push_back(subject);
  }
  return subjects;
}

std::vector<Path> Predicate::Paths() const {
  std::vector<Path> paths;
  for (const Term* subject : Subjects()) {
    if (!subject->path.empty()) paths.push_back(subject->path);
  }
  return paths;
}

bool Predicate::Fits(AttributeType first, AttributeType second) const {
  using enum AttributeType;
  const AttributeType left = TypeOfOperand(test_.operands[0], first);
  const AttributeType right = TypeOfOperand(test_.operands[1], second);
  if (left == kNull || right == kNull) return false;
  if (left == right && (left == kString || left == kBinary)) return true;
  if (test_.operation == "contains") {
    return left == kList || (left == kStringSet && right == kString) ||
           (left == kNumberSet && right == kNumber) || (left == kBinarySet && right == kBinary);
  }
  if (left != right || test_.operation == "begins_with") return false;
  return left == kNumber || test_.operation == "=" || test_.operation == "IN";
}

// The cause of a plain predicate must not be doubtful itself, as IS NULL is without the attribute.
Term Predicate::TypeCause(const Path& path, AttributeType type) const {
  Term cause = HasType(path, type);
  if (!is_negated_ && type == AttributeType::kNull) cause.place = "1:1:1";
  return cause;
}

std::optional<Term> Predicate::FindCause(const model::Item& item) const {
  const std::vector<const Term*> subjects = Subjects();
  std::vector<AttributeType> types;
  for (const Term* subject : subjects) {
    const Path& path = subject->path;
    const AttributeValue* const value =
        subject->value.has_value() ? &*subject->value : model::Resolve(item, path);
    for (size_t length = 1; value == nullptr; ++length) {
      const Path prefix = PrefixOf(path, length);
      const AttributeValue* const parent = model::Resolve(item, prefix);
      if (parent == nullptr)
        return tests_presence() ? std::nullopt : std::optional(IsMissing(prefix));
      if (parent->type() != ParentTypeOf(path[length])) return TypeCause(prefix, parent->type());
    }
    types.push_back(value->type());
  }
  if (types.size() == 1 || Fits(types[0], types[1])) return std::nullopt;
  std::vector<Term> causes;
  for (size_t i = 0; i < types.size(); ++i) {
    if (!subjects[i]->path.empty()) causes.push_back(TypeCause(subjects[i]->path, types[i]));
  }
  return JunctionOf("AND", std::move(causes));
}

Term Predicate::CauseFor(const model::Item& item) const { return FindCause(item).value_or(Term()); }

Verdict Predicate::Judge(const model::Item& item) const {
  const bool holds = condition_->Holds(&item) != is_negated_;
  if (may_be_doubtful_ && (holds || is_wider_in_sql()) && FindCause(item).has_value())
    return Verdict::kDoubtful;
  return holds ? Verdict::kHolds : Verdict::kFails;
}

Term Predicate::Written() const { return is_negated_ ? NegationOf(test_) : test_; }

Term Predicate::FittingTypes() const {
  const std::vector<const Term*> subjects = Subjects();
  std::vector<Term> alternatives;
  for (size_t pair = 0; pair < kAttributeTypes * kAttributeTypes; ++pair) {
    const AttributeType types[] = {static_cast<AttributeType>(pair / kAttributeTypes),
                                   static_cast<AttributeType>(pair % kAttributeTypes)};
    bool fits = Fits(types[0], types[1]);
    std::vector<Term> tests;
    for (size_t i = 0; fits && i < subjects.size(); ++i) {
      const std::optional<AttributeValue>& value = subjects[i]->value;
      fits = !value.has_value() || value->type() == types[i];
      if (!value.has_value()) tests.push_back(HasType(subjects[i]->path, types[i]));
    }
    if (fits) alternatives.push_back(JunctionOf("AND", std::move(tests)));
  }
  if (!alternatives.empty()) return JunctionOf("OR", std::move(alternatives));
  const Term missing = IsMissing(Paths().front());
  return JunctionOf("AND", {missing, NegationOf(missing)});
}

Term Predicate::Certain() const {
  if (!may_be_doubtful_ || is_wider_in_sql()) return Written();
  const Path path = Paths().front();
  std::vector<Term> parts = {Written()};
  if (tests_presence()) {
    for (size_t length = 1; length < path.size(); ++length) {
      const Path prefix = PrefixOf(path, length);
      parts.push_back(
          JunctionOf("OR", {IsMissing(prefix), HasType(prefix, ParentTypeOf(path[length]))}));
    }
  } else {
    parts.push_back(Subjects().size() == 1 ? NegationOf(IsMissing(path)) : FittingTypes());
  }
  return JunctionOf("AND", std::move(parts));
}

Term Predicate::Possible() const {
  return is_wider_in_sql() ? JunctionOf("OR", {test_, IsMissing(Paths().front())}) : Written();
}

Term Predicate::Excluding(const std::vector<Term>& causes) const {
  std::vector<Term> parts = {Written()};
  for (const Term& cause : causes) {
    parts.push_back(tests_presence()
                        ? JunctionOf("OR", {IsMissing(cause.operands[0].path), NegationOf(cause)})
                        : NegationOf(cause));
  }
  return JunctionOf("AND", std::move(parts));
}

std::optional<Term> Predicate::Corrected(const model::Item& item) const {
  const Path& left = test_.operands[0].path;
  const AttributeValue* const found = left.empty() ? nullptr : model::Resolve(item, left);
  if (found == nullptr || Subjects().size() == 1 || !(found->is_string() || found->is_binary()))
    return std::nullopt;
  Term corrected = test_;
  for (Term& operand : absl::MakeSpan(corrected.operands).subspan(1)) {
    std::string text;
    if (operand.path.size() == 1 && model::Resolve(item, operand.path) == nullptr) {
      text = WithoutCurlyQuotes(operand.path[0].name);
    } else if (found->is_binary() && operand.value.has_value() && operand.value->is_string()) {
      text = operand.value->string();
    } else {
      return std::nullopt;
    }
    operand = {.value = found->is_binary() ? AttributeValue::Binary(std::move(text))
                                           : AttributeValue::String(std::move(text))};
  }
  return is_negated_ ? NegationOf(std::move(corrected)) : corrected;
}

std::optional<Predicate> Predicate::Respelled(const model::Item& item) const {
  const Path& path = test_.operands[0].path;
  if (path.empty() || !is_negated_ || !(tests_presence() || test_.operation == "contains") ||
      Judge(item) != Verdict::kHolds)
    return std::nullopt;
  Term test;
  if (tests_presence()) {
    std::optional<Path> similar = FindSimilarPath(item, path);
    if (!similar.has_value()) return std::nullopt;
    test = IsMissing(*similar);
  } else {
    const AttributeValue* const list = model::Resolve(item, path);
    const std::optional<AttributeValue>& value = test_.operands[1].value;
    if (list == nullptr || !list->is_list() || !value.has_value()) return std::nullopt;
    const std::optional<AttributeValue> other = InOtherNotation(*value);
    if (!other.has_value() || std::ranges::count(list->list(), *other) == 0) return std::nullopt;
    test = {.operation = "contains", .operands = {{.path = path}, {.value = other}}};
  }
  absl::StatusOr<Predicate> made = Of(std::move(test), /*is_negated=*/!tests_presence());
  return made.ok() ? std::optional(*std::move(made)) : std::nullopt;
}

bool Predicate::HasSpellingOf(const Predicate& respelled) const {
  if (!respelled.tests_presence()) return TermText(test_) == TermText(respelled.test_);
  return std::ranges::count(Paths(), respelled.Paths().front()) > 0;
}

Term Predicate::EitherWay() const { return JunctionOf("OR", {test_, NegationOf(test_)}); }

}  // namespace ringleader::ctl
