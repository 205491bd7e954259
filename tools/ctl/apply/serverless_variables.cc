#include "ctl/apply/serverless_variables.h"

#include <cstdlib>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "ctl/apply/dotenv.h"

namespace ringleader::ctl {
namespace {

// Returns the position of the first `wanted` outside of quotes and brackets, or the text's size.
size_t FindUnnested(absl::string_view text, char wanted) {
  int depth = 0;
  char quote = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    const char letter = text[i];
    if (quote != 0) {
      if (letter == quote) quote = 0;
    } else if (letter == wanted && depth == 0) {
      return i;
    } else if (letter == '"' || letter == '\'') {
      quote = letter;
    } else {
      depth += (letter == '{' || letter == '(') - (letter == '}' || letter == ')');
    }
  }
  return text.size();
}

// ${AWS::Region} and ${Stage} belong to CloudFormation's Sub.
bool IsServerlessVariable(absl::string_view inside) {
  const size_t end = inside.find_first_of(":(");
  return end != absl::string_view::npos && inside[0] != '!' && inside.substr(end, 2) != "::";
}

std::string WithoutQuotes(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  const bool is_quoted =
      text.size() > 1 && absl::StrContains("'\"", text[0]) && text.back() == text[0];
  return std::string(is_quoted ? text.substr(1, text.size() - 2) : text);
}

}  // namespace

absl::StatusOr<YAML::Node> ServerlessVariables::Expand(const YAML::Node& node) {
  if (!node.IsScalar() || !absl::StrContains(node.Scalar(), "${")) return node;
  work_ += kWorkOfNode + node.Scalar().size();
  if (depth_ >= kTemplateDepthMax || work_ > kTemplateWorkMax) return TemplateExpandsTooFar();
  ++depth_;
  absl::StatusOr<YAML::Node> expanded = ExpandText(node.Scalar());
  --depth_;
  if (!expanded.ok() || node.Tag().size() <= 1 || !expanded->IsScalar()) return expanded;
  YAML::Node call(expanded->Scalar());
  call.SetTag(node.Tag());
  return call;
}

// A variable without a value stays, because it is an error only if a table needs it.
absl::StatusOr<YAML::Node> ServerlessVariables::Merge(const YAML::Node& earlier,
                                                      const YAML::Node& later, int depth) {
  if (earlier.IsNull()) return later;
  const YAML::Node base = Expand(earlier).value_or(earlier);
  const YAML::Node over = Expand(later).value_or(later);
  work_ += kWorkOfNode * (1 + base.size() + over.size()) + base.size() * over.size();
  if (depth >= kTemplateDepthMax || work_ > kTemplateWorkMax) return TemplateExpandsTooFar();
  const bool is_call = base.Tag().size() > 1 || over.Tag().size() > 1;
  if (is_call || base.Type() != over.Type() || !(over.IsMap() || over.IsSequence())) return later;
  YAML::Node merged(over.Type());
  if (over.IsSequence()) {
    for (size_t i = 0; i < over.size(); ++i) {
      ASSIGN_OR_RETURN(const YAML::Node element, Merge(ElementOf(base, i), over[i], depth + 1));
      merged.push_back(element);
    }
    for (size_t i = over.size(); i < base.size(); ++i) merged.push_back(base[i]);
    return merged;
  }
  for (const auto& each : base) {
    if (!over[each.first.Scalar()].IsDefined())
      merged.force_insert(each.first.Scalar(), each.second);
  }
  for (const auto& each : over) {
    const std::string& key = each.first.Scalar();
    ASSIGN_OR_RETURN(const YAML::Node member, Merge(MemberOf(base, key), each.second, depth + 1));
    merged.force_insert(key, member);
  }
  return merged;
}

absl::StatusOr<YAML::Node> ServerlessVariables::StackParameter(const std::string& name) {
  ASSIGN_OR_RETURN(const YAML::Node list, Descend(root_, "provider.stackParameters"));
  for (size_t i = 0; i < list.size(); ++i) {
    ASSIGN_OR_RETURN(const YAML::Node key, Descend(list, absl::StrCat(i, ".ParameterKey")));
    if (key.Scalar() == name) return Descend(list, absl::StrCat(i, ".ParameterValue"));
  }
  return YAML::Node();
}

absl::StatusOr<YAML::Node> ServerlessVariables::ExpandText(const std::string& text) {
  std::string result;
  size_t done = 0;
  for (size_t open = text.find("${"); open != std::string::npos; open = text.find("${", done)) {
    const absl::string_view rest = absl::string_view(text).substr(open + 2);
    const absl::string_view inside = rest.substr(0, FindUnnested(rest, '}'));
    if (inside.size() == rest.size())
      return absl::InvalidArgumentError("a variable lacks its closing brace: " +
                                        text.substr(open, 100));
    result += text.substr(done, open - done);
    done = open + inside.size() + 3;
    if (!IsServerlessVariable(inside)) {
      absl::StrAppend(&result, "${", inside, "}");
      continue;
    }
    ASSIGN_OR_RETURN(const YAML::Node value, FirstWithValue(inside));
    if (open == 0 && done == text.size()) return value;
    if (!value.IsScalar() || value.Tag().size() > 1)
      return absl::InvalidArgumentError(
          absl::StrCat("${", inside, "} is part of a text, but its value is not text"));
    if ((work_ += value.Scalar().size()) > kTemplateWorkMax) return TemplateExpandsTooFar();
    result += value.Scalar();
  }
  return YAML::Node(result + text.substr(done));
}

absl::StatusOr<YAML::Node> ServerlessVariables::FirstWithValue(absl::string_view alternatives) {
  for (;;) {
    const size_t end = FindUnnested(alternatives, ',');
    absl::StatusOr<YAML::Node> value =
        Alternative(std::string(absl::StripAsciiWhitespace(alternatives.substr(0, end))));
    if (!absl::IsNotFound(value.status()) || end == alternatives.size()) return value;
    alternatives.remove_prefix(end + 1);
  }
}

absl::StatusOr<YAML::Node> ServerlessVariables::Alternative(const std::string& text) {
  if ((work_ += kWorkOfNode) > kTemplateWorkMax) return TemplateExpandsTooFar();
  if (text == "null") return YAML::Node();
  const std::string unquoted = WithoutQuotes(text);
  ASSIGN_OR_RETURN(const YAML::Node inner, Expand(YAML::Node(unquoted)));
  if (unquoted != text || absl::StartsWith(text, "${") || !IsServerlessVariable(text)) return inner;
  const std::string& variable = inner.Scalar();
  if (parameters_.contains(variable)) return YAML::Node(parameters_.at(variable));
  ASSIGN_OR_RETURN(const YAML::Node value, Source(variable));
  if (!value.IsNull()) return value;
  return absl::NotFoundError(absl::StrCat("${", variable,
                                          "} has no value; give it one as the parameter ",
                                          absl::StripPrefix(variable, "opt:"), "=VALUE"));
}

absl::StatusOr<YAML::Node> ServerlessVariables::Source(absl::string_view variable) {
  absl::string_view source = variable.substr(0, FindUnnested(variable, ':'));
  const std::string address = WithoutQuotes(absl::ClippedSubstr(variable, source.size() + 1));
  if (source == "self") return Own(address);
  if (source == "env") return Environment(address);
  if ((source == "opt" || source == "param") && parameters_.contains(address))
    return YAML::Node(parameters_.at(address));
  if (source == "opt") return YAML::Node();
  if (source == "param") return StageParameter(address);
  if (variable == "sls:stage") return FirstWithValue("opt:stage, self:provider.stage");
  if (variable == "aws:region") return FirstWithValue("opt:region, self:provider.region");
  if (variable == "aws:accountId") return YAML::Node("123456789012");
  if (absl::ConsumePrefix(&source, "file(")) {
    ASSIGN_OR_RETURN(const YAML::Node file, File(WithoutQuotes(absl::StripSuffix(source, ")"))));
    return Descend(file, address);
  }
  if (bool truth = false; absl::ConsumePrefix(&source, "strToBool(") &&
                          absl::SimpleAtob(WithoutQuotes(absl::StripSuffix(source, ")")), &truth))
    return YAML::Node(truth);
  warn_(absl::StrCat("${", variable, "} is not looked up, because it needs AWS or a plugin"));
  return YAML::Node();
}

absl::StatusOr<YAML::Node> ServerlessVariables::Own(absl::string_view path) {
  if (path == "service" || path == "service.name")
    return Descend(root_, MemberOf(root_, "service").IsMap() ? "service.name" : "service");
  ASSIGN_OR_RETURN(const YAML::Node value, Descend(root_, path));
  if (value.IsNull() && path == "provider.stage") return FirstWithValue("opt:stage, 'dev'");
  if (value.IsNull() && path == "provider.region") return FirstWithValue("opt:region, 'us-east-1'");
  return value;
}

absl::StatusOr<YAML::Node> ServerlessVariables::StageParameter(const std::string& name) {
  ASSIGN_OR_RETURN(const YAML::Node own_stage, Source("sls:stage"));
  for (const std::string& stage : {own_stage.Scalar(), std::string("default")}) {
    for (const std::string& section : {"stages." + stage + ".params.", "params." + stage + "."}) {
      ASSIGN_OR_RETURN(const YAML::Node value, Descend(root_, section + name));
      if (!value.IsNull()) return value;
    }
  }
  return YAML::Node();
}

absl::StatusOr<YAML::Node> ServerlessVariables::Environment(const std::string& name) {
  if (const char* const value = std::getenv(name.c_str())) return YAML::Node(std::string(value));
  if (!dotenv_.has_value()) {
    dotenv_.emplace();  // the stage selects the files, so it is evaluated without them
    absl::StatusOr<TemplateParameters> read = ReadDotenvFiles();
    dotenv_.reset();
    ASSIGN_OR_RETURN(dotenv_, std::move(read));
  }
  if (!dotenv_->contains(name)) return YAML::Node();
  ASSIGN_OR_RETURN(const std::string value, ExpandDotenv(dotenv_->at(name), *dotenv_, work_));
  return YAML::Node(value);
}

absl::StatusOr<TemplateParameters> ServerlessVariables::ReadDotenvFiles() {
  ASSIGN_OR_RETURN(const YAML::Node stage, FirstWithValue("sls:stage, 'dev'"));
  TemplateParameters variables;
  for (const std::string& path : DotenvFilesOf(root_, folder_, stage.Scalar())) {
    ASSIGN_OR_RETURN(const std::string text, ReadTemplateText(path));
    if ((work_ += text.size()) > kTemplateWorkMax) return TemplateExpandsTooFar();
    AddDotenv(text, variables);
  }
  return variables;
}

absl::StatusOr<YAML::Node> ServerlessVariables::File(const std::string& name) {
  if (files_.contains(name)) return files_.at(name);
  if (absl::EndsWith(name, "js") || absl::EndsWith(name, ".ts"))
    return absl::InvalidArgumentError(
        name + " is code, which is not run; give the output of `serverless print`");
  ASSIGN_OR_RETURN(const std::string text,
                   ReadTemplateText(absl::StartsWith(name, "/") ? name : JoinPath(folder_, name)));
  work_ += text.size();
  const absl::StatusOr<YAML::Node> file = ParseTemplate(text, warn_);
  RETURN_IF_ERROR(Annotate(file.status(), name));
  return files_.emplace(name, *file).first->second;
}

absl::StatusOr<YAML::Node> ServerlessVariables::Descend(const YAML::Node& start,
                                                        absl::string_view path) {
  YAML::Node node = start;
  for (const absl::string_view step : absl::StrSplit(path, '.', absl::SkipEmpty())) {
    if ((work_ += node.size()) > kTemplateWorkMax) return TemplateExpandsTooFar();
    size_t index = 0;
    const bool is_index = node.IsSequence() && absl::SimpleAtoi(step, &index);
    ASSIGN_OR_RETURN(const YAML::Node next,
                     Expand(is_index ? ElementOf(node, index) : MemberOf(node, std::string(step))));
    node.reset(next);
  }
  return node;
}

}  // namespace ringleader::ctl
