#include "tests/simulation/key_value/key_value_history.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"

namespace ringleader::simulation {
namespace {

using EventKind = KeyValueEvent::Kind;

std::string CheckLockEvents(std::vector<KeyValueEvent> events) {
  std::ranges::stable_sort(events, {}, &KeyValueEvent::time_ns);
  std::set<uint64_t> tokens;
  for (const KeyValueEvent& event : events) {
    if (event.kind == EventKind::kAcquired && !tokens.insert(event.number).second)
      return absl::StrCat("tokens rise: two holders got ", event.number);
    // This also finds a token that falls, because its holder then holds after a greater one.
    if (tokens.empty() || event.number >= *tokens.rbegin()) continue;
    if (event.kind == EventKind::kHeld)
      return absl::StrCat("one holder: token ", event.number, " is held after ", *tokens.rbegin());
    if (event.kind == EventKind::kFenced)
      return absl::StrCat("fencing: token ", event.number, " has written after ", *tokens.rbegin());
  }
  return tokens.size() < 2 ? "the lock never changed hands" : "";
}

std::string CheckCounterEvents(const std::vector<KeyValueEvent>& events, uint64_t counter) {
  std::set<uint64_t> added;
  std::map<uint64_t, int> possible;  // the writes of each value that may have been applied
  for (const KeyValueEvent& event : events) {
    if (event.kind == EventKind::kTried) ++possible[event.number];
    if (event.kind == EventKind::kRefused) --possible[event.number];
    if (event.kind == EventKind::kAdded &&
        (!added.insert(event.number).second || event.number > counter))
      return absl::StrCat("exact counter: an increment to ", event.number, " was lost");
  }
  for (uint64_t value = 1; value <= counter; ++value) {
    if (possible[value] <= 0) return absl::StrCat("exact counter: no increment explains ", value);
  }
  return added.empty() ? "the counter was never incremented" : "";
}

uint64_t LastNumberOf(const std::vector<KeyValueEvent>& events, EventKind kind) {
  const auto last = std::find_if(events.rbegin(), events.rend(),
                                 [kind](const KeyValueEvent& each) { return each.kind == kind; });
  return last == events.rend() ? 0 : last->number;
}

std::string CheckIncrementEvents(const std::vector<KeyValueEvent>& events) {
  const uint64_t sum = LastNumberOf(events, EventKind::kSum);
  std::set<uint64_t> returned;
  uint64_t possible = 0;
  for (const KeyValueEvent& event : events) {
    if (event.kind == EventKind::kIncrementing) ++possible;
    if (event.kind == EventKind::kNotIncremented) --possible;
    if (event.kind == EventKind::kIncremented &&
        (!returned.insert(event.number).second || event.number > sum))
      return absl::StrCat("increments: the one to ", event.number, " was lost");
  }
  if (sum > possible) return absl::StrCat("increments: ", possible, " of them made ", sum);
  return returned.empty() ? "Increment never succeeded" : "";
}

std::string CheckPrefixEvents(std::vector<KeyValueEvent> events) {
  const uint64_t last = LastNumberOf(events, EventKind::kLastPair);
  std::ranges::stable_sort(events, {}, &KeyValueEvent::time_ns);
  std::set<uint64_t> committed;
  for (const KeyValueEvent& event : events) {
    if (event.kind == EventKind::kTornPair)
      return absl::StrCat("prefixes: half of the transaction ", event.number, " was read");
    if (event.kind == EventKind::kPaired &&
        (!committed.insert(event.number).second || event.number > last))
      return absl::StrCat("prefixes: the transaction ", event.number, " was lost");
    if (event.kind == EventKind::kReadPair &&
        committed.upper_bound(event.number) != committed.end())
      return absl::StrCat("prefixes: ", event.number, " was read after ", *committed.rbegin());
  }
  return committed.empty() ? "no transaction of a bucket has committed" : "";
}

std::string CheckWatchEvents(const std::vector<KeyValueEvent>& events, EventKind kind,
                             uint64_t counter, const std::vector<uint64_t>& running) {
  const char* const watch = kind == EventKind::kSawKey     ? "the watch of a key"
                            : kind == EventKind::kSawQuery ? "the watch of a query"
                                                           : "the watch of a prefix";
  std::map<uint64_t, uint64_t> seen;
  for (const KeyValueEvent& event : events) {
    if (event.kind == kind && std::exchange(seen[event.worker], event.number) > event.number)
      return absl::StrCat("ordered watches: ", watch, " went back to ", event.number);
  }
  for (const uint64_t worker : running) {
    if (seen[worker] != counter)
      return absl::StrCat("last value: ", watch, " ended on ", seen[worker], ", not on ", counter);
  }
  return "";
}

}  // namespace

std::string CheckKeyValueHistory(const std::vector<KeyValueEvent>& events, uint64_t counter,
                                 const std::vector<uint64_t>& running) {
  for (const std::string& violation :
       {CheckLockEvents(events), CheckCounterEvents(events, counter), CheckIncrementEvents(events),
        CheckPrefixEvents(events),
        CheckWatchEvents(events, EventKind::kSawPair, LastNumberOf(events, EventKind::kLastPair),
                         running),
        CheckWatchEvents(events, EventKind::kSawKey, counter, running),
        CheckWatchEvents(events, EventKind::kSawQuery, counter, running)}) {
    if (!violation.empty()) return violation;
  }
  return "";
}

}  // namespace ringleader::simulation
