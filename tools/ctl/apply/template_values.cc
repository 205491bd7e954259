#include "ctl/apply/template_values.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"

namespace ringleader::ctl {
namespace {

YAML::Node Truth(bool value) { return YAML::Node(value ? "true" : "false"); }

// CloudFormation reads YAML 1.1, in which an unquoted True or yes is the same as true. The single
// letters are left alone, because N is an attribute type.
std::string ScalarOfTemplate(const YAML::Node& node) {
  bool truth = false;
  const bool is_truth =
      node.Tag() == "?" && node.Scalar().size() > 1 && YAML::convert<bool>::decode(node, truth);
  return is_truth ? Truth(truth).Scalar() : node.Scalar();
}

absl::StatusOr<YAML::Node> SplitIntoList(const std::string& text, const std::string& delimiter,
                                         bool trims) {
  YAML::Node list(YAML::NodeType::Sequence);
  for (const absl::string_view part : absl::StrSplit(text, delimiter)) {
    if (list.size() * kWorkOfNode > kTemplateWorkMax) return TemplateExpandsTooFar();
    list.push_back(std::string(trims ? absl::StripAsciiWhitespace(part) : part));
  }
  return list;
}

absl::StatusOr<YAML::Node> ValueOfParameter(const std::string& name, const YAML::Node& declared,
                                            const std::string& value) {
  if (absl::StrContains(MemberOf(declared, "Type").Scalar(), "List"))
    return SplitIntoList(value, ",", /*trims=*/true);
  std::vector<std::string> allowed;
  for (const auto& each : MemberOf(declared, "AllowedValues")) {
    if (each.Scalar() == value || ScalarOfTemplate(each) == value)
      return YAML::Node(ScalarOfTemplate(each));
    allowed.push_back(each.Scalar().substr(0, kWorkOfNode));
  }
  if (allowed.empty()) return YAML::Node(value);
  return absl::InvalidArgumentError(absl::StrCat("the parameter ", name, " is ", value,
                                                 ", but its AllowedValues are ",
                                                 absl::StrJoin(allowed, ", ")));
}

}  // namespace

bool IsTableResource(const YAML::Node& resource) {
  const std::string type = MemberOf(resource, "Type").Scalar();
  return type == "AWS::DynamoDB::Table" || type == "AWS::DynamoDB::GlobalTable" ||
         type == "AWS::Serverless::SimpleTable";
}

absl::StatusOr<YAML::Node> TemplateValues::Outline(const YAML::Node& node) {
  if (variables_ == nullptr) return node;
  return variables_->Expand(node);
}

std::string TemplateValues::KeyInLoop(const std::string& key) const {
  std::map<std::string, std::string> replacements;
  for (const auto& [name, value] : loop_values_) {
    replacements["${" + name + "}"] = value;
    std::erase_if(replacements["&{" + name + "}"] = value,
                  [](char letter) { return !absl::ascii_isalnum(letter); });
  }
  return absl::StrReplaceAll(key, replacements);
}

absl::StatusOr<YAML::Node> TemplateValues::Resolve(const YAML::Node& node) {
  work_ += kWorkOfNode;
  if (depth_ >= kTemplateDepthMax || work_ > kTemplateWorkMax) return TemplateExpandsTooFar();
  ASSIGN_OR_RETURN(const YAML::Node outline, Outline(node));
  ++depth_;
  absl::StatusOr<YAML::Node> resolved = Expand(outline);
  --depth_;
  if (resolved.ok()) work_ += resolved->Scalar().size() + resolved->size() * kWorkOfNode;
  return resolved;
}

absl::StatusOr<std::string> TemplateValues::Text(const YAML::Node& node) {
  ASSIGN_OR_RETURN(const YAML::Node value, Resolve(node));
  if (value.IsNull()) return "";
  if (value.IsScalar()) return value.Scalar();
  return absl::InvalidArgumentError("a list or a map stands where a text is expected");
}

absl::StatusOr<bool> TemplateValues::Condition(const std::string& name) {
  const YAML::Node condition = MemberOf(MemberOf(root_, "Conditions"), name);
  if (condition.IsNull()) return absl::InvalidArgumentError("there is no condition " + name);
  ASSIGN_OR_RETURN(const std::string value, Text(condition));
  return value == "true";
}

absl::StatusOr<YAML::Node> TemplateValues::Expand(const YAML::Node& node) {
  if (const std::string& tag = node.Tag(); tag.size() > 1 && tag[0] == '!')
    return Call(tag.substr(1), node);
  if (node.IsMap() && node.size() == 1) {
    const std::string key = node.begin()->first.Scalar();
    if (key == "Ref" || key == "Condition" || absl::StartsWith(key, "Fn::")) {
      ASSIGN_OR_RETURN(const YAML::Node argument, Outline(node.begin()->second));
      return Call(std::string(absl::StripPrefix(key, "Fn::")), argument);
    }
  }
  return ResolveMembers(node);
}

absl::StatusOr<YAML::Node> TemplateValues::ResolveMembers(const YAML::Node& node) {
  if (node.IsScalar()) return YAML::Node(ScalarOfTemplate(node));
  YAML::Node copy(node.Type());
  for (const auto& each : node) {
    ASSIGN_OR_RETURN(const YAML::Node value,
                     Resolve(node.IsMap() ? each.second : YAML::Node(each)));
    if (value.IsNull()) continue;
    if (node.IsMap()) {
      work_ += each.first.Scalar().size();
      copy.force_insert(each.first.Scalar(), value);
    } else {
      copy.push_back(value);
    }
  }
  return copy;
}

absl::StatusOr<YAML::Node> TemplateValues::Reference(const std::string& name) {
  const std::map<std::string, std::string> pseudo = {{"AWS::AccountId", "123456789012"},
                                                     {"AWS::Partition", "aws"},
                                                     {"AWS::Region", "us-east-1"},
                                                     {"AWS::StackName", "local"}};
  if (loop_values_.contains(name)) return YAML::Node(loop_values_.at(name));
  work_ += MemberOf(root_, "Parameters").size() + MemberOf(root_, "Resources").size();
  const YAML::Node declared = MemberOf(MemberOf(root_, "Parameters"), name);
  if (parameters_.contains(name)) return ValueOfParameter(name, declared, parameters_.at(name));
  if (variables_ != nullptr && name == "AWS::Region") return Outline(YAML::Node("${aws:region}"));
  if (variables_ != nullptr && name == "AWS::StackName")
    return Outline(YAML::Node("${self:provider.stackName, '${self:service}-${sls:stage}'}"));
  if (pseudo.contains(name)) return YAML::Node(pseudo.at(name));
  if (name == "AWS::NoValue") return YAML::Node();
  // The default of such a parameter is the name under which Parameter Store has the value.
  if (absl::StartsWith(MemberOf(declared, "Type").Scalar(), "AWS::SSM::Parameter::Value"))
    return absl::InvalidArgumentError(absl::StrCat(
        name, " comes from Parameter Store; give its value as the parameter ", name, "=VALUE"));
  if (variables_ != nullptr && !declared.IsNull()) {
    ASSIGN_OR_RETURN(const YAML::Node given, variables_->StackParameter(name));
    if (given.IsScalar()) return ValueOfParameter(name, declared, given.Scalar());
  }
  ASSIGN_OR_RETURN(const YAML::Node fallback, Resolve(MemberOf(declared, "Default")));
  if (fallback.IsScalar()) return ValueOfParameter(name, declared, fallback.Scalar());
  if (const YAML::Node other = MemberOf(MemberOf(root_, "Resources"), name);
      IsTableResource(other)) {
    ASSIGN_OR_RETURN(const YAML::Node properties, Outline(MemberOf(other, "Properties")));
    ASSIGN_OR_RETURN(const std::string table, Text(MemberOf(properties, "TableName")));
    return YAML::Node(table.empty() ? name : table);
  }
  return absl::InvalidArgumentError(
      absl::StrCat(name, " has no value; give it one as the parameter ", name, "=VALUE"));
}

absl::StatusOr<YAML::Node> TemplateValues::Substitute(const YAML::Node& argument) {
  ASSIGN_OR_RETURN(
      const std::string text,
      Text(argument.IsSequence() ? ElementOf(argument, 0) : YAML::Node(argument.Scalar())));
  std::string result;
  size_t done = 0;
  for (size_t open = text.find("${"); open != std::string::npos; open = text.find("${", done)) {
    const size_t close = text.find('}', open);
    if (close == std::string::npos) break;
    const std::string name = text.substr(open + 2, close - open - 2);
    YAML::Node value = MemberOf(ElementOf(argument, 1), name);
    if (absl::StartsWith(name, "!")) {
      value.reset(YAML::Node(absl::StrCat("${", name.substr(1), "}")));
    } else if (value.IsNull()) {
      ASSIGN_OR_RETURN(const YAML::Node referenced, Reference(name));
      value.reset(referenced);
    }
    ASSIGN_OR_RETURN(const std::string piece, Text(value));
    absl::StrAppend(&result, text.substr(done, open - done), piece);
    done = close + 1;
  }
  return YAML::Node(result + text.substr(done));
}

absl::StatusOr<YAML::Node> TemplateValues::Call(const std::string& function,
                                                const YAML::Node& argument) {
  if (function == "Sub") return Substitute(argument);
  if (function == "Ref") {
    if (argument.IsScalar() && (argument.Tag().size() <= 1 || argument.Tag() == "!Ref"))
      return Reference(argument.Scalar());
    ASSIGN_OR_RETURN(const std::string name, Text(argument));
    return Reference(name);
  }
  if (function == "If" || function == "Condition") {
    ASSIGN_OR_RETURN(const bool holds,
                     Condition((function == "If" ? ElementOf(argument, 0) : argument).Scalar()));
    return function == "If" ? Resolve(ElementOf(argument, holds ? 1 : 2)) : Truth(holds);
  }
  ASSIGN_OR_RETURN(const YAML::Node list,
                   argument.Tag() == "!" + function ? ResolveMembers(argument) : Resolve(argument));
  if (function == "ImportValue" && list.IsScalar()) {
    if (parameters_.contains(list.Scalar())) return YAML::Node(parameters_.at(list.Scalar()));
    return absl::InvalidArgumentError(absl::StrCat(
        "ImportValue needs a deployed stack; give the parameter ", list.Scalar(), "=VALUE"));
  }
  return function == "FindInMap" ? FindInMap(list) : Combine(function, list);
}

absl::StatusOr<YAML::Node> TemplateValues::FindInMap(const YAML::Node& list) {
  YAML::Node found = MemberOf(root_, "Mappings");
  std::vector<std::string> path;
  for (size_t i = 0; i < 3; ++i) {
    work_ += found.size();
    found.reset(MemberOf(found, path.emplace_back(ElementOf(list, i).Scalar())));
  }
  if (!found.IsNull()) return Resolve(found);
  if (ElementOf(list, 3).IsMap()) return MemberOf(ElementOf(list, 3), "DefaultValue");
  return absl::InvalidArgumentError("there is no mapping " + absl::StrJoin(path, "."));
}

absl::StatusOr<YAML::Node> TemplateValues::Combine(const std::string& function,
                                                   const YAML::Node& list) {
  const YAML::Node parts = function == "Join" ? ElementOf(list, 1) : list;
  std::vector<std::string> texts;
  for (size_t i = 0; parts.IsSequence() && i < parts.size(); ++i)
    texts.push_back(parts[i].Scalar());
  const auto true_count = static_cast<size_t>(std::ranges::count(texts, "true"));
  if (function == "Join" && parts.IsSequence()) {
    const std::string glue = ElementOf(list, 0).Scalar();
    if (glue.size() * texts.size() > kTemplateWorkMax)
      return absl::InvalidArgumentError("a value expands too far");
    return YAML::Node(absl::StrJoin(texts, glue));
  }
  if (function == "Equals" && texts.size() == 2) return Truth(texts[0] == texts[1]);
  if (function == "And") return Truth(true_count == texts.size());
  if (function == "Or" || function == "Not") return Truth((true_count > 0) == (function == "Or"));
  if (function == "Split" && texts.size() == 2)
    return SplitIntoList(texts[1], texts[0], /*trims=*/false);
  if (function == "Length" && list.IsSequence()) return YAML::Node(list.size());
  if (size_t index = 0;
      function == "Select" && texts.size() == 2 && absl::SimpleAtoi(texts[0], &index)) {
    if (index < ElementOf(list, 1).size()) return ElementOf(ElementOf(list, 1), index);
    return absl::InvalidArgumentError(absl::StrCat("the list of Select has no element ", index));
  }
  const bool needs_stack = function == "GetAtt" || function == "GetAZs" || function == "Transform";
  return absl::InvalidArgumentError(absl::StrCat(
      "the function ", function,
      needs_stack ? " needs a deployed stack" : " is not supported, or has the wrong arguments"));
}

}  // namespace ringleader::ctl
