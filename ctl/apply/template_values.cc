#include "ctl/apply/template_values.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "simdjson.h"

namespace ringleader::ctl {
namespace {

constexpr int kTemplateDepthMax = 64;
constexpr size_t kTemplateWorkMax = 16 << 20;
constexpr size_t kWorkOfNode = 64;

YAML::Node NodeOfJson(simdjson::dom::element json) {
  YAML::Node node;
  if (simdjson::dom::object object; json.get(object) == simdjson::SUCCESS) {
    node = YAML::Node(YAML::NodeType::Map);
    for (const auto member : object)
      node.force_insert(std::string(member.key), NodeOfJson(member.value));
  } else if (simdjson::dom::array list; json.get(list) == simdjson::SUCCESS) {
    node = YAML::Node(YAML::NodeType::Sequence);
    for (const simdjson::dom::element each : list) node.push_back(NodeOfJson(each));
  } else if (json.is_string()) {
    node = std::string(json.get_string().value_unsafe());
  } else if (!json.is_null()) {
    node = simdjson::minify(json);
  }
  return node;
}

YAML::Node ElementOf(const YAML::Node& list, size_t index) {
  return list.IsSequence() && index < list.size() ? list[index] : YAML::Node();
}

YAML::Node Truth(bool value) { return YAML::Node(value ? "true" : "false"); }

}  // namespace

// YAML parsers refuse some JSON, such as escaped surrogate pairs.
absl::StatusOr<YAML::Node> ParseTemplate(const std::string& text) {
  const absl::string_view body = absl::StripPrefix(text, "\xef\xbb\xbf");
  simdjson::dom::parser parser;
  simdjson::dom::element json;
  const simdjson::padded_string padded(body.data(), body.size());
  if (parser.parse(padded).get(json) == simdjson::SUCCESS) return NodeOfJson(json);
  try {
    return YAML::Load(text);
  } catch (const YAML::Exception& error) {
    return absl::InvalidArgumentError(
        absl::StrCat("line ", error.mark.line + 1, " is neither JSON nor YAML: ", error.msg));
  }
}

YAML::Node MemberOf(const YAML::Node& node, const std::string& name) {
  return node.IsMap() && node[name].IsDefined() ? node[name] : YAML::Node();
}

absl::StatusOr<YAML::Node> TemplateValues::Resolve(const YAML::Node& node) {
  work_ += kWorkOfNode;
  if (depth_ >= kTemplateDepthMax || work_ > kTemplateWorkMax)
    return absl::InvalidArgumentError("a value refers to itself, or expands too far");
  ++depth_;
  absl::StatusOr<YAML::Node> resolved = Expand(node);
  --depth_;
  if (resolved.ok() && resolved->IsScalar()) work_ += resolved->Scalar().size();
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
  if (const std::string& tag = node.Tag(); tag.size() > 1 && tag[0] == '!') {
    YAML::Node argument(node.Type());
    if (node.IsScalar()) argument = node.Scalar();
    for (size_t i = 0; node.IsSequence() && i < node.size(); ++i) argument.push_back(node[i]);
    return Call(tag.substr(1), argument);
  }
  if (node.IsMap() && node.size() == 1) {
    const std::string key = node.begin()->first.Scalar();
    if (key == "Ref" || key == "Condition" || absl::StartsWith(key, "Fn::"))
      return Call(std::string(absl::StripPrefix(key, "Fn::")), node.begin()->second);
  }
  if (node.IsScalar()) return YAML::Node(node.Scalar());
  YAML::Node copy(node.Type());
  for (const auto& each : node) {
    ASSIGN_OR_RETURN(const YAML::Node value,
                     Resolve(node.IsMap() ? each.second : YAML::Node(each)));
    if (value.IsNull()) continue;
    if (node.IsMap()) {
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
  if (parameters_.contains(name)) return YAML::Node(parameters_.at(name));
  if (pseudo.contains(name)) return YAML::Node(pseudo.at(name));
  if (name == "AWS::NoValue") return YAML::Node();
  const YAML::Node fallback = MemberOf(MemberOf(MemberOf(root_, "Parameters"), name), "Default");
  if (fallback.IsScalar()) return YAML::Node(fallback.Scalar());
  return absl::InvalidArgumentError(
      absl::StrCat(name, " has no value; give it one as the parameter ", name, "=VALUE"));
}

absl::StatusOr<YAML::Node> TemplateValues::Substitute(const YAML::Node& argument) {
  ASSIGN_OR_RETURN(const std::string text,
                   Text(argument.IsSequence() ? ElementOf(argument, 0) : argument));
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
  if (function == "Ref") return Reference(argument.Scalar());
  if (function == "If" || function == "Condition") {
    ASSIGN_OR_RETURN(const bool holds,
                     Condition((function == "If" ? ElementOf(argument, 0) : argument).Scalar()));
    return function == "If" ? Resolve(ElementOf(argument, holds ? 1 : 2)) : Truth(holds);
  }
  ASSIGN_OR_RETURN(const YAML::Node list, Resolve(argument));
  return Combine(function, list);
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
  if (function == "FindInMap" && texts.size() == 3) {
    const YAML::Node found =
        MemberOf(MemberOf(MemberOf(MemberOf(root_, "Mappings"), texts[0]), texts[1]), texts[2]);
    if (!found.IsNull()) return Resolve(found);
    return absl::InvalidArgumentError("there is no mapping " + absl::StrJoin(texts, "."));
  }
  return absl::InvalidArgumentError(
      absl::StrCat("the function ", function, " is malformed, or needs a deployed stack"));
}

}  // namespace ringleader::ctl
