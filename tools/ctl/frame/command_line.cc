#include "ctl/frame/command_line.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace ringleader::ctl {
namespace {

// No word of a command line can contain this character.
constexpr char kLiteralMark = '\0';
constexpr int kProgramWordsMax = 1 << 20;

// Rewrites a decimal or hexadecimal number in its plain decimal form. Returns an error message, or
// an empty string.
template <typename Integer>
std::string NormalizeInteger(std::string& word) {
  Integer number = 0;
  const bool is_hexadecimal = absl::StartsWithIgnoreCase(word, "0x");
  if (!(is_hexadecimal ? absl::SimpleHexAtoi(word, &number) : absl::SimpleAtoi(word, &number))) {
    return absl::StrCat("'", word, "' is not a whole number",
                        std::is_signed_v<Integer> ? "" : " from 0 on", ", or is too large");
  }
  word = absl::StrCat(number);
  return "";
}

std::string CheckFraction(const std::string& word) {
  double number = 0;
  return absl::SimpleAtod(word, &number) && !std::isnan(number)
             ? ""
             : absl::StrCat("'", word, "' is not a number");
}

// The transformation runs before the option's own checks.
void KeepAsTyped(CLI::Option& option) {
  const std::string name = option.get_type_name();
  option.transform(CLI::Validator(
      [type = name.substr(0, name.find(':'))](std::string& word) {
        word = CommandLine::Restore(std::move(word));
        if (type == "UINT") return NormalizeInteger<uint64_t>(word);
        if (type == "INT") return NormalizeInteger<int64_t>(word);
        return type == "FLOAT" ? CheckFraction(word) : std::string();
      },
      ""));
}

void KeepAllAsTyped(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    if (option->get_expected_max() > 0) KeepAsTyped(*option);
  }
  for (CLI::App* below : command.get_subcommands({})) KeepAllAsTyped(*below);
}

std::vector<const CLI::Option*> ArgumentsOf(const CLI::App& command) {
  return command.get_options([](const CLI::Option* option) { return option->get_positional(); });
}

bool TakesNextWord(const CLI::App& command, const std::string& word) {
  for (const CLI::App* owner = &command; owner != nullptr; owner = owner->get_parent()) {
    if (const CLI::Option* option = owner->get_option_no_throw(word))
      return option->get_expected_min() > 0;
  }
  return false;
}

// Inserts "--" before the name of another program, so that its options stay its own. Returns the
// command that the words select.
const CLI::App& EndOptionsAtProgram(const CLI::App& app, std::vector<std::string>& words) {
  const CLI::App* command = &app;
  size_t place = 0;
  for (size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    const std::string& word = words[i];
    if (word.size() > 1 && word[0] == '-' && !absl::ascii_isdigit(word[1])) {
      i += TakesNextWord(*command, word) ? 1 : 0;
      continue;
    }
    const auto named = command->get_subcommands(
        [&word](const CLI::App* below) { return below->check_name(word); });
    const std::vector<const CLI::Option*> arguments = ArgumentsOf(*command);
    if (!named.empty()) {
      command = named.front();
    } else if (place < arguments.size() &&
               arguments[place++]->get_expected_min() == kProgramWordsMax) {
      words.emplace(words.begin() + static_cast<ptrdiff_t>(i), "--");
      break;
    }
  }
  return *command;
}

}  // namespace

const CLI::Option* AddProgramArgument(CLI::App& command, const std::string& name,
                                      const std::string& description) {
  // As an ordinary list, it would lose a word such as "{}" in newer versions of CLI11.
  return command.add_option(name, description)
      ->required()
      ->expected(kProgramWordsMax)
      ->allow_extra_args(false)
      ->take_all();
}

CommandLine::CommandLine(CLI::App& app, int argc, char** argv)
    : app_(app), words_(argv + std::min(argc, 1), argv + argc) {
  KeepAllAsTyped(app);
  const CLI::App& command = EndOptionsAtProgram(app, words_);
  const auto is_optional = [](const CLI::Option* argument) {
    return !argument->get_required() || argument->get_expected_min() == kProgramWordsMax;
  };
  // A global list would otherwise take the following argument too, and the command would run
  // without it.
  if (std::ranges::any_of(ArgumentsOf(command), is_optional)) {
    for (CLI::App* top : app.get_subcommands({})) {
      top->preparse_callback([&app](size_t /*words_left*/) {
        for (CLI::Option* option : app.get_options()) option->allow_extra_args(false);
      });
    }
  }
  for (std::string& word : words_) {
    if (word == "++" || (word.starts_with('[') && word.ends_with(']')) ||
        (word.starts_with("--") && word.find('=') == word.size() - 1)) {
      word += kLiteralMark;
    }
  }
}

void CommandLine::Parse() const {
  app_.parse(std::vector<std::string>(words_.rbegin(), words_.rend()));
}

std::string CommandLine::Peek(const std::string& option, std::string fallback) const {
  for (size_t i = 0; i < words_.size() && words_[i] != "--"; ++i) {
    if (words_[i] == option && i + 1 < words_.size()) fallback = words_[i + 1];
    if (words_[i].starts_with(option + "=")) fallback = words_[i].substr(option.size() + 1);
  }
  return Restore(std::move(fallback));
}

std::string CommandLine::Restore(std::string text) {
  std::erase(text, kLiteralMark);
  return text;
}

}  // namespace ringleader::ctl
