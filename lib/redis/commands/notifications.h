// Keyspace notifications: the messages that describe a transaction's changes. Thread-safe.
#ifndef RINGLEADER_REDIS_COMMANDS_NOTIFICATIONS_H_
#define RINGLEADER_REDIS_COMMANDS_NOTIFICATIONS_H_

#include <optional>
#include <string>

#include "redis/commands/call.h"

namespace ringleader::redis {

// Converts the letters of notify-keyspace-events to bits. Returns nothing if one is not supported.
std::optional<uint32_t> EventsOf(absl::string_view letters);
std::string LettersOf(uint32_t events);
// Returns whether events of this class are sent on any channel.
bool Notifies(uint32_t events, char event_class);

// Each adds publications to the keyspace, as far as its events ask for them.
void Notify(Keyspace& keyspace, char event_class, absl::string_view event, const Key& key);
// Describes the changes of the command that has just run.
void NotifyOfChanges(absl::string_view command, const Call& call);

// Announces a key that has ended, by its own expiry or else by that of its last field.
void NotifyOfExpiry(Keyspace& keyspace, const Key& key, bool is_own_expiry);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_COMMANDS_NOTIFICATIONS_H_
