#include "common/options/options.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/build_info.h"
#include "common/base/status.h"
#include "common/env/text_file.h"
#include "common/net/address.h"
#include "common/options/config_syntax.h"
#include "common/options/help_text.h"

namespace ringleader {
namespace {

constexpr uint64_t kConfigBytesMax = 1 << 20;

std::string FullName(const OptionText& text) {
  return text.unit.empty() ? text.name : absl::StrCat(text.name, "-", text.unit);
}

std::string EnvironmentName(absl::string_view full_name) {
  return absl::StrCat("RING_", absl::AsciiStrToUpper(absl::StrReplaceAll(full_name, {{"-", "_"}})));
}

std::vector<std::string> SplitList(absl::string_view text) {
  std::vector<std::string> values = absl::StrSplit(text, ',', absl::SkipWhitespace());
  for (std::string& value : values) absl::StripAsciiWhitespace(&value);
  return values;
}

std::string Number(double value) { return absl::StrCat(value); }
std::string Number(int64_t value) { return absl::StrCat(value); }

bool ParseNumber(absl::string_view text, int64_t* value) { return absl::SimpleAtoi(text, value); }
bool ParseNumber(absl::string_view text, double* value) { return absl::SimpleAtod(text, value); }

std::optional<int64_t> ParseSize(absl::string_view given) {
  const std::string lower = absl::AsciiStrToLower(absl::StripAsciiWhitespace(given));
  absl::string_view text = absl::StripSuffix(absl::StripSuffix(lower, "b"), "i");
  double unit = 1;
  if (const size_t power = text.empty() ? text.npos : absl::string_view("kmgt").find(text.back());
      power != text.npos) {
    unit = static_cast<double>(int64_t{1024} << (10 * power));
    text.remove_suffix(1);
  }
  double number = 0;
  if (!absl::SimpleAtod(text, &number) || !(number >= 0 && number * unit < 0x1p60))
    return std::nullopt;
  return static_cast<int64_t>(number * unit);
}

}  // namespace

struct OptionSet::State {
  struct Option {
    std::string name;
    std::string group;  // the heading in --help
    std::string term;   // the flag and its placeholder in --help
    std::string help;
    bool required = false;
    std::function<absl::Status(absl::string_view)> set;
    std::function<std::string()> show;
    std::string flag_text;  // what the command line gave
    CLI::Option* flag = nullptr;
    bool given = false;  // by any source
    bool is_switch = false;
    absl::Status misplaced_data;  // concerns the value in force
  };

  explicit State(absl::string_view program, absl::string_view description)
      : app(std::string(description), std::string(program)) {}

  CLI::App app;
  std::string config_path;
  std::string group = "Options";
  std::vector<std::unique_ptr<Option>> options;
  std::map<std::string, Option*> by_name;

  void Define(const OptionText& text, absl::string_view shape,
              std::function<absl::Status(absl::string_view)> set, std::function<std::string()> show,
              bool is_switch = false);
  absl::Status Apply(Option& option, const ConfigSetting& setting, absl::string_view source);
  absl::Status ReadFile();
  absl::Status ReadEnvironment();
  std::string Help() const;
};

void OptionSet::State::Define(const OptionText& text, absl::string_view shape,
                              std::function<absl::Status(absl::string_view)> set,
                              std::function<std::string()> show, bool is_switch) {
  auto option = std::make_unique<Option>();
  option->name = FullName(text);
  option->required = text.required;
  option->is_switch = is_switch;
  option->set = std::move(set);
  option->show = std::move(show);
  const std::string default_text = option->show();
  option->group = text.required ? "Required" : group;
  option->term = absl::StrCat("--", option->name);
  if (!is_switch) {
    absl::StrAppend(&option->term, " ",
                    text.unit.empty() ? "VALUE" : absl::AsciiStrToUpper(text.unit));
  }
  option->help = absl::StrCat(
      absl::StripSuffix(text.help, "."), shape.empty() ? "" : " ", shape, ".",
      text.required || default_text.empty() ? "" : absl::StrCat(" Default: ", default_text, "."),
      " Environment: ", EnvironmentName(option->name), ".");
  option->flag = app.add_option(absl::StrCat("--", option->name), option->flag_text);
  if (is_switch) option->flag->expected(0, 1)->default_str("true");
  by_name[option->name] = option.get();
  options.push_back(std::move(option));
}

absl::Status OptionSet::State::Apply(Option& option, const ConfigSetting& setting,
                                     absl::string_view source) {
  option.given = true;
  option.misplaced_data = Annotate(CheckNoDataAtLiteral(setting), source);
  // A switch without a value is on, but `insecure = ""` must not mean that.
  const bool is_emptied = option.is_switch && setting.value.empty();
  return Annotate(option.set(is_emptied ? setting.literal : setting.value), source);
}

// A repeated key is an error, because one of its values would be ignored.
absl::Status OptionSet::State::ReadFile() {
  if (config_path.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string text, ReadTextStream(config_path, kConfigBytesMax));
  std::map<std::string, int> seen;
  int number = 0;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    const std::string where = absl::StrCat(config_path, ":", ++number);
    const absl::StatusOr<std::optional<ConfigSetting>> setting = ParseConfigLine(line);
    if (!setting.ok()) return Annotate(setting.status(), where);
    if (!setting->has_value()) continue;
    const std::string& key = (*setting)->key;
    const auto found = by_name.find(key);
    if (found == by_name.end()) {
      return absl::InvalidArgumentError(absl::StrCat(where, ": there is no option ", key));
    }
    if (const auto [first, fresh] = seen.emplace(key, number); !fresh) {
      return absl::InvalidArgumentError(
          absl::StrCat(where, ": ", key, " is already set in line ", first->second));
    }
    RETURN_IF_ERROR(Apply(*found->second, **setting, where));
  }
  return absl::OkStatus();
}

absl::Status OptionSet::State::ReadEnvironment() {
  for (const auto& option : options) {
    const std::string variable = EnvironmentName(option->name);
    const char* value = std::getenv(variable.c_str());
    if (value != nullptr)
      RETURN_IF_ERROR(Apply(*option, SettingOfVariable(variable, value), variable));
  }
  return absl::OkStatus();
}

std::string OptionSet::State::Help() const {
  std::string usage = absl::StrCat("Usage: ", app.get_name());
  std::string sections;
  std::string heading;
  for (const auto& option : options) {
    if (option->required) absl::StrAppend(&usage, " ", option->term);
    if (option->group != heading) absl::StrAppend(&sections, "\n", option->group, ":\n");
    heading = option->group;
    sections.append(HelpEntry(option->term, option->help));
  }
  return absl::StrCat(WrapText(Sentence(app.get_description()), 0), "\n", usage, " [OPTIONS]\n",
                      sections, "\nGeneral:\n",
                      HelpEntry("--config FILE",
                                "Read options from a file of `key = value` lines. A key is a flag "
                                "without its dashes. A flag overrides the environment, which "
                                "overrides the file. Environment: RING_CONFIG."),
                      HelpEntry("--version", "Print the version and exit."),
                      HelpEntry("--help", "Print this help and exit."));
}

OptionSet::OptionSet(absl::string_view program, absl::string_view description)
    : state_(std::make_unique<State>(program, description)) {
  state_->app.add_option("--config", state_->config_path)->envname("RING_CONFIG");
  state_->app.set_version_flag("--version", std::string(BuildDescription()));
}

OptionSet::~OptionSet() = default;

void OptionSet::BeginGroup(absl::string_view heading) { state_->group = std::string(heading); }

void OptionSet::Add(const OptionText& text, std::string* value) {
  state_->Define(
      text, "",
      [value](absl::string_view given) {
        *value = std::string(given);
        return absl::OkStatus();
      },
      [value] { return *value; });
}

void OptionSet::Add(const OptionText& text, std::vector<std::string>* values) {
  state_->Define(
      text, "(comma separated)",
      [values](absl::string_view given) {
        *values = SplitList(given);
        return absl::OkStatus();
      },
      [values] { return absl::StrJoin(*values, ","); });
}

void OptionSet::AddAddresses(const OptionText& text, std::vector<std::string>* addresses) {
  state_->Define(
      text, "(comma separated)",
      [flag = absl::StrCat("--", FullName(text)), addresses](absl::string_view given) {
        *addresses = SplitList(given);
        for (const std::string& address : *addresses) {
          RETURN_IF_ERROR(Annotate(ParseAddress(address).status(), flag));
        }
        return absl::OkStatus();
      },
      [addresses] { return absl::StrJoin(*addresses, ","); });
}

template <typename T>
static std::function<absl::Status(absl::string_view)> BoundedSetter(const std::string& name, T low,
                                                                    T high, T* value) {
  return [=](absl::string_view given) {
    T parsed;
    if (!ParseNumber(given, &parsed) || !(parsed >= low && parsed <= high)) {
      return absl::InvalidArgumentError(absl::StrCat("--", name, " is '", given,
                                                     "'; it must be a number from ", Number(low),
                                                     " to ", Number(high)));
    }
    *value = parsed;
    return absl::OkStatus();
  };
}

void OptionSet::Add(const OptionText& text, int64_t low, int64_t high, int64_t* value) {
  state_->Define(text, absl::StrCat("(", low, " to ", high, ")"),
                 BoundedSetter(FullName(text), low, high, value),
                 [value] { return Number(*value); });
}

void OptionSet::Add(const OptionText& text, int64_t low, int64_t high,
                    std::optional<int64_t>* value) {
  state_->Define(
      text, absl::StrCat("(", low, " to ", high, ")"),
      [name = FullName(text), low, high, value](absl::string_view given) {
        return BoundedSetter(name, low, high, &value->emplace())(given);
      },
      [value] { return value->has_value() ? Number(**value) : ""; });
}

void OptionSet::Add(const OptionText& text, double low, double high, double* value) {
  state_->Define(text, absl::StrCat("(", low, " to ", high, ")"),
                 BoundedSetter(FullName(text), low, high, value),
                 [value] { return Number(*value); });
}

void OptionSet::AddSize(const OptionText& text, int64_t low, int64_t* bytes) {
  state_->Define(
      text, "(a size such as 512MiB or 4GiB)",
      [low, bytes, name = FullName(text)](absl::string_view given) {
        *bytes = ParseSize(given).value_or(-1);
        if (*bytes >= low) return absl::OkStatus();
        return absl::InvalidArgumentError(absl::StrCat(
            "--", name, " is '", given, "'; it must be a size of at least ", low >> 20, "MiB"));
      },
      [bytes] { return *bytes == 0 ? "" : Number(*bytes); });
}

void OptionSet::Add(const OptionText& text, bool* value) {
  state_->Define(
      text, "",
      [name = FullName(text), value](absl::string_view given) {
        const std::string word = absl::AsciiStrToLower(given);
        if (word == "true" || word == "yes" || word == "on" || word == "1" || given.empty()) {
          *value = true;
        } else if (word == "false" || word == "no" || word == "off" || word == "0") {
          *value = false;
        } else {
          return absl::InvalidArgumentError(
              absl::StrCat("--", name, " is '", given, "'; it must be true or false"));
        }
        return absl::OkStatus();
      },
      [value] { return *value ? "true" : "false"; }, /*is_switch=*/true);
}

void OptionSet::AddChoice(const OptionText& text, const std::vector<std::string>& choices,
                          std::string* value) {
  const std::string listed = absl::StrJoin(choices, ", ");
  state_->Define(
      text, absl::StrCat("(one of ", listed, ")"),
      [=, name = FullName(text)](absl::string_view given) {
        for (const std::string& choice : choices) {
          if (absl::EqualsIgnoreCase(given, choice)) {
            *value = choice;
            return absl::OkStatus();
          }
        }
        return absl::InvalidArgumentError(
            absl::StrCat("--", name, " is '", given, "'; it must be one of ", listed));
      },
      [value] { return *value; });
}

absl::Status OptionSet::Parse(int argc, const char* const* argv) {
  try {
    state_->app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    return absl::CancelledError(state_->Help());
  } catch (const CLI::CallForVersion& version) {
    return absl::CancelledError(absl::StrCat(version.what(), "\n"));
  } catch (const CLI::ParseError& error) {
    return absl::InvalidArgumentError(
        absl::StrCat(error.what(), " (", state_->app.get_name(), " --help lists the options)"));
  }
  RETURN_IF_ERROR(state_->ReadFile());
  RETURN_IF_ERROR(state_->ReadEnvironment());
  for (const auto& option : state_->options) {
    if (option->flag->count() > 0) {
      RETURN_IF_ERROR(state_->Apply(*option, {option->name, option->flag_text, option->flag_text},
                                    "command line"));
    }
    RETURN_IF_ERROR(option->misplaced_data);
    if (option->required && !option->given) {
      return absl::InvalidArgumentError(absl::StrCat("--", option->name, " is required"));
    }
  }
  return absl::OkStatus();
}

std::string OptionSet::Describe() const {
  std::string text;
  for (const auto& option : state_->options) {
    absl::StrAppend(&text, option->name, " = ", option->show(), "\n");
  }
  return text;
}

void ParseOrExit(OptionSet& options, int argc, const char* const* argv) {
  const absl::Status parsed = options.Parse(argc, argv);
  if (parsed.ok()) return;
  const std::string message(parsed.message());
  if (absl::IsCancelled(parsed)) {
    std::fputs(message.c_str(), stdout);
    std::exit(0);
  }
  std::fprintf(stderr, "%s\n", message.c_str());
  std::exit(2);
}

}  // namespace ringleader
