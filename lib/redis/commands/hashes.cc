// The commands for hashes.
#include <cmath>
#include <optional>
#include <set>

#include "absl/strings/str_cat.h"
#include "redis/commands/command.h"
#include "redis/protocol/glob.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

template <bool counts>
absl::Status HSet(Call& call) {
  if (call.size() % 2 == 1) return WrongArity(call.name());
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  const size_t before = hash->size();
  for (size_t at = 2; at < call.size(); at += 2) {
    hash->Put(call[at], call[at + 1]);
    hash->SetExpiry(call[at], 0);
  }
  call.MarkChanged(1);
  return counts ? call.ReplyCount(hash->size() - before) : call.ReplyOk();
}

absl::Status HSetNx(Call& call) {
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  return hash->Find(call[2]) != nullptr ? call.ReplyInteger(0) : HSet<true>(call);
}

absl::Status HGet(Call& call) {
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  return call.ReplyBulkOrNull(hash->Find(call[2]));
}

absl::Status HMGet(Call& call) {
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  call.reply.Array(call.size() - 2);
  for (size_t at = 2; at < call.size(); ++at) call.reply.BulkOrNull(hash->Find(call[at]));
  return absl::OkStatus();
}

absl::Status HDel(Call& call) {
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  const size_t before = hash->size();
  for (size_t at = 2; at < call.size(); ++at) hash->Erase(call[at]);
  if (hash->size() != before) call.MarkChanged(1);
  return call.ReplyCount(before - hash->size());
}

absl::Status HLen(Call& call) {
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  return call.ReplyCount(hash->size());
}

absl::Status HExists(Call& call) {
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  return call.ReplyInteger(hash->Find(call[2]) != nullptr ? 1 : 0);
}

absl::Status HStrLen(Call& call) {
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  const std::string* const value = hash->Find(call[2]);
  return call.ReplyCount(value == nullptr ? 0 : value->size());
}

template <bool with_names, bool with_values>
absl::Status HGetAll(Call& call) {
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  (with_names && with_values) ? call.reply.Map(hash->size()) : call.reply.Array(hash->size());
  for (const auto& [name, value] : hash->Fields()) {
    if (with_names) call.reply.Bulk(name);
    if (with_values) call.reply.Bulk(value);
  }
  return absl::OkStatus();
}

absl::Status HIncrBy(Call& call) {
  ASSIGN_OR_RETURN(const int64_t increment, IntegerOf(call[3]));
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  const std::string* const text = hash->Find(call[2]);
  const std::optional<int64_t> old = text == nullptr ? 0 : ParseInteger(*text);
  if (!old.has_value()) return Refusal("hash value is not an integer");
  ASSIGN_OR_RETURN(const int64_t sum, CheckedSum(*old, increment));
  hash->Put(call[2], absl::StrCat(sum));
  call.MarkChanged(1);
  return call.ReplyInteger(sum);
}

absl::Status HIncrByFloat(Call& call) {
  const std::optional<long double> increment = ParseLongDouble(call[3]);
  if (!increment.has_value()) return Refusal("value is not a valid float");
  if (std::isinf(*increment)) return Refusal("value is NaN or Infinity");
  ASSIGN_OR_RETURN(Hash* const hash, call.Open<Hash>(1));
  const std::string* const text = hash->Find(call[2]);
  const std::optional<long double> old = text == nullptr ? 0 : ParseLongDouble(*text);
  if (!old.has_value()) return Refusal("hash value is not a float");
  ASSIGN_OR_RETURN(const std::string sum, CheckedFloatSum(*old, *increment));
  hash->Put(call[2], sum);
  call.MarkChanged(1);
  return call.ReplyBulk(sum);
}

// Draws among all stored fields, and draws again for each one that is hidden.
std::vector<Field> DrawAmongHidden(const Hash& hash, size_t count, bool repeats, Random& random) {
  std::vector<Field> fields;
  std::set<size_t> seen;
  const size_t ranks = hash.all().size();
  while (fields.size() < count && seen.size() < ranks) {
    const size_t rank = random.Below(ranks);
    if (!repeats && !seen.insert(rank).second) continue;
    if (const Field field = hash.At(rank); !hash.IsHidden(field.first)) fields.push_back(field);
  }
  return fields;
}

absl::StatusOr<std::vector<Field>> DrawFields(const Hash& hash, int64_t count, Random& random) {
  constexpr size_t kHiddenPerVisibleMax = 16;
  ASSIGN_OR_RETURN(const auto drawn, DrawPositions(count, hash.size(), random));
  // Redis returns all fields of a small hash in their order.
  const bool lists_all = (count > 0 && drawn.size() == hash.size()) ||
                         hash.hidden_fields() > kHiddenPerVisibleMax * hash.size();
  if (!lists_all && hash.hidden_fields() > 0)
    return DrawAmongHidden(hash, drawn.size(), /*repeats=*/count < 0, random);
  const std::vector<Field> all = lists_all ? hash.Fields() : std::vector<Field>();
  std::vector<Field> fields;
  fields.reserve(drawn.size());
  for (const size_t at : drawn) fields.push_back(at < all.size() ? all[at] : hash.At(at));
  return fields;
}

absl::Status HRandField(Call& call) {
  ASSIGN_OR_RETURN(const int64_t count, call.size() > 2 ? IntegerOf(call[2]) : 1);
  const bool with_values = call.size() == 4 && IsWord(call[3], "withvalues");
  if (call.size() > 3 && !with_values) return SyntaxError();
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  if (call.keyspace.has_missing()) return absl::UnavailableError("ERR pages have not been read");
  ASSIGN_OR_RETURN(const std::vector<Field> fields, DrawFields(*hash, count, call.random));
  if (call.size() == 2) return fields.empty() ? call.ReplyNull() : call.ReplyBulk(fields[0].first);
  with_values ? call.reply.Pairs(fields.size()) : call.reply.Array(fields.size());
  for (const auto& [name, value] : fields) {
    if (with_values) call.reply.Pair();
    call.reply.Bulk(name);
    if (with_values) call.reply.Bulk(value);
  }
  return absl::OkStatus();
}

absl::Status HScan(Call& call) {
  ASSIGN_OR_RETURN(const ScanOptions options, ScanOptionsOf(call.arguments, 2));
  ASSIGN_OR_RETURN(const Hash* const hash, call.Open<Hash>(1));
  const ScannedFields scanned =
      hash->is_small() ? ScannedFields{hash->Fields()} : hash->Scan(options.cursor, options.count);
  std::vector<std::string> elements;
  for (const auto& [name, value] : scanned.fields) {
    if (!MatchesGlob(options.pattern, name)) continue;
    elements.emplace_back(name);
    if (options.wants_values) elements.emplace_back(value);
  }
  return call.ReplyScan(scanned.cursor, elements);
}

}  // namespace

std::vector<Command> HashCommands() {
  return {{"hset", -4, kGrows, HSet<true>},
          {"hmset", -4, kGrows, HSet<false>},
          {"hsetnx", 4, kGrows, HSetNx},
          {"hget", 3, kReads, HGet},
          {"hmget", -3, kReads, HMGet},
          {"hdel", -3, kWrites, HDel},
          {"hlen", 2, kReads, HLen},
          {"hexists", 3, kReads, HExists},
          {"hstrlen", 3, kReads, HStrLen},
          {"hgetall", 2, kReads, HGetAll<true, true>},
          {"hkeys", 2, kReads, HGetAll<true, false>},
          {"hvals", 2, kReads, HGetAll<false, true>},
          {"hincrby", 4, kGrows, HIncrBy},
          {"hincrbyfloat", 4, kGrows, HIncrByFloat},
          {"hrandfield", -2, kReads | kCostly, HRandField},
          {"hscan", -3, kReads | kCostly, HScan}};
}

}  // namespace ringleader::redis
