#include "ctl/frame/usage.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "common/options/help_text.h"

namespace ringleader::ctl {
namespace {

// Two edits cover a pair of swapped letters.
constexpr size_t kTypoEditsMax = 2;

std::string CommandPath(const CLI::App& command) {
  std::string path = command.get_name();
  for (const CLI::App* above = command.get_parent(); above != nullptr;
       above = above->get_parent()) {
    path.insert(0, above->get_name() + " ");
  }
  return path;
}

std::string OptionTerm(const CLI::Option& option) {
  if (option.get_positional()) return absl::AsciiStrToUpper(option.get_name(true));
  if (option.get_expected_max() == 0) return option.get_name();
  const bool is_number = absl::StrContains(option.get_type_name(), "INT");
  return absl::StrCat(option.get_name(), is_number ? " N" : " VALUE");
}

std::string OptionEntry(const CLI::Option& option) {
  std::string text = Sentence(option.get_description());
  // CLI11 exposes the bounds of an option only through its type name: "INT:INT in [1 - 9]".
  const std::string type = option.get_type_name();
  if (const size_t bounds = type.find(" in ["); bounds != std::string::npos) {
    absl::StrAppend(&text, " Range: ",
                    absl::StrReplaceAll(type.substr(bounds + 5), {{" - ", " to "}, {"]", "."}}));
  }
  if (!option.get_positional() && option.get_required()) text.append(" Required.");
  const std::string fallback =
      absl::StrReplaceAll(option.get_default_str(), {{"[", ""}, {"]", ""}});
  if (!fallback.empty() && option.get_expected_max() > 0) {
    absl::StrAppend(&text, " Default: ", fallback, ".");
  }
  if (!option.get_envname().empty()) {
    absl::StrAppend(&text, " Environment: ", option.get_envname(), ".");
  }
  return HelpEntry(OptionTerm(option), text);
}

std::string CommandSections(const CLI::App& parent) {
  std::string text;
  std::string heading;
  for (const CLI::App* command : parent.get_subcommands({})) {
    const std::string group = parent.get_parent() == nullptr ? command->get_group() : "Commands";
    if (group != heading) absl::StrAppend(&text, "\n", group, ":\n");
    heading = group;
    const std::string description = command->get_description();
    text.append(
        HelpEntry(command->get_name(), Sentence(description.substr(0, description.find(". ")))));
  }
  return text;
}

// Returns the Levenshtein distance.
size_t EditDistance(absl::string_view from, absl::string_view to) {
  std::vector<size_t> row(to.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char letter : from) {
    size_t diagonal = row[0]++;
    for (size_t i = 1; i < row.size(); ++i) {
      const size_t replaced = diagonal + (letter == to[i - 1] ? 0 : 1);
      diagonal = row[i];
      row[i] = std::min({replaced, row[i] + 1, row[i - 1] + 1});
    }
  }
  return row.back();
}

}  // namespace

std::string CommandHelp(const CLI::App& command) {
  const std::string commands = CommandSections(command);
  std::string usage = absl::StrCat("Usage: ", CommandPath(command));
  if (!commands.empty()) usage.append(" COMMAND");
  std::string arguments;
  std::string options;
  for (const CLI::Option* option : command.get_options()) {
    if (option == command.get_help_ptr()) continue;
    (option->get_positional() ? arguments : options).append(OptionEntry(*option));
    if (option->get_required()) {
      absl::StrAppend(&usage, " ", OptionTerm(*option));
    } else if (option->get_positional()) {
      absl::StrAppend(&usage, " [", OptionTerm(*option), "]");
    }
  }
  return absl::StrCat(WrapText(Sentence(command.get_description()), 0), "\n", usage, " [OPTIONS]\n",
                      commands, arguments.empty() ? "" : "\nArguments:\n", arguments,
                      options.empty() ? "" : "\nOptions:\n", options, "\n",
                      command.get_parent() == nullptr
                          ? "`ringctl COMMAND --help` describes one command.\n"
                          : "`ringctl --help` lists the options that every command takes.\n");
}

std::string UsageMessage(const CLI::App& app, const CLI::ParseError& error) {
  const CLI::App* chosen = &app;
  while (!chosen->get_subcommands().empty()) chosen = chosen->get_subcommands().front();
  const std::string path = CommandPath(*chosen);
  std::vector<std::string> names;
  for (const CLI::App* command : chosen->get_subcommands({})) names.push_back(command->get_name());
  const std::vector<std::string> unknown = app.remaining(/*recurse=*/true);
  if (!unknown.empty() && absl::StartsWith(unknown.front(), "--")) {
    return absl::StrCat("unknown option ", unknown.front(), ". See `", path, " --help`.");
  }
  if (names.empty() || (unknown.empty() && error.get_name() != "RequiredError")) {
    return absl::StrCat(Sentence(error.what()), " See `", path, " --help`.");
  }
  const std::string list = absl::StrCat("Commands: ", absl::StrJoin(names, ", "), ".");
  if (unknown.empty()) return absl::StrCat("`", path, "` needs a command. ", list);
  const std::string& word = unknown.front();
  const auto distance = [&word](const std::string& name) { return EditDistance(word, name); };
  const std::string& nearest = *std::ranges::min_element(names, {}, distance);
  if (distance(nearest) > kTypoEditsMax)
    return absl::StrCat("unknown command '", word, "'. ", list);
  return absl::StrCat("unknown command '", word, "'. Did you mean `", path, " ", nearest, "`?");
}

}  // namespace ringleader::ctl
