// ArrivalGuard bounds the bytes of the messages that are still arriving at a gRPC listener.
//
// gRPC buffers a whole message before it shows it, and beyond its own quota it ends the streams of
// any client. The guard therefore keeps a **balance** for each connection: the bytes that its
// socket has received, less the messages that its calls have got. When the balances exceed the
// bound, the connection with the largest one loses the calls that still await a message.
//
// The guard's thread samples the kernel's counts, so the bound can be exceeded by the bytes of one
// period. A balance errs on the low side, so that the frames of HTTP/2 and TLS never add up to a
// cut.
//
// Thread-safe. A Receiver is used by one thread, except for CountSent.
#ifndef RINGLEADER_COMMON_NET_ARRIVAL_GUARD_H_
#define RINGLEADER_COMMON_NET_ARRIVAL_GUARD_H_

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/mutex.h"
#include "common/net/address.h"

namespace ringleader {

// Returns the bytes that a TCP socket has received in its life, or 0 for any other descriptor.
int64_t ReceivedBytesOf(int descriptor);

class ArrivalGuard {
 public:
  // HTTP/2's window for a stream that nobody reads. A connection may hold this much uncounted.
  static constexpr int64_t kWindowBytes = 64 << 10;

  // Receiver is one call of a connection.
  class Receiver;

  explicit ArrivalGuard(uint64_t bytes_max, std::function<int64_t(int)> meter = ReceivedBytesOf);
  // No Receiver may be left.
  ~ArrivalGuard();

  // Takes a connection before its first call. The guard does not own the descriptor.
  void Watch(const HostPort& peer, int descriptor);
  // Updates some balances, and cuts calls if they exceed the bound. Returns whether any has risen.
  bool Sample();

 private:
  using Peer = std::pair<uint16_t, std::string>;
  struct Connection {
    int descriptor = -1;
    int64_t received = 0;            // at the last sample
    std::atomic<int64_t> taken = 0;  // the part of the received bytes that gRPC no longer holds
    size_t calls = 0;
    std::list<Receiver*> waiting;  // for their turn to read
    std::list<Receiver*> reading;
    std::list<Connection*>::iterator place;  // in `sampled_`, while it awaits a message

    bool awaits() const { return !waiting.empty() || !reading.empty(); }
    int64_t held() const { return std::max<int64_t>(0, received - taken - kWindowBytes); }
  };
  using Connections = std::map<Peer, Connection>;

  bool Measure(Connection& connection) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  int64_t HeldBytes() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CutLargest(std::vector<std::function<void()>>& cuts) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Unlist(Receiver& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const int64_t bytes_max_;
  const std::function<int64_t(int)> meter_;
  Mutex mutex_;
  // gRPC does not report a closed socket, so an entry stays until its descriptor is used again.
  std::map<Peer, int> descriptors_ ABSL_GUARDED_BY(mutex_);
  std::map<int, Peer> peers_ ABSL_GUARDED_BY(mutex_);
  Connections connections_ ABSL_GUARDED_BY(mutex_);         // that have calls
  std::list<Connection*> sampled_ ABSL_GUARDED_BY(mutex_);  // the next one is first
  std::set<Connection*> holders_ ABSL_GUARDED_BY(mutex_);   // includes all that hold bytes
  std::atomic<bool> is_stopped_ = false;
  std::thread thread_;
};

class ArrivalGuard::Receiver {
 public:
  // The call waits for its turn until BeginReading. `cut` ends it, and may run after its end.
  Receiver(ArrivalGuard& guard, const HostPort& peer, std::function<void()> cut);
  ~Receiver();
  Receiver(const Receiver&) = delete;
  Receiver& operator=(const Receiver&) = delete;

  void BeginReading();
  // Counts a message. Returns false if the call is cut, and the message must then be dropped.
  [[nodiscard]] bool Take(uint64_t bytes, bool is_last);
  // Reports that the call awaits no further message. A part of one may have been discarded.
  void EndReading();
  // Counts a sent message, which the peer answers with window updates.
  void CountSent(uint64_t bytes);

 private:
  friend class ArrivalGuard;

  Connection& connection() const { return entry_->second; }

  ArrivalGuard& guard_;
  Connections::iterator entry_;
  std::atomic<bool> is_cut_ = false;
  // The guard's mutex protects the rest.
  std::function<void()> cut_;
  std::list<Receiver*>* list_ = nullptr;  // null: the call awaits nothing
  std::list<Receiver*>::iterator place_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_ARRIVAL_GUARD_H_
