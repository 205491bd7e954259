// What COMMAND INFO says about commands, in Redis's terms. Clients and proxies route commands by
// it. The execution of commands uses only the table in command.h. Thread-safe.
#ifndef RINGLEADER_REDIS_COMMANDS_DESCRIPTIONS_H_
#define RINGLEADER_REDIS_COMMANDS_DESCRIPTIONS_H_

#include <string>
#include <vector>

#include "redis/commands/command.h"

namespace ringleader::redis {

// Says where some of a command's keys are, and what the command does with them.
struct KeySpecification {
  enum class Search : uint8_t { kRange, kCounted, kUnknown };

  std::vector<absl::string_view> flags;
  Search search = Search::kRange;
  int index = 0;                   // of the first key or their count, or where `keyword` may begin
  absl::string_view keyword = {};  // that precedes the keys
  int last = 0;                    // of a range: counted from its first key, or from the end
  int step = 1;
  int limit = 0;  // if not 0, only this part of the remaining arguments are keys
};

struct CommandDescription {
  std::string name;  // of a subcommand: "client|id"
  int arity = 0;
  KeyPositions positions;  // as far as they are fixed
  std::vector<absl::string_view> flags = {};
  std::vector<absl::string_view> categories = {};
  std::vector<absl::string_view> tips = {};
  std::vector<KeySpecification> keys = {};
  std::vector<CommandDescription> subcommands = {};
};

// In the order of AllCommands.
const std::vector<CommandDescription>& AllDescriptions();
// Takes the name of a command or a subcommand, and ignores case. Returns null if it is unknown.
const CommandDescription* FindDescription(absl::string_view name);
// Returns the description of the request's subcommand if it has a known one, or of its command.
const CommandDescription& DescriptionOf(const Request& request);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_DESCRIPTIONS_H_
