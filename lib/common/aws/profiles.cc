#include "common/aws/profiles.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/environment.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "common/env/text_file.h"
#include "common/options/config_syntax.h"

namespace ringleader {
namespace {

constexpr uint64_t kProfileFileBytesMax = 1 << 20;

// A missing file has no profiles. One in another encoding must not pass for that, because other
// keys would then be used.
absl::StatusOr<std::string> ReadProfileFile(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadTextFile(
      PosixFileSystem(), path.starts_with("~/") ? EnvironmentValue("HOME") + path.substr(1) : path,
      kProfileFileBytesMax);
  if (absl::IsInvalidArgument(text.status())) return text;
  return absl::StrReplaceAll(text.value_or(""), {{"\u00a0", " "}});
}

// Removes the quotes and comments around pasted keys. A secret may contain any character, so only
// the key's id, which never has those, shows that the profile needs it.
void CleanPastedKeys(IniSection& settings) {
  for (const char* const name :
       {"aws_access_key_id", "aws_secret_access_key", "aws_session_token"}) {
    const auto found = settings.find(name);
    if (found == settings.end()) return;
    const auto clean = ParseConfigLine("key = " + found->second).value_or(std::nullopt);
    if (!clean.has_value() || clean->value == found->second) return;
    found->second = clean->value;
  }
}

// Returns the heading of a profile in the config file. As in boto3, the name may be quoted, and the
// later of [default] and [profile default] counts.
std::string HeadingOfProfile(absl::string_view config, const std::string& name) {
  std::string found = "profile " + name;
  for (const auto& [heading, settings] : ReadIniSections(config)) {
    absl::string_view rest = heading;
    if (rest != "default" && !absl::ConsumePrefix(&rest, "profile ") &&
        !absl::ConsumePrefix(&rest, "profile\t"))
      continue;
    rest = absl::StripAsciiWhitespace(rest);
    if (rest == name || rest == '"' + name + '"' || rest == "'" + name + "'") found = heading;
  }
  return found;
}

std::optional<IniSection> ReadProfileSection(absl::string_view text, const std::string& heading) {
  const std::optional<IniSection> written = ReadIniSection(text, heading);
  if (!written.has_value()) return std::nullopt;
  IniSection settings;
  for (const auto& [setting, value] : *written) {
    if (!value.empty()) settings[absl::AsciiStrToLower(setting)] = value;
  }
  CleanPastedKeys(settings);
  return settings;
}

}  // namespace

std::string SelectedAwsProfile(const std::string& prefix, const std::string& fallback) {
  return EnvironmentValue(prefix + "DEFAULT_PROFILE",
                          EnvironmentValue(prefix + "PROFILE", fallback));
}

AwsProfiles::AwsProfiles(const std::string& prefix) {
  const std::string folder = EnvironmentValue("HOME") + "/.aws/";
  credentials_file_ = EnvironmentValue(prefix + "SHARED_CREDENTIALS_FILE", folder + "credentials");
  config_file_ = EnvironmentValue(prefix + "CONFIG_FILE", folder + "config");
}

absl::StatusOr<IniSection> AwsProfiles::Read(const std::string& name) const {
  ASSIGN_OR_RETURN(const std::string credentials, ReadProfileFile(credentials_file_));
  ASSIGN_OR_RETURN(const std::string config, ReadProfileFile(config_file_));
  const std::optional<IniSection> first = ReadProfileSection(credentials, name);
  std::optional<IniSection> second = ReadProfileSection(config, HeadingOfProfile(config, name));
  if (!first.has_value() && !second.has_value()) {
    return absl::NotFoundError(absl::StrCat("the profile '", name, "' is neither in ",
                                            credentials_file_, " nor in ", config_file_));
  }
  IniSection settings = first.value_or(IniSection());
  if (!second.has_value()) return settings;
  if (settings.contains("aws_access_key_id") || settings.contains("credential_process"))
    std::erase_if(*second, [](const auto& each) { return each.first.starts_with("aws_"); });
  settings.merge(*second);
  return settings;
}

}  // namespace ringleader
