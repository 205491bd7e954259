#include "redis/commands/descriptions.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"
#include "redis/protocol/glob.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

using Words = std::vector<absl::string_view>;

// A word of a description, and patterns for the names of the commands that have it.
struct Trait {
  const char* word;
  const char* patterns;
};

// Each name is followed by its arity.
constexpr const char* kSubcommands =
    "client|id=2 client|getredir=2 client|kill=-3 client|no-touch=3 client|list=-2 "
    "client|no-evict=3 client|tracking=-3 client|setinfo=4 client|reply=3 client|getname=2 "
    "client|setname=3 client|trackinginfo=2 client|unblock=-3 client|info=2 client|caching=3 "
    "slowlog|get=-2 slowlog|len=2 slowlog|reset=2 function|kill=2 function|flush=-2 "
    "function|delete=3 function|restore=-3 function|list=-2 function|load=-3 function|dump=2 "
    "function|stats=2 script|exists=-3 script|kill=2 script|flush=-2 script|load=3 config|get=-3 "
    "config|resetstat=2 config|set=-4 command|getkeysandflags=-3 command|list=-2 command|info=-2 "
    "command|count=2 command|getkeys=-3 cluster|links=2 cluster|getkeysinslot=4 "
    "cluster|myshardid=2 cluster|slaves=3 cluster|shards=2 cluster|keyslot=3 cluster|slots=2 "
    "cluster|countkeysinslot=3 cluster|myid=2 cluster|info=2 cluster|replicas=3 cluster|nodes=2 "
    "object|encoding=3 object|refcount=3 memory|usage=-3 pubsub|numsub=-2 pubsub|numpat=2 "
    "pubsub|channels=-2 pubsub|shardnumsub=-2 pubsub|shardchannels=-2 xgroup|createconsumer=5 "
    "xgroup|create=-5 xgroup|delconsumer=5 xgroup|setid=-5 xgroup|destroy=4 xinfo|groups=3 "
    "xinfo|consumers=4 xinfo|stream=-3";

// These add to the flags that follow from the command's row. They are in the order of Redis.
constexpr Trait kFlagTraits[] = {
    {"write", "function|flush function|delete function|restore function|load"},
    {"readonly", "eval_ro evalsha_ro fcall_ro scan keys randomkey dbsize"},
    {"denyoom",
     "function|restore function|load xgroup|create xgroup|createconsumer xsetid lset blmove "
     "brpoplpush lmove rpoplpush"},
    {"admin",
     "client|kill client|list client|no-evict client|unblock slowlog|* config|* cluster|slaves "
     "cluster|replicas"},
    {"pubsub", "*subscribe *publish pubsub|*"},
    {"noscript",
     "unwatch watch multi exec discard auth hello reset quit client|* *subscribe role eval* "
     "fcall* function|* script|* config|*"},
    {"blocking", "wait waitaof"},
    {"loading",
     "echo time select unwatch watch multi exec discard auth hello reset quit client|* "
     "*subscribe role readonly readwrite slowlog|* info config|* command* cluster|shards "
     "cluster|slots *publish pubsub|*"},
    {"stale",
     "echo time select unwatch watch multi exec discard auth hello reset quit client|* "
     "*subscribe role readonly readwrite slowlog|* eval* fcall* script|load info config|* "
     "command* cluster|* *publish pubsub|*"},
    {"skip_monitor", "eval* fcall*"},
    {"skip_slowlog", "exec"},
    {"fast",
     "ping echo time select unwatch watch multi discard auth hello reset quit role readonly "
     "readwrite asking dbsize *publish get setnx getset getex getdel mget incr* decr* append "
     "strlen getbit bitfield_ro pfadd exists touch unlink type renamenx move *expire* *ttl "
     "*persist hset* hmset hget hgetex hgetdel hmget hdel hlen hexists hstrlen hincrby* [lr]push "
     "[lr]pushx [lr]pop llen sadd srem scard sismember smismember smove spop zadd zincrby zrem "
     "zcard zscore zmscore zrank zrevrank zcount zlexcount *zpopm* xack xclaim xautoclaim xadd "
     "xlen xdel xsetid"},
    {"no_auth", "auth hello reset quit"},
    {"no_mandatory_keys", "eval* fcall*"},
    {"allow_busy",
     "unwatch watch multi discard auth hello reset quit function|kill function|stats script|kill"}};

// These add to the categories that follow from the family and the flags.
constexpr Trait kCategoryTraits[] = {
    {"@keyspace", "scan keys randomkey dbsize flush*"},
    {"@set", "sort*"},
    {"@sortedset", "sort*"},
    {"@list", "sort*"},
    {"@admin", "role"},
    {"@dangerous", "role keys flush* info sort* restore"},
    {"@connection",
     "ping echo select auth hello reset quit client|* wait waitaof readonly readwrite asking "
     "command*"},
    {"@transaction", "unwatch watch multi exec discard"},
    {"@scripting", "eval* fcall* function|* script|*"}};

constexpr Trait kTipTraits[] = {
    {"request_policy:all_nodes",
     "client|setinfo client|setname slowlog|reset script|flush script|load config|resetstat "
     "config|set slowlog|get slowlog|len"},
    {"request_policy:all_shards",
     "ping flush* function|flush function|delete function|restore function|load wait waitaof "
     "function|kill function|stats script|exists script|kill keys randomkey dbsize info"},
    {"request_policy:multi_shard", "exists touch del unlink mget mset"},
    {"request_policy:special", "scan"},
    {"response_policy:all_succeeded",
     "client|setinfo client|setname slowlog|reset script|flush script|load config|resetstat "
     "config|set ping flush* function|flush function|delete function|restore function|load mset"},
    {"response_policy:one_succeeded", "function|kill script|kill"},
    {"response_policy:agg_min", "wait waitaof"},
    {"response_policy:agg_sum", "slowlog|len dbsize exists touch del unlink"},
    {"response_policy:agg_logical_and", "script|exists"},
    {"response_policy:special", "function|stats scan randomkey info"},
    {"nondeterministic_output",
     "time client|list client|info slowlog|get slowlog|len function|stats *scan *rand* info "
     "cluster|links cluster|getkeysinslot cluster|myshardid cluster|slaves cluster|replicas "
     "cluster|shards cluster|slots cluster|info cluster|nodes object|* ttl pttl spop xpending "
     "xinfo|consumers xclaim xautoclaim xadd xtrim dump"},
    {"nondeterministic_output_order",
     "function|list keys command command|list command|info hgetall hkeys hvals smembers sunion "
     "sinter sdiff"}};

// What a command does with its keys; the first match counts. After a semicolon follows what it does
// with all but its first key. Any other command reads its keys, or updates them if it writes.
constexpr Trait kKeyUseTraits[] = {
    {"not_key", "ssubscribe sunsubscribe spublish"},
    {"RO",
     "watch exists touch type strlen hlen hexists hstrlen llen scard sismember zcard xlen "
     "object|* memory|*"},
    {"RM delete", "del unlink"},
    {"OW update", "setex psetex mset restore"},
    {"OW insert", "setnx msetnx"},
    {"RW access update variable_flags", "set bitfield"},
    {"RW access update",
     "eval evalsha fcall getset getex incr* decr* setbit hincrby* hgetex zincrby move"},
    {"RW access delete", "getdel hgetdel *pop *zpopm*"},
    {"RW access", "pfcount"},
    {"RW insert", "append hsetnx pfadd [lr]push [lr]pushx linsert sadd xgroup|create*"},
    {"RW delete", "hdel ltrim lrem srem zrem* xgroup|de* xautoclaim xtrim xdel"},
    {"RO access", "sort georadius* xreadgroup"},
    {"OW update;RO access", "bitop [szg]*store"},
    {"RO access;OW update", "copy"},
    {"RW access delete;OW update", "rename"},
    {"RW access delete;OW insert", "renamenx"},
    {"RW access delete;RW insert", "*lmove *rpoplpush smove"},
    {"RW access insert;RO access", "pfmerge"}};

bool HasTrait(const Trait& trait, absl::string_view name) {
  const Words patterns = absl::StrSplit(trait.patterns, ' ');
  return std::ranges::any_of(patterns,
                             [name](absl::string_view each) { return MatchesGlob(each, name); });
}

bool HasWord(const Words& words, absl::string_view word) {
  return std::ranges::count(words, word) > 0;
}

void AddTraits(absl::Span<const Trait> traits, absl::string_view name, Words& words) {
  for (const Trait& trait : traits) {
    if (HasTrait(trait, name) && !HasWord(words, trait.word)) words.emplace_back(trait.word);
  }
}

std::vector<KeySpecification> KeySpecificationsOf(const Command& command, absl::string_view name,
                                                  const KeyPositions& keys) {
  using Search = KeySpecification::Search;
  const auto* const use = std::ranges::find_if(
      kKeyUseTraits, [name](const Trait& trait) { return HasTrait(trait, name); });
  const Words uses = absl::StrSplit(use != std::end(kKeyUseTraits) ? use->word
                                    : command.Has(kWrites)         ? "RW update"
                                                                   : "RO access",
                                    ';');
  const Words flags = absl::StrSplit(uses.back(), ' ');
  if (keys.follow_streams)
    return {{flags, Search::kRange, command.Has(kWrites) ? 4 : 1, "STREAMS", -1, 1, 2}};
  std::vector<KeySpecification> all;
  int first = keys.first;
  if (uses.size() == 2) all.push_back({absl::StrSplit(uses[0], ' '), Search::kRange, first++});
  if (keys.count_at != 0) {
    all.push_back({flags, Search::kCounted, keys.count_at});
  } else if (first != 0) {
    all.push_back({flags, Search::kRange, first, "", keys.last < 0 ? keys.last : keys.last - first,
                   keys.step});
  }
  // SORT and GEORADIUS name further keys in their options.
  const Words stores = {"OW", "update"};
  if (absl::StartsWith(name, "sort")) all.push_back({flags, Search::kUnknown});
  if (name == "sort") all.push_back({stores, Search::kUnknown});
  for (const char* const keyword : {"STORE", "STOREDIST"}) {
    if (absl::StartsWith(name, "georadius") && command.Has(kWrites))
      all.push_back({stores, Search::kRange, -command.arity, keyword});
  }
  return all;
}

Words FlagsOf(const Command& command, const CommandDescription& description) {
  Words flags;
  const bool has_keys = !description.keys.empty() && !command.Has(kScript | kSession) &&
                        !HasWord(description.keys[0].flags, "not_key");
  if (command.Has(kWrites) && !command.Has(kScript)) flags.emplace_back("write");
  if (!command.Has(kWrites) && has_keys) flags.emplace_back("readonly");
  if (command.Has(kMayGrow) && description.name == command.name) flags.emplace_back("denyoom");
  if (command.Has(kBlocks)) flags.emplace_back("blocking");
  AddTraits(kFlagTraits, description.name, flags);
  if (std::ranges::any_of(description.keys, [](const KeySpecification& each) {
        return each.search != KeySpecification::Search::kRange || !each.keyword.empty();
      })) {
    flags.emplace_back("movablekeys");
  }
  return flags;
}

Words CategoriesOf(const Command& command, const CommandDescription& description) {
  const std::pair<const char*, const char*> implied[] = {
      {"readonly", "@read"},   {"write", "@write"}, {"pubsub", "@pubsub"},    {"admin", "@admin"},
      {"admin", "@dangerous"}, {"fast", "@fast"},   {"blocking", "@blocking"}};
  Words categories;
  for (const auto& [flag, category] : implied) {
    const bool reads_in_script = command.Has(kScript) && absl::string_view(flag) == "readonly";
    if (HasWord(description.flags, flag) && !reads_in_script) categories.emplace_back(category);
  }
  if (!command.family.empty() && command.name != "memory") categories.push_back(command.family);
  if (!HasWord(description.flags, "fast")) categories.emplace_back("@slow");
  AddTraits(kCategoryTraits, description.name, categories);
  return categories;
}

CommandDescription DescribeOne(const Command& command, absl::string_view name, int arity) {
  // Cluster clients route a sharded channel as they route a key.
  const KeyPositions keys = name == "ssubscribe" || name == "sunsubscribe" ? kAllKeys
                            : name == "spublish"                           ? kOneKey
                                                                           : command.keys;
  CommandDescription description{std::string(name), arity, keys};
  description.keys = KeySpecificationsOf(command, name, keys);
  description.flags = FlagsOf(command, description);
  description.categories = CategoriesOf(command, description);
  AddTraits(kTipTraits, name, description.tips);
  return description;
}

CommandDescription DescribeWithSubcommands(const Command& command) {
  std::vector<CommandDescription> subcommands;
  for (const absl::string_view entry : absl::StrSplit(kSubcommands, ' ')) {
    const Words parts = absl::StrSplit(entry, '=');
    if (entry.substr(0, entry.find('|')) != command.name) continue;
    subcommands.push_back(
        DescribeOne(command, parts[0], static_cast<int>(ParseInteger(parts[1]).value_or(0))));
  }
  // A command that needs a subcommand has no traits of its own.
  CommandDescription description =
      subcommands.empty() || command.arity == -1
          ? DescribeOne(command, command.name, command.arity)
          : CommandDescription{std::string(command.name), command.arity, kNoKeys, {}, {"@slow"}};
  description.subcommands = std::move(subcommands);
  return description;
}

const CommandDescription* FindSubcommand(const CommandDescription& parent, absl::string_view name) {
  for (const CommandDescription& each : parent.subcommands) {
    if (IsWord(name, absl::string_view(each.name).substr(parent.name.size() + 1))) return &each;
  }
  return nullptr;
}

}  // namespace

const std::vector<CommandDescription>& AllDescriptions() {
  static const auto* const kDescriptions = [] {
    auto* const all = new std::vector<CommandDescription>;
    for (const Command& command : AllCommands()) all->push_back(DescribeWithSubcommands(command));
    return all;
  }();
  return *kDescriptions;
}

const CommandDescription* FindDescription(absl::string_view name) {
  const size_t bar = name.find('|');
  const Command* const command = FindCommand(name.substr(0, bar));
  if (command == nullptr) return nullptr;
  const CommandDescription& found = AllDescriptions()[command - AllCommands().data()];
  return bar == absl::string_view::npos ? &found : FindSubcommand(found, name.substr(bar + 1));
}

const CommandDescription& DescriptionOf(const Request& request) {
  const CommandDescription& parent = AllDescriptions()[request.command - AllCommands().data()];
  const CommandDescription* const subcommand =
      request.arguments.size() < 2 ? nullptr : FindSubcommand(parent, request.arguments[1]);
  return subcommand == nullptr ? parent : *subcommand;
}

}  // namespace ringleader::redis
