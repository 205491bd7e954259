#include "tests/simulation/checkers/linearizability.h"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "common/env/random.h"

namespace ringleader::simulation {
namespace {

constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

// The value after the event, or nothing if its output contradicts the value before.
std::optional<int64_t> Apply(const RegisterEvent& event, int64_t value) {
  const bool pinned = event.known || event.output_known;
  switch (event.operation) {
    case RegisterOperation::kRead:
      if (pinned && event.output != value) return std::nullopt;
      return value;
    case RegisterOperation::kWrite:
      return event.input;
    case RegisterOperation::kSwap:
      if (pinned && event.output != value) return std::nullopt;
      return event.input;
    case RegisterOperation::kCompareAndSet: {
      const bool set = value == event.expected;
      if (pinned && (event.output == 1) != set) return std::nullopt;
      return set ? event.input : value;
    }
    case RegisterOperation::kAdd:
      if (pinned && event.output != value + event.input) return std::nullopt;
      return value + event.input;
  }
  return std::nullopt;
}

// The value that has to be there when the event takes effect; none: any will do, or a refused
// condition.
std::optional<int64_t> Needs(const RegisterEvent& event) {
  if (!event.known) return std::nullopt;
  switch (event.operation) {
    case RegisterOperation::kRead:
    case RegisterOperation::kSwap:
      return event.output;
    case RegisterOperation::kCompareAndSet:
      return event.output == 1 ? std::optional<int64_t>(event.expected) : std::nullopt;
    case RegisterOperation::kAdd:
      return event.output - event.input;
    case RegisterOperation::kWrite:
      break;
  }
  return std::nullopt;
}

// The value that the event may leave where another one was; none: nobody can tell.
std::optional<int64_t> Makes(const RegisterEvent& event) {
  if (event.operation != RegisterOperation::kAdd) return event.input;
  if (event.known || event.output_known) return event.output;
  return std::nullopt;
}

// Whatever was there before.
bool Overwrites(const RegisterEvent& event) {
  return event.operation == RegisterOperation::kWrite ||
         (event.operation == RegisterOperation::kSwap && !event.known && !event.output_known);
}

std::string Describe(const RegisterEvent& event) {
  static constexpr const char* kNames[] = {"read", "write", "swap", "cas", "add"};
  return absl::StrCat(kNames[static_cast<int>(event.operation)], "(",
                      event.operation == RegisterOperation::kCompareAndSet
                          ? absl::StrCat(event.expected, " -> ")
                          : "",
                      event.input, ") = ", event.known ? absl::StrCat(event.output) : "?", " [",
                      event.call, ", ", event.known ? absl::StrCat(event.returned) : "open", "]");
}

// Depth-first over the order in which events took effect. A state is which events have been placed
// and the value they left; one that was seen before leads nowhere new, nor does one that has used
// up more events of unknown outcome than another with the same known ones and the same value.
//
// Events of unknown outcome never return, so each could be placed anywhere after its call, and most
// never are. One is placed only where the next event needs it: if that event fits without it too,
// either it has no effect that lasts or it may as well come later, and the search will look there.
//
// A value that an event still has to find, and that nobody can bring back, is not given up: else a
// write that waited long beside dozens of others would have all orders of them tried in vain.
class Search {
 public:
  Search(std::vector<RegisterEvent> known, std::vector<RegisterEvent> unknown, uint64_t steps_max)
      : known_count_(known.size()), steps_max_(steps_max), events_(std::move(known)) {
    events_.insert(events_.end(), unknown.begin(), unknown.end());
    placed_.resize(events_.size(), false);
    used_.resize((unknown.size() + 63) / 64);
    Random random(1);
    for (size_t i = 0; i < events_.size(); ++i) {
      marks_.push_back({random.Next(), random.Next()});
      Count(events_[i], 1);
    }
  }

  LinearizabilityResult Run(int64_t initial) {
    std::vector<Frame> stack = {{.value = initial}};
    while (known_placed_ < known_count_) {
      if (++steps_ > steps_max_) return {LinearizabilityResult::kUndecided, "gave up"};
      Frame& top = stack.back();
      const size_t candidate = NextCandidate(top.next);
      if (candidate == kNone) {
        if (stack.size() == 1) return {LinearizabilityResult::kViolation, Explain()};
        const size_t undone = top.placed;
        stack.pop_back();
        Unplace(undone);
        continue;
      }
      top.next = candidate + 1;
      const auto after = Apply(events_[candidate], top.value);
      if (!after.has_value() || !NeedsWhatCameBefore(stack, candidate, *after)) continue;
      if (candidate >= known_count_ && *after == top.value) continue;  // as if it never happened
      // What fits and can never change anything may as well come first: no other order has to be
      // tried. A write of what is there already may be needed elsewhere.
      const bool changes_nothing = candidate < known_count_ && *after == top.value &&
                                   events_[candidate].operation != RegisterOperation::kWrite;
      if (changes_nothing) top.next = events_.size();
      const Frame next{.value = *after, .placed = candidate};
      const int64_t before = top.value;
      Place(candidate);
      if ((*after != before && IsMissed(before, *after)) || WasSeen(*after)) {
        Unplace(candidate);
      } else {
        stack.push_back(next);
      }
    }
    return {};
  }

 private:
  static constexpr size_t kNone = static_cast<size_t>(-1);
  static constexpr size_t kWordsComparedInAStep = 32;  // take about as long as one
  using Hash = std::pair<uint64_t, uint64_t>;
  using Used = std::vector<uint64_t>;  // a bit for each event of unknown outcome

  struct Frame {
    size_t next = 0;  // event to try
    int64_t value = 0;
    size_t placed = kNone;  // what led here
  };

  // The first event at or after `from` that may be next: unplaced, and called before every unplaced
  // known one returned. Known events come first.
  size_t NextCandidate(size_t from) const {
    int64_t earliest_return = kNever;
    size_t end = first_unplaced_;
    for (; end < known_count_ && events_[end].call <= earliest_return; ++end) {
      if (!placed_[end]) earliest_return = std::min(earliest_return, events_[end].returned);
    }
    for (size_t i = std::max(from, first_unplaced_); i < end; ++i) {
      if (!placed_[i]) return i;
    }
    for (size_t i = std::max(from, known_count_); i < events_.size(); ++i) {
      if (events_[i].call > earliest_return) break;
      if (!placed_[i] && !HasEarlierTwin(i)) return i;
    }
    return kNone;
  }

  // Of equal events of unknown outcome the one that was called first can be placed wherever another
  // can.
  bool HasEarlierTwin(size_t i) const {
    for (size_t other = known_count_; other < i; ++other) {
      if (!placed_[other] && events_[other].operation == events_[i].operation &&
          events_[other].output_known == events_[i].output_known &&
          events_[other].output == events_[i].output && events_[other].input == events_[i].input &&
          events_[other].expected == events_[i].expected) {
        return true;
      }
    }
    return false;
  }

  // False if the event placed last has an unknown outcome and is not what lets `candidate` come
  // here: a known event could go before it, and a write would make it useless.
  bool NeedsWhatCameBefore(const std::vector<Frame>& stack, size_t candidate, int64_t after) const {
    const Frame& top = stack.back();
    if (top.placed == kNone || top.placed < known_count_) return true;
    if (candidate >= known_count_) return !Overwrites(events_[candidate]);
    const auto without = Apply(events_[candidate], stack[stack.size() - 2].value);
    if (!without.has_value()) return true;
    return *without != after && Apply(events_[top.placed], *without) != after;
  }

  void Place(size_t i) {
    Toggle(i);
    if (i < known_count_) ++known_placed_;
    deepest_ = std::max(deepest_, known_placed_);
    while (first_unplaced_ < known_count_ && placed_[first_unplaced_]) ++first_unplaced_;
  }

  void Unplace(size_t i) {
    Toggle(i);
    if (i < known_count_) --known_placed_;
    first_unplaced_ = std::min(first_unplaced_, i);
  }

  void Count(const RegisterEvent& event, int change) {
    if (const auto needed = Needs(event)) needed_[*needed] += change;
    if (event.operation == RegisterOperation::kRead) return;
    const auto made = Makes(event);
    (made.has_value() ? made_[*made] : made_any_) += change;
    if (event.operation == RegisterOperation::kAdd) {
      subtracts_ |= event.input < 0;
    } else if ((set_[event.input] += change) == 0) {
      set_.erase(event.input);
    }
  }

  // An event that is not placed yet has to find the value, and none can leave it any more. Of
  // additions whose sum nobody knows that is certain where the value is above it and nothing sets a
  // lower one.
  bool IsMissed(int64_t value, int64_t now) const {
    const auto needed = needed_.find(value), made = made_.find(value);
    if (needed == needed_.end() || needed->second == 0) return false;
    if (made != made_.end() && made->second > 0) return false;
    return made_any_ == 0 ||
           (now > value && !subtracts_ && (set_.empty() || set_.begin()->first > value));
  }

  void Toggle(size_t i) {
    Count(events_[i], placed_[i] ? 1 : -1);
    placed_[i] = !placed_[i];
    if (i >= known_count_) {
      used_[(i - known_count_) / 64] ^= uint64_t{1} << ((i - known_count_) % 64);
      return;
    }
    hash_.first ^= marks_[i].first;
    hash_.second ^= marks_[i].second;
  }

  // With the same known events placed and the same value left, by fewer of the unknown ones or the
  // same: whatever could follow now could have followed then.
  bool WasSeen(int64_t value) {
    std::vector<Used>& before = seen_[{hash_, value}];
    steps_ += before.size() * used_.size() / kWordsComparedInAStep;
    const auto covers = [](const Used& some, const Used& all) {
      for (size_t i = 0; i < some.size(); ++i) {
        if ((some[i] & ~all[i]) != 0) return false;
      }
      return true;
    };
    for (const Used& used : before) {
      if (covers(used, used_)) return true;
    }
    std::erase_if(before, [&](const Used& used) { return covers(used_, used); });
    before.push_back(used_);
    return false;
  }

  std::string Explain() const {
    std::string text = absl::StrCat("no order fits; at most ", deepest_, " of ", known_count_,
                                    " operations could be placed. Around there:\n");
    const size_t from = deepest_ > 12 ? deepest_ - 12 : 0;
    for (size_t i = from; i < std::min(known_count_, deepest_ + 12); ++i) {
      absl::StrAppend(&text, "  ", Describe(events_[i]), "\n");
    }
    return text;
  }

  const size_t known_count_;
  const uint64_t steps_max_;
  std::vector<RegisterEvent>
      events_;  // the known ones by call time, then the unknown ones by call time
  std::vector<bool> placed_;
  std::vector<Hash> marks_;  // a set of placed events is told by the exclusive or of its marks
  Hash hash_{0, 0};          // of the known ones
  Used used_;                // the unknown ones that are placed
  uint64_t steps_ = 0;
  size_t known_placed_ = 0;
  size_t first_unplaced_ = 0;
  size_t deepest_ = 0;
  absl::flat_hash_map<std::pair<Hash, int64_t>, std::vector<Used>> seen_;
  // By value: events that are not placed yet and have to find it, or may leave it.
  absl::flat_hash_map<int64_t, int> needed_, made_;
  int made_any_ = 0;            // may leave one that nobody can tell
  std::map<int64_t, int> set_;  // by value: may leave it whatever was there
  bool subtracts_ = false;
};

}  // namespace

std::string LinearizabilityResult::Complaint() const {
  if (verdict == kLinearizable) return "";
  return absl::StrCat(
      verdict == kUndecided ? "the history could not be decided: " : "not linearizable: ",
      explanation);
}

LinearizabilityResult CheckRegister(std::vector<RegisterEvent> history, int64_t initial,
                                    uint64_t steps_max) {
  std::stable_sort(history.begin(), history.end(),
                   [](const auto& a, const auto& b) { return a.call < b.call; });
  std::vector<RegisterEvent> known, unknown;
  for (const RegisterEvent& event : history) {
    // A read of unknown outcome says nothing.
    if (event.known) known.push_back(event);
    if (!event.known && event.operation != RegisterOperation::kRead) unknown.push_back(event);
  }
  return Search(std::move(known), std::move(unknown), steps_max).Run(initial);
}

}  // namespace ringleader::simulation
