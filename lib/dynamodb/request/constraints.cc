#include "dynamodb/request/constraints.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"

namespace ringleader::dynamodb {
namespace {

using Kind = Shape::Kind;

constexpr size_t kViolationsMax = 10;
constexpr size_t kQuotedBytesMax = 2048;
constexpr int64_t kTableNameMin = 3;
constexpr int64_t kTableNameMax = 255;
constexpr absl::string_view kNamePattern =
    "Member must satisfy regular expression pattern: [a-zA-Z0-9_.-]+";

// The position of a field in the request. It is turned into text only for a violation.
struct FieldPath {
  const FieldPath* parent = nullptr;
  absl::string_view name;  // of a member, or the key of a map entry
  size_t position = 0;     // of a list element, from 1
  bool is_member = false;
};

std::string Uncapitalized(absl::string_view name) {
  std::string text(name);
  if (!text.empty()) text[0] = absl::ascii_tolower(static_cast<unsigned char>(text[0]));
  return text;
}

// Returns a path such as "keySchema.1.member.keyType".
std::string PathOf(const FieldPath& where, bool is_terse) {
  std::string path = where.parent == nullptr ? "" : PathOf(*where.parent, is_terse) + ".";
  if (where.is_member)
    return path + (is_terse ? std::string(where.name) : Uncapitalized(where.name));
  if (where.position == 0) return absl::StrCat(path, where.name, ".member");
  return absl::StrCat(path, where.position, ".member");
}

// Returns a value as Java prints it.
std::string Printed(const Field& field) {
  if (!field) return "null";
  const Kind kind = field.shape->kind;
  if (kind == Kind::kInteger) return absl::StrCat(field.number);
  if (kind == Kind::kBoolean) return field.flag ? "true" : "false";
  if (kind == Kind::kItem || kind == Kind::kValue) return "{...}";
  if (kind <= Kind::kTable) return field.text.substr(0, kQuotedBytesMax);
  std::string inner;
  for (const Field& child : field.children) {
    if (!inner.empty()) inner += ", ";
    if (kind != Kind::kList) {
      absl::StrAppend(&inner, kind == Kind::kStructure ? Uncapitalized(child.name) : child.name,
                      "=");
    }
    inner += Printed(child);
    if (inner.size() > kQuotedBytesMax) break;
  }
  if (kind == Kind::kStructure) return absl::StrCat(field.shape->name, "(", inner, ")");
  return kind == Kind::kList ? absl::StrCat("[", inner, "]") : absl::StrCat("{", inner, "}");
}

bool MatchesNamePattern(absl::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '.' || c == '-';
  });
}

bool IsTableName(absl::string_view name) {
  const auto length = static_cast<int64_t>(name.size());
  return length >= kTableNameMin && length <= kTableNameMax && MatchesNamePattern(name);
}

std::string MinimumText(absl::string_view measure, int64_t bound) {
  return absl::StrCat("Member must have ", measure, " greater than or equal to ", bound);
}

std::string MaximumText(absl::string_view measure, int64_t bound) {
  return absl::StrCat("Member must have ", measure, " less than or equal to ", bound);
}

// Returns the number that the bounds of a shape apply to. Text is measured in characters.
int64_t MeasureOf(const Field& field) {
  if (field.shape->kind == Kind::kInteger) return field.number;
  if (field.shape->kind > Kind::kTable) return static_cast<int64_t>(field.children.size());
  return std::count_if(field.text.begin(), field.text.end(),
                       [](unsigned char c) { return (c & 0xc0) != 0x80; });
}

bool IsWithinBounds(const Field& field) {
  const int64_t measure = MeasureOf(field);
  return measure >= field.shape->min && measure <= field.shape->max;
}

// Violations collects the violated constraints of one request.
class Violations {
 public:
  void Check(const Shape& shape, const Field& field, const FieldPath& where);
  void CheckMembers(const Field& structure, const FieldPath* where);
  absl::Status ToStatus() const;

 private:
  void CheckTable(const Field& field, const FieldPath& where);
  void CheckEntries(const Field& map, const FieldPath& where);
  void Add(const Field& field, const FieldPath& where, absl::string_view constraint);

  std::vector<std::string> texts_;
};

void Violations::Add(const Field& field, const FieldPath& where, absl::string_view constraint) {
  if (texts_.size() == kViolationsMax) return;
  const bool is_terse = field && field.shape->is_terse;
  const std::string value = is_terse ? ""
                            : field  ? absl::StrCat("'", Printed(field), "' ")
                                     : "null ";
  texts_.push_back(absl::StrCat("Value ", value, "at '", PathOf(where, is_terse),
                                "' failed to satisfy constraint: ", constraint));
}

void Violations::CheckTable(const Field& field, const FieldPath& where) {
  const absl::string_view name = TableOfArn(field.text).value_or(field.text);
  const auto length = static_cast<int64_t>(name.size());
  if (length == 0) return Add(field, where, MinimumText("length", 1));
  if (!MatchesNamePattern(name)) Add(field, where, kNamePattern);
  if (length < kTableNameMin) Add(field, where, MinimumText("length", kTableNameMin));
  if (length > kTableNameMax) Add(field, where, MaximumText("length", kTableNameMax));
}

void Violations::CheckMembers(const Field& structure, const FieldPath* where) {
  for (const Shape& member : structure.shape->members) {
    Check(member, structure[member.name],
          {.parent = where, .name = member.name, .is_member = true});
  }
}

void Violations::CheckEntries(const Field& map, const FieldPath& where) {
  const Shape& element = map.shape->members.front();
  for (const Field& entry : map.children) {
    if (map.shape->kind == Kind::kTableMap && !IsTableName(TableNameOf(entry.name))) {
      return Add(
          map, where,
          absl::StrCat("Map keys must satisfy constraint: [", MaximumText("length", kTableNameMax),
                       ", ", MinimumText("length", kTableNameMin), ", ", kNamePattern, "]"));
    }
    if (element.kind == Kind::kList && !IsWithinBounds(entry)) {
      return Add(
          map, where,
          absl::StrCat("Map value must satisfy constraint: [", MaximumText("length", element.max),
                       ", ", MinimumText("length", element.min), "]"));
    }
    Check(element, entry, {.parent = &where, .name = entry.name});
  }
}

void Violations::Check(const Shape& shape, const Field& field, const FieldPath& where) {
  if (!field) {
    if (shape.is_required || where.position != 0) Add(field, where, "Member must not be null");
    return;
  }
  if (shape.kind == Kind::kTable) return CheckTable(field, where);
  if (shape.kind == Kind::kName && !MatchesNamePattern(field.text)) Add(field, where, kNamePattern);
  if (!shape.choices.empty() &&
      std::find(shape.choices.begin(), shape.choices.end(), field.text) == shape.choices.end()) {
    Add(field, where,
        absl::StrCat("Member must satisfy enum value set: [", absl::StrJoin(shape.choices, ", "),
                     "]"));
  }
  if (!IsWithinBounds(field)) {
    const absl::string_view measure = shape.kind == Kind::kInteger ? "value" : "length";
    Add(field, where,
        MeasureOf(field) < shape.min ? MinimumText(measure, shape.min)
                                     : MaximumText(measure, shape.max));
  }
  if (shape.kind == Kind::kStructure) CheckMembers(field, &where);
  if (shape.kind == Kind::kMap || shape.kind == Kind::kTableMap) CheckEntries(field, where);
  if (shape.kind != Kind::kList) return;
  for (size_t i = 0; i < field.children.size(); ++i) {
    Check(shape.members.front(), field.children[i], {.parent = &where, .position = i + 1});
  }
}

absl::Status Violations::ToStatus() const {
  if (texts_.empty()) return absl::OkStatus();
  return ValidationError(absl::StrCat(texts_.size(), " validation error",
                                      texts_.size() == 1 ? "" : "s",
                                      " detected: ", absl::StrJoin(texts_, "; ")));
}

}  // namespace

absl::Status CheckConstraints(const Field& request) {
  Violations violations;
  if (const Shape* table = request.shape->Find("TableName");
      table != nullptr && table->kind == Kind::kTable) {
    // Operations on tables do not mark the name as required, and have their own text for its
    // absence.
    if (!table->is_required && !request["TableName"]) {
      return ValidationError(
          "The parameter 'TableName' is required but was not present in the request");
    }
    violations.Check(*table, request["TableName"], {.name = table->name, .is_member = true});
    if (absl::Status status = violations.ToStatus(); !status.ok()) return status;
  }
  // UpdateItem also stops at invalid ReturnValues, where PutItem and DeleteItem go on.
  if (request.shape->name == "UpdateItem") {
    const Shape& returned = *request.shape->Find("ReturnValues");
    violations.Check(returned, request[returned.name], {.name = returned.name, .is_member = true});
    if (absl::Status status = violations.ToStatus(); !status.ok()) return status;
  }
  violations.CheckMembers(request, nullptr);
  return violations.ToStatus();
}

}  // namespace ringleader::dynamodb
