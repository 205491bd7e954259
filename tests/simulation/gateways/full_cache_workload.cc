#include "tests/simulation/gateways/full_cache_workload.h"

#include <array>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ringleader::simulation {
namespace {

constexpr int kRefusingDatabase = 2;
constexpr int kRoomyDatabase = 3;
constexpr int kEvictingDatabase = 4;
constexpr std::array kCacheDatabases = {kRefusingDatabase, kRoomyDatabase, kEvictingDatabase};
constexpr int64_t kCacheLimitBytes = 12'000;
constexpr size_t kKeptKeysMax = 30;  // which take a tenth of the limit

// Adds up the numbers that follow `prefix`.
int64_t SumAfter(absl::string_view prefix, const std::vector<std::string>& lines) {
  int64_t sum = 0;
  for (absl::string_view line : lines) {
    int64_t number = 0;
    if (absl::ConsumePrefix(&line, prefix) && absl::SimpleAtoi(line, &number)) sum += number;
  }
  return sum;
}

bool HasOom(const std::vector<std::string>& lines) {
  return std::ranges::any_of(
      lines, [](const std::string& line) { return absl::StartsWith(line, "-OOM"); });
}

}  // namespace

void FullCacheWorkload::Send(int database, Commands commands,
                             const std::function<void(const Lines&)>& done) {
  const size_t gateway = random_.Below(hosts_.size());
  if (!hosts_.Trouble(gateway).empty()) return done({});
  commands.insert(commands.begin(), {"SELECT", absl::StrCat(database)});
  hosts_.CallRedis(gateway, RedisRequest(commands), [this, done](const std::string& replies) {
    world_.simulation().Trace(replies);
    done(absl::StrSplit(absl::StripPrefix(replies, "+OK"), "\r\n", absl::SkipEmpty()));
  });
}

FullCacheWorkload::Lines FullCacheWorkload::Call(int database, const Commands& commands) {
  const auto replies = std::make_shared<std::optional<Lines>>();
  Send(database, commands, [replies](const Lines& lines) { *replies = lines; });
  const Duration deadline = world_.simulation().now() + std::chrono::seconds(60);
  while (!replies->has_value() && world_.simulation().now() < deadline)
    world_.simulation().RunFor(std::chrono::milliseconds(20));
  return replies->value_or(Lines());
}

void FullCacheWorkload::Await(const std::function<std::string()>& find_fault) {
  const Duration deadline = world_.simulation().now() + std::chrono::seconds(60);
  while (world_.violation().empty()) {
    const std::string fault = find_fault();
    if (fault.empty()) return;
    if (world_.simulation().now() > deadline) return world_.Violation(fault);
    world_.simulation().RunFor(std::chrono::milliseconds(300));
  }
}

void FullCacheWorkload::Prepare() {
  constexpr std::array kPolicies = {"allkeys-lru", "allkeys-lfu", "allkeys-random"};
  for (const int database : kCacheDatabases) {
    const char* const policy =
        database == kRefusingDatabase ? "noeviction" : kPolicies[random_.Below(kPolicies.size())];
    const Commands set = {
        {"CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", absl::StrCat(kCacheLimitBytes)}};
    Await([&] { return Call(database, set) == Lines{"+OK"} ? "" : "a size limit cannot be set"; });
  }
}

void FullCacheWorkload::Start() {
  for (const int database : kCacheDatabases) Write(database);
}

FullCacheWorkload::Commands FullCacheWorkload::DrawChange() {
  const std::string key = absl::StrCat("k", random_.Below(12));
  const std::string text(random_.Below(3000), 'v');
  const std::string soon = absl::StrCat(random_.Between(1, 2000));
  const std::vector<Commands> changes = {
      {{"SET", key, text}},
      {{"SET", key, text, "PX", soon}},
      {{"SET", key, text, "EX", "100000"}},
      {{"RPUSH", key + "l", text, text, text}},
      {{"RENAME", key + "l", key}},
      {{"DEL", key, key + "l"}},
      {{"HSET", key + "h", "a", text, "b", text},
       {"HPEXPIRE", key + "h", soon, "FIELDS", "2", "a", random_.Chance(0.5) ? "b" : "c"}}};
  return changes[random_.Below(changes.size())];
}

void FullCacheWorkload::Write(int database) {
  if (is_stopped_) return;
  const std::string key = absl::StrCat("kept", ++last_number_);
  const bool keeps =
      database != kEvictingDatabase && kept_[database].size() < kKeptKeysMax && random_.Chance(0.3);
  Commands commands = keeps ? Commands{{"SET", key, "1", "EX", "100000"}} : DrawChange();
  if (database == kRoomyDatabase && !keeps)
    commands = {{"SET", key, std::string(1000, 'v'), "PX", "50"}};
  Send(database, commands, [=, this](const Lines& lines) {
    if (keeps && lines == Lines{"+OK"}) kept_[database].insert(key);
    if (database != kRefusingDatabase && HasOom(lines))
      world_.Violation("a database that may evict all keys has refused a write");
    world_.simulation().At(std::chrono::milliseconds(random_.Between(200, 600)),
                           [=, this] { Write(database); });
  });
}

std::string FullCacheWorkload::FindFault(int database) {
  std::set<std::string> lost = kept_[database];
  Commands measures;
  for (const std::string& line : Call(database, {{"KEYS", "*"}})) {
    if (line.front() == 'k') measures.push_back({"MEMORY", "USAGE", line});
    lost.erase(line);
  }
  const std::string name = absl::StrCat("database ", database);
  if (!lost.empty()) return absl::StrCat(name, " has lost the key ", *lost.begin());
  const int64_t scanned = SumAfter(":", Call(database, measures));
  const int64_t counted = SumAfter("used_memory:", Call(database, {{"INFO", "memory"}}));
  if (counted != scanned)
    return absl::StrCat(name, " counts ", counted, " bytes, but has ", scanned);
  return database != kRefusingDatabase && counted > kCacheLimitBytes
             ? name + " stays above its limit"
             : "";
}

void FullCacheWorkload::Finish() {
  is_stopped_ = true;
  const Commands overfill = {{"SET", "kingsize", std::string(kCacheLimitBytes, 'v')}};
  Await([&] {
    return HasOom(Call(kRefusingDatabase, overfill)) ? "" : "noeviction refuses no write";
  });
  for (const int database : kCacheDatabases) Await([&] { return FindFault(database); });
}

}  // namespace ringleader::simulation
