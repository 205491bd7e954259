#include "tests/model_check/prefix_model.h"

#include <array>
#include <bit>
#include <deque>
#include <set>
#include <vector>

namespace ringleader::prefix_model {
namespace {

constexpr int kChangesMax = 3;
constexpr int kBoth = 3;  // the set of both partitions

struct Partition {
  uint8_t value = 0;   // the number of changes that it has applied
  uint8_t locked = 0;  // by the open transaction
  uint8_t leased = 0;  // the cache may serve `cached`
  uint8_t cached = 0;
};

// A read of the cache looks at each partition, and then at the first again. A read of the cluster
// works in rounds, whose requests arrive and are answered in any order.
enum class Phase : uint8_t {
  kIdle,
  kLookedAtFirst,
  kLookedAtBoth,
  kFirstRound,
  kLaterRound,
  kEnded
};

struct State {
  std::array<Partition, 2> partitions = {};
  std::array<uint8_t, 2> committed = {};  // the prefix's true state
  uint8_t changes = 0;
  uint8_t open = 0;        // the partitions that the current change has yet to write
  uint8_t is_decided = 0;  // that change is a transaction, and has committed
  Phase phase = Phase::kIdle;
  std::array<uint8_t, 2> read = {};
  uint8_t arrived = 0;  // these three are sets of partitions in the current round
  uint8_t waiting = 0;  // for a lock that was there at the arrival
  uint8_t answered = 0;
  uint8_t is_spoiled = 0;
  uint16_t existed = 0;  // the true states since the read began, as bits
};
using Bytes = std::array<uint8_t, sizeof(State)>;

uint16_t BitOf(const std::array<uint8_t, 2>& values) {
  return static_cast<uint16_t>(1 << (values[0] * (kChangesMax + 1) + values[1]));
}

class Steps {
 public:
  Steps(const State& state, Mutation mutation) : now_(state), mutation_(mutation) {
    BeginChange();
    for (int p = 0; p < 2; ++p) {
      Lease(p);
      Write(p);
      ReadRound(p);
    }
    Decide();
    ReadCache();
  }

  std::vector<State> next;

 private:
  State& Add() { return next.emplace_back(now_); }

  static void Commit(State& state, int partitions) {
    for (int p = 0; p < 2; ++p) state.committed[p] += partitions >> p & 1;
    if (state.phase != Phase::kIdle) state.existed |= BitOf(state.committed);
  }

  void BeginChange() {
    for (uint8_t partitions = 1;
         now_.open == 0 && now_.changes < kChangesMax && partitions <= kBoth; ++partitions) {
      State& state = Add();
      ++state.changes;
      state.open = partitions;
      state.is_decided = 0;
    }
  }

  // A lease may end at any time: by an invalidation, an election or its deadline.
  void Lease(int p) {
    const Partition& partition = now_.partitions[p];
    if (partition.leased == 0 && partition.locked != 0 && mutation_ != Mutation::kGrantsOverLock)
      return;
    Partition& changed = Add().partitions[p];
    changed.leased ^= 1;
    changed.cached = changed.leased * partition.value;
  }

  void Write(int p) {
    const Partition& partition = now_.partitions[p];
    if ((now_.open >> p & 1) == 0) return;
    const bool is_plain = now_.open != kBoth && now_.is_decided == 0;
    if (!is_plain && now_.is_decided == 0) {
      if (partition.locked == 0 &&
          (partition.leased == 0 || mutation_ == Mutation::kLockKeepsLease))
        Add().partitions[p].locked = 1;
      return;
    }
    if (is_plain && partition.leased != 0 && mutation_ != Mutation::kWriteKeepsLease) return;
    State& state = Add();
    if (is_plain) Commit(state, 1 << p);
    ++state.partitions[p].value;
    state.partitions[p].locked = 0;
    state.open &= ~(1 << p);
    state.waiting &= ~(1 << p);
  }

  void Decide() {
    if (now_.is_decided != 0 || now_.partitions[0].locked == 0 || now_.partitions[1].locked == 0)
      return;
    State& state = Add();
    state.is_decided = 1;
    Commit(state, kBoth);
  }

  void ReadCache() {
    const auto& [first, second] = now_.partitions;
    if (now_.phase == Phase::kIdle) {
      for (const bool is_hit : {false, true}) {
        if (is_hit && first.leased == 0) continue;
        State& state = Add();
        state.phase = is_hit ? Phase::kLookedAtFirst : Phase::kFirstRound;
        state.existed = BitOf(now_.committed);
        state.read[0] = is_hit ? first.cached : 0;
      }
    } else if (now_.phase == Phase::kLookedAtFirst && second.leased != 0) {
      State& state = Add();
      state.read[1] = second.cached;
      state.phase = mutation_ == Mutation::kOneLook ? Phase::kEnded : Phase::kLookedAtBoth;
    } else if (now_.phase == Phase::kLookedAtBoth && first.leased != 0 &&
               (first.cached == now_.read[0] || mutation_ == Mutation::kAcceptsNewerLease)) {
      Add().phase = Phase::kEnded;
    }
  }

  void ReadRound(int p) {
    const int bit = 1 << p;
    if ((now_.phase != Phase::kFirstRound && now_.phase != Phase::kLaterRound) ||
        ((now_.answered | now_.waiting) & bit) != 0)
      return;
    State& state = Add();
    if ((state.arrived & bit) == 0) {
      state.arrived |= bit;
      if (mutation_ != Mutation::kReadIgnoresLock) state.waiting |= now_.partitions[p].locked * bit;
      return;
    }
    state.is_spoiled |=
        now_.phase == Phase::kFirstRound || state.read[p] != now_.partitions[p].value ? 1 : 0;
    state.read[p] = now_.partitions[p].value;
    if ((state.answered |= bit) != kBoth) return;
    const bool ends = state.is_spoiled == 0 || mutation_ == Mutation::kOneRound;
    state.phase = ends ? Phase::kEnded : Phase::kLaterRound;
    state.arrived = state.answered = state.is_spoiled = 0;
  }

  const State now_;
  const Mutation mutation_;
};

}  // namespace

const char* NameOf(Mutation mutation) {
  constexpr std::array kNames = {"a prefix over two partitions",
                                 "a write that keeps the lease of its prefix",
                                 "a lock that keeps the lease of its prefix",
                                 "prefix granted over a lock",
                                 "one look at each cached part",
                                 "a second look that accepts a newer lease",
                                 "a read of a prefix that ignores locks",
                                 "one round of a prefix"};
  static_assert(kNames.size() == static_cast<std::size_t>(Mutation::kCount));
  return kNames[static_cast<std::size_t>(mutation)];
}

Result Search(Mutation mutation) {
  static_assert(std::has_unique_object_representations_v<State>, "states are compared as bytes");
  std::set<Bytes> seen;
  Result result;
  for (std::deque<State> open(1); !open.empty(); open.pop_front()) {
    if (open.front().phase == Phase::kEnded) {
      ++result.reads;
      result.is_broken |= (open.front().existed & BitOf(open.front().read)) == 0;
      continue;
    }
    const Steps steps(open.front(), mutation);
    for (const State& next : steps.next) {
      if (seen.insert(std::bit_cast<Bytes>(next)).second) open.push_back(next);
    }
  }
  result.states = seen.size();
  return result;
}

}  // namespace ringleader::prefix_model
