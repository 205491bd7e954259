#include "redis/commands/notifications.h"

#include <algorithm>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace ringleader::redis {
namespace {

// A letter's position is its bit. "A" stands for all classes, which precede the two channels.
constexpr absl::string_view kEventLetters = "g$lshzxetdKE";
constexpr uint32_t kAllEventClasses = (1U << (kEventLetters.size() - 2)) - 1;

uint32_t EventBit(char letter) { return 1U << kEventLetters.find(letter); }

struct KeyEvent {
  char event_class = 'g';
  std::string name;
};

// Each row has a class, and then commands. An event has its command's name unless one follows "=".
constexpr const char* kEventRows[] = {
    "g del unlink=del getdel=del expire pexpire=expire expireat=expire pexpireat=expire persist "
    "getex=expire copy=copy_to restore",
    "$ set setex=set psetex=set setnx=set getset=set mset=set msetnx=set incr=incrby decr=incrby "
    "incrby decrby=incrby incrbyfloat append setrange setbit bitfield=setbit bitop=set pfadd "
    "pfmerge=pfadd",
    "l lpush rpush lpushx=lpush rpushx=rpush lpop rpop blpop=lpop brpop=rpop lset ltrim linsert "
    "lrem sort=sortstore",
    "s sadd srem spop sunionstore sinterstore sdiffstore",
    "h hset hmset=hset hsetnx=hset hdel hgetdel=hdel hincrby hincrbyfloat hpersist",
    "z zadd zincrby=zincr zrem zpopmin zpopmax bzpopmin=zpopmin bzpopmax=zpopmax zrangestore "
    "zremrangebyrank zremrangebyscore zremrangebylex zunionstore zinterstore zdiffstore "
    "geoadd=zadd "
    "georadius=georadiusstore georadiusbymember=georadiusstore geosearchstore",
    "t xadd xdel xtrim xsetid"};

const KeyEvent* FindKeyEvent(absl::string_view command) {
  static const auto* const kEvents = [] {
    auto* const events = new std::map<absl::string_view, KeyEvent>;
    for (const char* const row : kEventRows) {
      for (const absl::string_view word : absl::StrSplit(row + 2, ' ')) {
        const std::vector<absl::string_view> parts = absl::StrSplit(word, '=');
        (*events)[parts.front()] = {row[0], std::string(parts.back())};
      }
    }
    return events;
  }();
  const auto found = kEvents->find(command);
  return found == kEvents->end() ? nullptr : &found->second;
}

// Returns the event of a command whose arguments choose it. `is_source`: the key is the first one.
KeyEvent ChosenEvent(absl::string_view command, const Call& call, bool is_source) {
  const size_t end_at = call.size() - (IsWord(call[call.size() - 2], "count") ? 3 : 1);
  if (absl::EndsWith(command, "lmpop"))
    return {'l', IsWord(call[end_at], "left") ? "lpop" : "rpop"};
  if (absl::EndsWith(command, "zmpop")) return {'z', "zpop" + absl::AsciiStrToLower(call[end_at])};
  if (absl::EndsWith(command, "rpoplpush")) return {'l', is_source ? "rpop" : "lpush"};
  if (absl::EndsWith(command, "lmove")) {
    return {'l', absl::StrCat(IsWord(call[is_source ? 3 : 4], "left") ? "l" : "r",
                              is_source ? "pop" : "push")};
  }
  if (absl::StartsWith(command, "rename")) return {'g', is_source ? "rename_from" : "rename_to"};
  if (command == "move") return {'g', is_source ? "move_from" : "move_to"};
  if (command == "smove") return {'s', is_source ? "srem" : "sadd"};
  if (command == "xgroup") return {'t', "xgroup-" + absl::AsciiStrToLower(call[1])};
  return {};
}

void NotifyOfChange(absl::string_view command, const Call& call, const Key& key, const Slot& slot) {
  const KeyEvent* const listed = FindKeyEvent(command);
  KeyEvent event = listed != nullptr ? *listed : ChosenEvent(command, call, key == call.KeyAt(1));
  if (event.name.empty()) return;
  const bool is_gone = !slot.value.has_value() || slot.value->is_empty_collection();
  const bool has_expiry = !is_gone && slot.value->expires_ms != 0;
  if (event.name == "expire" && !has_expiry) event.name = "persist";
  const bool has_moved = absl::EndsWith(event.name, "_from");
  // A command that stores nothing, or sets a time in the past, only deletes.
  const bool only_deletes =
      is_gone && !has_moved && (!slot.value.has_value() || absl::EndsWith(event.name, "store"));
  if (!only_deletes) Notify(call.keyspace, event.event_class, event.name, key);
  if (is_gone && !has_moved) Notify(call.keyspace, 'g', "del", key);
  const auto keeps = [](const std::string& word) { return IsWord(word, "keepttl"); };
  if (event.name == "set" && has_expiry && !keeps(call.arguments.back()))
    Notify(call.keyspace, 'g', "expire", key);
}

}  // namespace

std::optional<uint32_t> EventsOf(absl::string_view letters) {
  uint32_t events = 0;
  for (const char letter : letters) {
    if (letter != 'A' && !absl::StrContains(kEventLetters, letter)) return std::nullopt;
    events |= letter == 'A' ? kAllEventClasses : EventBit(letter);
  }
  return events;
}

std::string LettersOf(uint32_t events) {
  const bool has_all = (events & kAllEventClasses) == kAllEventClasses;
  std::string letters = has_all ? "A" : "";
  if (has_all) events &= ~kAllEventClasses;
  for (const char letter : kEventLetters) {
    if ((events & EventBit(letter)) != 0) letters.push_back(letter);
  }
  return letters;
}

bool Notifies(uint32_t events, char event_class) {
  return (events & ~kAllEventClasses) != 0 && (events & EventBit(event_class)) != 0;
}

void Notify(Keyspace& keyspace, char event_class, absl::string_view event, const Key& key) {
  if (!Notifies(keyspace.events(), event_class) || key.database >= kDatabases) return;
  const auto send = [&](const char* space, absl::string_view name, absl::string_view payload) {
    keyspace.publications().push_back({.channel = absl::StrCat(space, key.database, "__:", name),
                                       .payload = std::string(payload),
                                       .subject = key});
  };
  if ((keyspace.events() & EventBit('K')) != 0) send("__keyspace@", key.name, event);
  if ((keyspace.events() & EventBit('E')) != 0) send("__keyevent@", event, key.name);
}

void NotifyOfChanges(absl::string_view command, const Call& call) {
  std::vector<Keyspace::Slots::iterator> keys = call.keyspace.changed_keys();
  // Redis reports the two keys of these commands in the other order.
  if (command != "smove" &&
      (absl::StrContains(command, "move") || absl::StartsWith(command, "rename") ||
       absl::EndsWith(command, "poplpush"))) {
    std::reverse(keys.begin(), keys.end());
  }
  for (const Keyspace::Slots::iterator& changed : keys)
    NotifyOfChange(command, call, changed->first, changed->second);
}

void NotifyOfExpiry(Keyspace& keyspace, const Key& key, bool is_own_expiry) {
  if (is_own_expiry) return Notify(keyspace, 'x', "expired", key);
  Notify(keyspace, 'h', "hexpired", key);
  Notify(keyspace, 'g', "del", key);
}

}  // namespace ringleader::redis
