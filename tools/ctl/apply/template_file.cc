#include "ctl/apply/template_file.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "common/env/text_file.h"
#include "simdjson.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kTemplateBytesMax = 4 << 20;
constexpr absl::string_view kNoBreakSpace = "\xc2\xa0";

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

// Gives every map of a tree unique keys, and the members that its merge key names.
class KeyMerger {
 public:
  explicit KeyMerger(const TemplateWarn& warn) : warn_(warn) {}

  absl::Status Visit(const YAML::Node& node) {
    if (!node.IsMap() && !node.IsSequence()) return absl::OkStatus();
    // An alias has the position of its anchor. JSON has neither aliases nor positions.
    if (!node.Mark().is_null() && !visited_.emplace(node.Mark().pos, node.IsMap()).second)
      return absl::OkStatus();
    for (const auto& each : node)
      RETURN_IF_ERROR(Visit(node.IsMap() ? each.second : YAML::Node(each)));
    return node.IsMap() ? Merge(node) : absl::OkStatus();
  }

 private:
  absl::Status Merge(YAML::Node map) {
    std::set<std::string> names;
    std::vector<std::string> removed;
    std::vector<YAML::Node> bases;
    for (const auto& each : map) {
      const std::string& name = each.first.Scalar();
      if (!each.first.IsScalar() || (name != "<<" && names.insert(name).second)) continue;
      if ((work_ += map.size() + each.second.size()) > kTemplateWorkMax)
        return TemplateExpandsTooFar();
      removed.push_back(name);
      if (name != "<<") {
        warn_(
            absl::StrCat("the key ", name, " appears twice in one map; only the last one applies"));
      } else if (each.second.IsSequence()) {
        for (const auto& base : each.second) bases.push_back(base);
      } else {
        bases.push_back(each.second);
      }
    }
    for (const std::string& name : removed) map.remove(name);  // removes the first one
    for (const YAML::Node& base : bases) {
      if (!base.IsMap()) return absl::InvalidArgumentError("the merge key << needs a map");
      for (const auto& each : base) {
        if ((work_ += kWorkOfNode + each.first.Scalar().size()) > kTemplateWorkMax)
          return TemplateExpandsTooFar();
        if (each.first.IsScalar() && names.insert(each.first.Scalar()).second)
          map.force_insert(each.first, each.second);
      }
    }
    return absl::OkStatus();
  }

  const TemplateWarn& warn_;
  std::set<std::pair<int, bool>> visited_;
  size_t work_ = 0;
};

// yaml-cpp misjudges the indentation of the text after a line such as "- !Sub |", unless the tag
// and the indicator are on separate lines. Returns the line in that form.
std::string WithTagOnOwnLine(absl::string_view line) {
  const size_t tag = line.find_first_not_of(" -");
  const size_t indicator = line.find_first_not_of(' ', line.find(' ', tag));
  if (indicator == absl::string_view::npos || line[tag] != '!' ||
      !absl::StrContains("|>", line[indicator]))
    return std::string(line);
  return absl::StrCat(line.substr(0, indicator), "\n", std::string(tag, ' '),
                      line.substr(indicator));
}

// yaml-cpp may accept such a line, and give it another parent or another key.
absl::Status CheckYamlSpaces(absl::string_view line, int number) {
  const absl::string_view content = absl::StripLeadingAsciiWhitespace(line);
  if (content.empty() || content[0] == '#') return absl::OkStatus();
  if (line[0] == '\t')
    return absl::InvalidArgumentError(
        absl::StrCat("line ", number, " is indented with a tab; YAML needs spaces"));
  const size_t after_key = content[0] == '-' ? 1 : content.find_first_of(": ") + 1;
  if (!absl::StartsWith(content, kNoBreakSpace) &&
      !absl::StartsWith(content.substr(after_key), kNoBreakSpace))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("line ", number, " has a no-break space (U+00A0); replace it with a space"));
}

absl::StatusOr<YAML::Node> ParseYaml(const std::string& text) {
  const bool is_flow = absl::StartsWith(absl::StripLeadingAsciiWhitespace(text), "{");
  std::string prepared;
  std::vector<int> numbers;  // the line of the file for each line of `prepared`
  bool has_content = false;
  bool has_ended = false;
  int number = 0;
  size_t block_indent = absl::string_view::npos;  // deeper lines are the text of a block scalar
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    ++number;
    const size_t indent = line.find_first_not_of(' ');
    if (!is_flow && indent <= block_indent) RETURN_IF_ERROR(CheckYamlSpaces(line, number));
    const absl::string_view content =
        absl::StripTrailingAsciiWhitespace(line.substr(0, line.find('#')));
    if (indent <= block_indent && !content.empty()) {
      const absl::string_view header = absl::StripSuffix(content, "-");
      const bool opens_block = absl::EndsWith(header, " |") || absl::EndsWith(header, " >");
      block_indent = opens_block ? indent : absl::string_view::npos;
    }
    if (indent <= block_indent && absl::StartsWith(absl::StripLeadingAsciiWhitespace(line), "// "))
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, " is a // comment, which JSON and YAML lack"));
    if (absl::StartsWith(line, "```"))
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, " is a Markdown code fence; remove it"));
    if (content == "---" || content == "...") {
      has_ended = has_content;
    } else if (!content.empty() && content[0] != '%') {
      if (has_ended)
        return absl::InvalidArgumentError(absl::StrCat("a second YAML document begins at line ",
                                                       number, "; put it in a file of its own"));
      has_content = true;
    }
    const std::string lines = WithTagOnOwnLine(line);
    numbers.insert(numbers.end(), lines.size() == line.size() ? 1 : 2, number);
    absl::StrAppend(&prepared, lines, "\n");
  }
  try {
    return YAML::Load(prepared);
  } catch (const YAML::Exception& error) {
    const size_t index = std::min(static_cast<size_t>(error.mark.line), numbers.size() - 1);
    return absl::InvalidArgumentError(
        absl::StrCat("line ", numbers[index], " is neither JSON nor YAML: ", error.msg));
  }
}

// YAML parsers refuse some JSON, such as escaped surrogate pairs.
absl::StatusOr<YAML::Node> ParseJsonOrYaml(const std::string& text) {
  simdjson::dom::parser parser;
  simdjson::dom::element json;
  if (parser.parse(text).get(json) == simdjson::SUCCESS) return NodeOfJson(json);
  return ParseYaml(text);
}

}  // namespace

absl::Status TemplateExpandsTooFar() {
  return absl::OutOfRangeError("a value refers to itself, or expands too far");
}

absl::StatusOr<std::string> ReadTemplateText(const std::string& path) {
  return ReadTextFile(PosixFileSystem(), path, kTemplateBytesMax);
}

absl::StatusOr<YAML::Node> ParseTemplate(const std::string& text, const TemplateWarn& warn) {
  ASSIGN_OR_RETURN(const YAML::Node root, ParseJsonOrYaml(text));
  RETURN_IF_ERROR(KeyMerger(warn).Visit(root));
  return root;
}

YAML::Node MemberOf(const YAML::Node& node, const std::string& name) {
  if (!node.IsMap()) return YAML::Node();
  const YAML::Node member = node[name];
  return member.IsDefined() ? member : YAML::Node();
}

YAML::Node ElementOf(const YAML::Node& list, size_t index) {
  return list.IsSequence() && index < list.size() ? list[index] : YAML::Node();
}

}  // namespace ringleader::ctl
