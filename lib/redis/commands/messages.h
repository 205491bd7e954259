// The registry of subscriptions, and the messages between gateways (redis/format.md).
//
// A gateway with subscribers has a random name. The directory maps that name to the time until
// which it counts, and two hashes hold its numbers of subscribers by channel and by pattern. A
// publisher reads them, and writes to the inbox of each gateway that has a subscriber. Thread-safe.
#ifndef RINGLEADER_REDIS_COMMANDS_MESSAGES_H_
#define RINGLEADER_REDIS_COMMANDS_MESSAGES_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "redis/commands/command.h"

namespace ringleader::redis {

inline constexpr size_t kChannelBytesMax = 64 << 10;

// The names of keys in kMessageDatabase.
inline constexpr const char* kDirectoryKey = "{bus}gateways";
std::string RegistryKey(absl::string_view gateway, ChannelKind kind);
// Returns the field of a channel or a pattern in that hash.
std::string RegistryField(ChannelKind kind, absl::string_view name);
// A publisher overwrites this key after it has added to the gateway's inbox.
inline Key BellKey(const std::string& gateway) { return {kMessageDatabase, "bell:" + gateway}; }

// Returns the command with which a gateway enters the directory or stays in it, and removes the
// gateways whose time has passed. Its arguments are kDirectoryKey, the name, the milliseconds to
// stay or 0 to leave, and 1 if the name has entered before or else 0. It replies 1 if the name
// still counted. Leaving with an empty name only removes the others.
const Command& RenewCommand();
// Returns the command that works as PUBLISH on a channel of the kind kRedirect. With an empty
// payload it only counts the subscribers.
const Command& RedirectCommand();

// Returns the keyspace's publications by the gateways that have subscribers for them. The result
// counts only if the keyspace lacks nothing afterwards.
std::map<std::string, std::vector<const Publication*>> RoutePublications(Keyspace& keyspace);
// Returns true if the directory has a gateway whose time has passed. Requires such a result.
bool HasOverdueGateway(Keyspace& keyspace);

void EncodePublication(const Publication& publication, std::string& bytes);
// Returns nothing if the bytes are malformed.
std::optional<std::vector<Publication>> DecodePublications(absl::string_view bytes);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_MESSAGES_H_
