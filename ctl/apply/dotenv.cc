#include "ctl/apply/dotenv.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/environment.h"

namespace ringleader::ctl {
namespace {

absl::string_view DotenvValue(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  if (!text.empty() && absl::StrContains("'\"`", text[0])) {
    if (const size_t end = text.find(text[0], 1); end != absl::string_view::npos)
      return text.substr(1, end - 1);
  }
  return absl::StripAsciiWhitespace(text.substr(0, text.find('#')));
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

void AddDotenv(absl::string_view text, TemplateParameters& variables) {
  TemplateParameters own;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    line = absl::StripPrefix(absl::StripAsciiWhitespace(line), "export ");
    const std::pair<absl::string_view, absl::string_view> sides =
        absl::StrSplit(line, absl::MaxSplits('=', 1));
    own[std::string(absl::StripAsciiWhitespace(sides.first))] =
        std::string(DotenvValue(sides.second));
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
