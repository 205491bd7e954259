// ArrivalGuard bounds the bytes of the messages that are still arriving at a gRPC listener.
//
// gRPC buffers a whole message before it shows it, and beyond its own quota it ends the streams of
// any client. The guard therefore keeps a **balance** for each connection: the bytes that its
// socket has received, less the messages that its calls have got. When the balances exceed the
// bound, the connection with the largest one loses the calls that still await a message.
//
// A balance errs on the low side, so that the frames of HTTP/2 and TLS never add up to a cut.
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

class ArrivalGuard {
 public:
  // Sockets report their bytes in such steps. It is also HTTP/2's window for an unread stream.
  static constexpr int64_t kStepBytes = 64 << 10;

  // Receiver is one call of a connection.
  class Receiver;

  explicit ArrivalGuard(uint64_t bytes_max);
  // No Receiver may be left.
  ~ArrivalGuard();

  // Takes the bytes of the sockets with this local port from now on.
  void Watch(int port);
  // Adds bytes to the balance of a peer, if one of its calls awaits a message.
  void Add(const HostPort& peer, int64_t bytes);
  // Passes the bytes that a socket has received to the guard of its port, if there is one.
  static void CountReceived(int descriptor, int64_t bytes);

 private:
  struct Connection {
    std::atomic<int64_t> balance = 0;
    size_t calls = 0;
    std::list<Receiver*> waiting;  // for their turn to read
    std::list<Receiver*> reading;

    int64_t held() const { return std::max<int64_t>(0, balance - kStepBytes); }
    void Subtract(int64_t bytes);
  };
  using Connections = std::map<std::pair<uint16_t, std::string>, Connection>;

  void CutLargest() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Unlist(Receiver& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RunCuts();

  const int64_t bytes_max_;
  Mutex mutex_;
  Condition has_cuts_;
  Connections connections_ ABSL_GUARDED_BY(mutex_);
  std::set<Connection*> holders_ ABSL_GUARDED_BY(mutex_);  // includes all that hold bytes
  // Bytes are counted inside gRPC, where a call cannot be ended, so a thread runs the cuts.
  std::vector<std::function<void()>> cuts_ ABSL_GUARDED_BY(mutex_);
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;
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
