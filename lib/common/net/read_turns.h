// ReadTurns bounds the requests that a listener receives at once.
//
// gRPC buffers a whole message before it shows its size, but only once the message is being read.
// A call therefore needs a **turn** to read its request. A small request has arrived already, and
// returns its turn at once. A peer holds at most half of the turns, and a free one goes to the peer
// that holds the fewest, so one client's large requests do not delay another's. A peer without a
// turn does not wait for turns that are older than kSlowTurn, and every turn ends after kTurnMax.
//
// Thread-safe.
#ifndef RINGLEADER_COMMON_NET_READ_TURNS_H_
#define RINGLEADER_COMMON_NET_READ_TURNS_H_

#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <utility>

#include "common/base/mutex.h"
#include "common/env/clock.h"

namespace ringleader {

class ReadTurns {
 public:
  static constexpr Duration kSlowTurn = std::chrono::milliseconds(250);
  static constexpr Duration kTurnMax = std::chrono::seconds(2);

  class Reader {
   public:
    virtual ~Reader() = default;
    // These run under the lock. After Sleep, the reader calls Ask again when Wake has been called,
    // or else after a pause.
    virtual void Sleep() = 0;
    virtual void Wake() = 0;

   private:
    friend class ReadTurns;

    enum class State : uint8_t { kAbsent, kWaiting, kHolding };
    State state_ = State::kAbsent;
    std::string peer_;
    std::list<Reader*>::iterator place_;  // among its peer's waiters, or among the holders
    Instant since_;                       // in its state
  };

  // There are at least two turns.
  explicit ReadTurns(size_t turns) : turns_(turns) {}

  // Returns true if the reader has a turn. Otherwise it calls the reader's Sleep.
  bool Ask(Reader& reader, std::string peer, const Instant& now) {
    MutexLock lock(mutex_);
    if (reader.state_ == Reader::State::kAbsent) {
      std::list<Reader*>& waiters = peers_[peer].waiters;
      reader.state_ = Reader::State::kWaiting;
      reader.peer_ = std::move(peer);
      reader.place_ = waiters.insert(waiters.end(), &reader);
      reader.since_ = now;
    }
    if (reader.state_ == Reader::State::kWaiting) Grant(now, &reader);
    if (reader.state_ == Reader::State::kHolding) return true;
    reader.Sleep();
    return false;
  }

  // Ends the reader's turn or its wait. It must precede the reader's destruction.
  void Leave(Reader& reader, const Instant& now) {
    MutexLock lock(mutex_);
    if (reader.state_ == Reader::State::kAbsent) return;
    if (reader.state_ == Reader::State::kWaiting) reader.Wake();
    Remove(reader);
    Grant(now, nullptr);
  }

 private:
  struct Peer {
    size_t turns = 0;
    std::list<Reader*> waiters;  // the oldest first
  };

  void Remove(Reader& reader) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto peer = peers_.find(reader.peer_);
    if (std::exchange(reader.state_, Reader::State::kAbsent) == Reader::State::kHolding) {
      holders_.erase(reader.place_);
      --peer->second.turns;
    } else {
      peer->second.waiters.erase(reader.place_);
    }
    if (peer->second.turns == 0 && peer->second.waiters.empty()) peers_.erase(peer);
  }

  // Returns null if no waiter may have a turn.
  Peer* NextPeer() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto rank = [](const Peer& peer) {
      return std::pair(peer.turns, peer.waiters.front()->since_.raw);
    };
    Peer* next = nullptr;
    for (auto& [name, peer] : peers_) {
      if (peer.waiters.empty() || peer.turns >= turns_ / 2) continue;
      if (next == nullptr || rank(peer) < rank(*next)) next = &peer;
    }
    return next;
  }

  // Returns whether one of the newest `turns_` holders is slow. There must be that many.
  bool HasSlowTurn(const Instant& now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const Reader* const holder = *std::prev(holders_.end(), static_cast<ptrdiff_t>(turns_));
    return WaiterElapsed(holder->since_, now) >= kSlowTurn;
  }

  void Grant(const Instant& now, const Reader* awake) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    while (!holders_.empty() && WaiterElapsed(holders_.front()->since_, now) >= kTurnMax)
      Remove(*holders_.front());
    while (holders_.size() < turns_ || HasSlowTurn(now)) {
      Peer* const peer = NextPeer();
      if (peer == nullptr || (holders_.size() >= turns_ && peer->turns != 0)) return;
      Reader& next = *peer->waiters.front();
      holders_.splice(holders_.end(), peer->waiters, next.place_);
      ++peer->turns;
      next.state_ = Reader::State::kHolding;
      next.since_ = now;
      if (&next != awake) next.Wake();
    }
  }

  const size_t turns_;
  Mutex mutex_;
  std::list<Reader*> holders_ ABSL_GUARDED_BY(mutex_);  // the oldest first
  std::map<std::string, Peer> peers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_READ_TURNS_H_
