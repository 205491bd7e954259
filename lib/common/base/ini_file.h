// Reads settings from text in the format of AWS's files `credentials` and `config`.
#ifndef RINGLEADER_COMMON_BASE_INI_FILE_H_
#define RINGLEADER_COMMON_BASE_INI_FILE_H_

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"

namespace ringleader {

using IniSection = std::map<std::string, std::string>;

// Returns each heading with its settings, in the order of the text. The first of two settings with
// one name counts. Lines that are indented under a setting without a value are its own, as under
// `s3 =`, and are left out.
inline std::vector<std::pair<std::string, IniSection>> ReadIniSections(absl::string_view text) {
  std::vector<std::pair<std::string, IniSection>> sections;
  size_t nested_beyond = absl::string_view::npos;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    const size_t indent = line.find_first_not_of(" \t");
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line.front() == '#' || line.front() == ';' || indent > nested_beyond)
      continue;
    nested_beyond = absl::string_view::npos;
    if (absl::ConsumePrefix(&line, "[")) {
      sections.emplace_back(absl::StripAsciiWhitespace(line.substr(0, line.find(']'))),
                            IniSection());
    } else if (!sections.empty()) {
      const std::pair<absl::string_view, absl::string_view> setting =
          absl::StrSplit(line, absl::MaxSplits(absl::ByAnyChar("=:"), 1));
      if (setting.second.empty()) nested_beyond = indent;
      sections.back().second.emplace(absl::StripAsciiWhitespace(setting.first),
                                     absl::StripAsciiWhitespace(setting.second));
    }
  }
  return sections;
}

// Returns the settings under the heading [name], or nothing if the text has no such heading.
inline std::optional<IniSection> ReadIniSection(absl::string_view text, absl::string_view name) {
  std::optional<IniSection> section;
  for (auto& [heading, settings] : ReadIniSections(text)) {
    if (heading == name) (section.has_value() ? *section : section.emplace()).merge(settings);
  }
  return section;
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_BASE_INI_FILE_H_
