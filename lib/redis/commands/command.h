// The table of all supported commands, and the execution of those that work on a Keyspace.
// Thread-safe.
#ifndef RINGLEADER_REDIS_COMMANDS_COMMAND_H_
#define RINGLEADER_REDIS_COMMANDS_COMMAND_H_

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "redis/commands/call.h"

namespace ringleader::redis {

// The bits of Command::flags.
inline constexpr uint32_t kReads = 0;
inline constexpr uint32_t kWrites = 1 << 0;
inline constexpr uint32_t kMayGrow = 1 << 1;     // refused when the database is full
inline constexpr uint32_t kBlind = 1 << 2;       // replaces its keys without reading them
inline constexpr uint32_t kScript = 1 << 3;      // EVAL and its variants
inline constexpr uint32_t kSession = 1 << 4;     // changes or describes the connection
inline constexpr uint32_t kServer = 1 << 5;      // concerns a whole database or the server
inline constexpr uint32_t kOtherKeys = 1 << 6;   // may use keys besides those of its KeyPositions
inline constexpr uint32_t kBlocks = 1 << 7;      // may wait for another client's change
inline constexpr uint32_t kSubscribes = 1 << 8;  // SUBSCRIBE, UNSUBSCRIBE and their variants
inline constexpr uint32_t kCostly = 1 << 9;      // an argument after the key can multiply its work
inline constexpr uint32_t kIgnoresValues = 1 << 10;  // asks only whether its keys exist
inline constexpr uint32_t kGrows = kWrites | kMayGrow;

// Says which arguments are keys.
struct KeyPositions {
  int first = 0;  // 0: none
  int last = 0;   // negative: counted from the end
  int step = 1;
  int count_at = 0;  // if not 0, this argument is the number of further keys, which follow it
  bool follow_streams = false;  // the keys are the first half of what follows the word STREAMS
};
inline constexpr KeyPositions kNoKeys = {};
inline constexpr KeyPositions kOneKey = {1, 1};
inline constexpr KeyPositions kTwoKeys = {1, 2};
inline constexpr KeyPositions kAllKeys = {1, -1};
inline constexpr KeyPositions kSubcommandKey = {2, 2};
inline constexpr KeyPositions kKeysBeforeTimeout = {1, -2};
inline constexpr KeyPositions kCountedKeys = {.count_at = 1};

struct Command {
  absl::string_view name;
  int arity = 0;  // counts the name; negative: at least that many
  uint32_t flags = kReads;
  absl::Status (*run)(Call&) = nullptr;  // null with kScript, kSession or kServer
  KeyPositions keys = kOneKey;
  absl::string_view family = {};  // its category in COMMAND INFO, if the whole family has one

  bool Has(uint32_t flag) const { return (flags & flag) != 0; }
};

// A request whose command exists and has an acceptable number of arguments.
struct Request {
  const Command* command = nullptr;
  Arguments arguments;

  // Returns the positions of the keys among the arguments.
  std::vector<size_t> KeyArguments() const;
  bool IsBlind() const;
};

const std::vector<Command>& AllCommands();
// Ignores case. Returns null if there is no such command.
const Command* FindCommand(absl::string_view name);
// Finds the command and checks the number of arguments and the lengths of the keys.
absl::StatusOr<const Command*> ResolveCommand(const Arguments& arguments);

// Checks the caller's rights to the keys among the arguments.
absl::Status AuthorizeKeys(const Request& request, int database, const Guard& guard);

// Runs an authorized command and writes its reply or its error. Returns false, without a reply or a
// change, if the keyspace lacks keys or pages that the command needs.
bool RunCommand(const Command& command, Call call);

// Each family of commands has a source file of its own.
std::vector<Command> StringCommands();
std::vector<Command> KeyCommands();
std::vector<Command> SortCommands();
std::vector<Command> HashCommands();
std::vector<Command> HashExpiryCommands();
std::vector<Command> ListCommands();
std::vector<Command> SetCommands();
std::vector<Command> SortedSetCommands();
std::vector<Command> SortedSetRangeCommands();
std::vector<Command> SortedSetAlgebraCommands();
std::vector<Command> BitmapCommands();
std::vector<Command> HyperLogLogCommands();
std::vector<Command> GeoCommands();
std::vector<Command> StreamCommands();
std::vector<Command> StreamGroupCommands();
std::vector<Command> StreamReadCommands();
std::vector<Command> MessageCommands();
std::vector<Command> DumpCommands();

// Returns the error for an unknown subcommand, or one with wrong arguments.
absl::Status UnknownSubcommand(const Arguments& arguments);

// Writes entries as ZRANGE does.
void WriteEntries(const SortedSet::Entries& entries, bool with_scores, ReplyWriter& reply);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_COMMAND_H_
