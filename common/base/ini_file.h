// Reads settings from text in the format of AWS's files `credentials` and `config`.
#ifndef RINGLEADER_COMMON_BASE_INI_FILE_H_
#define RINGLEADER_COMMON_BASE_INI_FILE_H_

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"

namespace ringleader {

using IniSection = std::map<std::string, std::string>;

// Returns the settings under the heading [name], or nothing if the text has no such heading. The
// first of two settings with one name counts.
inline std::optional<IniSection> ReadIniSection(absl::string_view text, absl::string_view name) {
  std::optional<IniSection> section;
  bool is_inside = false;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (absl::ConsumePrefix(&line, "[")) {
      is_inside = absl::StripAsciiWhitespace(line.substr(0, line.find(']'))) == name;
      if (is_inside && !section.has_value()) section.emplace();
    } else if (is_inside && !line.empty() && line.front() != '#' && line.front() != ';') {
      const std::pair<absl::string_view, absl::string_view> setting =
          absl::StrSplit(line, absl::MaxSplits('=', 1));
      section->emplace(absl::StripAsciiWhitespace(setting.first),
                       absl::StripAsciiWhitespace(setting.second));
    }
  }
  return section;
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_BASE_INI_FILE_H_
