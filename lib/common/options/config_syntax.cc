#include "common/options/config_syntax.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/base/environment.h"
#include "common/base/status.h"
#include "common/env/text_file.h"

namespace ringleader {
namespace {

constexpr auto kConfigQuotes = std::to_array<std::pair<absl::string_view, absl::string_view>>(
    {{"\"", "\""}, {"'", "'"}, {"\u201c", "\u201d"}, {"\u2018", "\u2019"}, {"\u201e", "\u201c"}});

// Text that was copied from a web page or a document has no-break and zero-width spaces.
std::string WithPlainSpaces(absl::string_view line) {
  return absl::StrReplaceAll(line, {{"\u00a0", " "},
                                    {"\u2007", " "},
                                    {"\u2009", " "},
                                    {"\u202f", " "},
                                    {"\u3000", " "},
                                    {"\u200b", ""},
                                    {"\u200e", ""},
                                    {"\u2060", ""},
                                    {kUtf8Mark, ""}});
}

bool IsBlankOrComment(absl::string_view text) {
  text = absl::StripLeadingAsciiWhitespace(text);
  return text.empty() || text[0] == '#' || text[0] == ';';
}

absl::StatusOr<std::string> ParseConfigValue(absl::string_view text) {
  absl::string_view rest = absl::StripLeadingAsciiWhitespace(text);
  for (const auto& [open, close] : kConfigQuotes) {
    if (!absl::ConsumePrefix(&rest, open)) continue;
    const size_t end = rest.find(close);
    if (end == absl::string_view::npos)
      return absl::InvalidArgumentError("the value lacks its closing quote");
    if (IsBlankOrComment(rest.substr(end + close.size()))) return std::string(rest.substr(0, end));
    return absl::InvalidArgumentError(
        "text follows the closing quote; put one pair of quotes around the whole value");
  }
  const absl::string_view value = absl::StripAsciiWhitespace(
      text.substr(0, std::min({text.find('#'), text.find(" ;"), text.find("\t;")})));
  if (absl::StartsWith(value, "[") && value.find_first_of("\"'") != absl::string_view::npos)
    return absl::InvalidArgumentError("write a list as a,b without brackets and quotes");
  return std::string(value);
}

// Without this, a path in the shell's notation would create a directory named ~ or $HOME.
absl::Status ExpandHome(std::string& value) {
  const std::string home = EnvironmentValue("HOME");
  for (const absl::string_view prefix : {"~/", "$HOME/", "${HOME}/"}) {
    if (!home.empty() && absl::StartsWith(value, prefix)) value.replace(0, prefix.size() - 1, home);
  }
  if (!value.starts_with("~/") && !value.starts_with('$')) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("'", value, "' cannot be expanded; write the value in full"));
}

}  // namespace

absl::StatusOr<std::optional<ConfigSetting>> ParseConfigLine(absl::string_view line) {
  const std::string text = WithPlainSpaces(line);
  if (IsBlankOrComment(text)) return std::nullopt;
  const size_t equals = text.find('=');
  if (equals >= text.find('#')) return absl::InvalidArgumentError("expected `key = value`");
  ConfigSetting setting;
  setting.key = std::string(absl::StripAsciiWhitespace(text.substr(0, equals)));
  line.remove_prefix(line.find('=') + 1);
  setting.literal = std::string(absl::StripAsciiWhitespace(line.substr(0, line.find('#'))));
  absl::StatusOr<std::string> value = ParseConfigValue(text.substr(equals + 1));
  if (const absl::Status valid = value.ok() ? ExpandHome(*value) : value.status(); !valid.ok()) {
    // Correcting only the line would leave the data behind.
    const absl::Status unused = CheckNoDataAtLiteral(setting);
    return unused.ok() ? valid : Annotate(unused, valid.message());
  }
  setting.value = *std::move(value);
  return setting;
}

ConfigSetting SettingOfVariable(const std::string& name, const std::string& text) {
  const absl::string_view value = absl::StripSuffix(text, "\r");
  for (const auto& [open, close] : kConfigQuotes) {
    absl::string_view inner = value;
    if (absl::ConsumePrefix(&inner, open) && absl::ConsumeSuffix(&inner, close))
      return {name, std::string(inner), text};
  }
  return {name, std::string(value), text};
}

absl::Status CheckNoDataAtLiteral(const ConfigSetting& setting) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  if (setting.literal == setting.value || !fs::is_directory(setting.literal, ignored) ||
      fs::is_empty(setting.literal, ignored) ||
      fs::equivalent(setting.literal, setting.value, ignored)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "an earlier release took the value of ", setting.key, " literally, and the directory `",
      fs::absolute(setting.literal, ignored).string(), "` has data. Move that directory to ",
      setting.value.empty() ? "the intended path" : setting.value, ", and start again"));
}

}  // namespace ringleader
