#include "ctl/apply/dotenv.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/environment.h"
#include "common/env/file_system.h"

namespace ringleader::ctl {
namespace {

constexpr absl::string_view kDotenvBlanks = " \t";

void SkipLetters(absl::string_view& text, absl::string_view letters) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(letters)));
}

absl::string_view TakeUntil(absl::string_view& text, absl::string_view ends) {
  const absl::string_view taken = text.substr(0, text.find_first_of(ends));
  text.remove_prefix(taken.size());
  return taken;
}

// Takes `NAME=` or `NAME: ` from the start of a line. Returns an empty name for any other line.
absl::string_view TakeDotenvName(absl::string_view& text) {
  if (absl::ConsumePrefix(&text, "export ") || absl::ConsumePrefix(&text, "export\t"))
    SkipLetters(text, kDotenvBlanks);
  const absl::string_view name = TakeUntil(text, "=:# \t\n");
  if (absl::ConsumePrefix(&text, ": ") || absl::ConsumePrefix(&text, ":\t")) return name;
  SkipLetters(text, kDotenvBlanks);
  return absl::ConsumePrefix(&text, "=") ? name : "";
}

// Returns the position of the quote that closes the one at the start of the text, or npos. Only a
// comment may follow it on its line.
size_t ClosingQuote(absl::string_view text) {
  for (size_t at = 0; (at = text.find(text[0], at + 1)) != absl::string_view::npos;) {
    absl::string_view rest = text.substr(at + 1);
    SkipLetters(rest, kDotenvBlanks);
    if (rest.empty() || rest[0] == '\n' || rest[0] == '#') return at;
    if (text[at - 1] != '\\') break;
  }
  return absl::string_view::npos;
}

// A quoted value may have several lines.
std::string TakeDotenvValue(absl::string_view& text) {
  SkipLetters(text, kDotenvBlanks);
  const bool is_quoted = !text.empty() && absl::StrContains("'\"`", text[0]);
  const size_t end = is_quoted ? ClosingQuote(text) : absl::string_view::npos;
  if (end == absl::string_view::npos)
    return std::string(absl::StripAsciiWhitespace(TakeUntil(text, "#\n")));
  std::string value(text.substr(1, end - 1));
  if (text[0] == '"') absl::StrReplaceAll({{"\\n", "\n"}, {"\\r", "\r"}}, &value);
  text.remove_prefix(end + 1);
  return value;
}

// Returns true if `frameworkVersion` excludes version 4 and later ones.
bool IsBeforeVersion4(absl::string_view range) {
  for (const absl::string_view choice : absl::StrSplit(range, "||")) {
    const size_t major = choice.find_first_of("0123456789");
    const bool is_open = absl::StrContains(choice, '>') && !absl::StrContains(choice, '<');
    const bool is_below_4 = absl::StrContains(choice, "<4") || absl::StrContains(choice, "< 4");
    if (!is_below_4 && (major == absl::string_view::npos || choice[major] >= '4' || is_open))
      return false;
  }
  return true;
}

bool IsDotenvFile(const std::string& path) {
  return !PosixFileSystem().IsDirectory(path).value_or(true);  // .env may be a virtualenv
}

std::vector<std::string> DotenvFilesIn(const std::string& folder, const std::string& stage) {
  std::vector<std::string> files = {JoinPath(folder, ".env." + stage), JoinPath(folder, ".env")};
  std::erase_if(files, std::not_fn(IsDotenvFile));
  return files;
}

struct DotenvReference {
  std::string name;  // empty: the dollar sign is ordinary text
  std::string fallback;
  size_t length = 0;
};

// `text` begins with a dollar sign.
DotenvReference ReadDotenvReference(absl::string_view text) {
  DotenvReference reference;
  absl::string_view rest = absl::StripPrefix(text.substr(1), "{");
  for (; !rest.empty() && (absl::ascii_isalnum(rest[0]) || rest[0] == '_'); rest.remove_prefix(1))
    reference.name += rest[0];
  if (absl::ConsumePrefix(&rest, ":-"))
    reference.fallback = std::string(rest.substr(0, rest.find('}')));
  rest.remove_prefix(reference.fallback.size());
  reference.length = text.size() - absl::StripPrefix(rest, "}").size();
  return reference;
}

}  // namespace

// Without `frameworkVersion`, `useDotenv: true` marks a file for version 3, the last that needs it.
std::vector<std::string> DotenvFilesOf(const YAML::Node& service, const std::string& folder,
                                       const std::string& stage) {
  const YAML::Node use = MemberOf(service, "useDotenv");
  const std::string version = MemberOf(service, "frameworkVersion").Scalar();
  bool is_on = false;
  const bool is_flag = use.IsScalar() && YAML::convert<bool>::decode(use, is_on);
  const bool is_old = version.empty() ? is_on : IsBeforeVersion4(version);
  if (!is_on && (is_flag || is_old)) return {};
  std::vector<std::string> files = DotenvFilesIn(folder, stage);
  if (is_old && files.size() > 1) files.pop_back();
  if (is_flag) return files;
  const auto add = [&](const YAML::Node& entry) {
    if (!entry.IsScalar()) return;
    const std::string& given = entry.Scalar();
    const std::string path = given.starts_with('/') ? given : JoinPath(folder, given);
    if (IsDotenvFile(path)) return files.push_back(path);
    for (std::string& file : DotenvFilesIn(path, stage)) files.push_back(std::move(file));
  };
  add(use);
  if (use.IsSequence()) std::for_each(use.begin(), use.end(), add);
  return files;
}

void AddDotenv(absl::string_view text, TemplateParameters& variables) {
  TemplateParameters own;
  for (absl::string_view rest = text; !rest.empty(); TakeUntil(rest, "\n")) {
    SkipLetters(rest, " \t\n");
    const std::string name(TakeDotenvName(rest));
    if (!name.empty()) own[name] = TakeDotenvValue(rest);
  }
  variables.merge(own);
}

// Going backwards replaces a reference inside a default before the one around it.
absl::StatusOr<std::string> ExpandDotenv(std::string value, const TemplateParameters& variables,
                                         size_t& work) {
  for (size_t at = value.size(); at-- > 0;) {
    if (value[at] != '$' || (at > 0 && value[at - 1] == '\\')) continue;
    if ((work += kWorkOfNode + value.size()) > kTemplateWorkMax) return TemplateExpandsTooFar();
    const auto [name, fallback, length] = ReadDotenvReference(absl::string_view(value).substr(at));
    if (name.empty()) continue;
    std::string found = EnvironmentValue(name, variables.contains(name) ? variables.at(name) : "");
    if (found.empty()) found = fallback;
    value.replace(at, length, found);
    at += found.size();
  }
  return absl::StrReplaceAll(value, {{"\\$", "$"}});
}

}  // namespace ringleader::ctl
