// The syntax of a configuration file (docs/reference/configuration.md). Thread-safe.
#ifndef RINGLEADER_COMMON_OPTIONS_CONFIG_SYNTAX_H_
#define RINGLEADER_COMMON_OPTIONS_CONFIG_SYNTAX_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader {

struct ConfigSetting {
  std::string key;
  std::string value;
  // The value with its quotes and unusual spaces. Earlier releases used it, so it may name a
  // directory that they have created.
  std::string literal;
};

// Returns nothing for an empty line or a comment.
absl::StatusOr<std::optional<ConfigSetting>> ParseConfigLine(absl::string_view line);

// Returns an environment variable's setting, without the quotes and the carriage return that a
// file of variables, such as Docker's --env-file, leaves in it.
ConfigSetting SettingOfVariable(const std::string& name, const std::string& text);

// Returns an error if the literal differs from the value and names a directory with content. A
// server would otherwise start without that data.
absl::Status CheckNoDataAtLiteral(const ConfigSetting& setting);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_OPTIONS_CONFIG_SYNTAX_H_
