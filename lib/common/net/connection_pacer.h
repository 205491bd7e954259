// ConnectionPacer holds back new connections while a server is behind on those that it has
// (docs/overload.md). A caller whose request is late opens another connection. Serving all of
// them would make every request late, and keep it so.
//
// Threads: any thread may call the two Note methods. The others belong to the acceptor's thread.
#ifndef RINGLEADER_COMMON_NET_CONNECTION_PACER_H_
#define RINGLEADER_COMMON_NET_CONNECTION_PACER_H_

#include <atomic>
#include <cstdint>

#include "common/env/clock.h"
#include "common/flow/standing_queue.h"
#include "common/net/socket_acceptor.h"

namespace ringleader {

class ConnectionPacer {
 public:
  explicit ConnectionPacer(const Clock& clock) : clock_(clock) {}

  // Counts a request of an established connection. Returns true if it shows the server behind.
  bool NoteRequest(bool is_late);
  // Reports the end of a served connection, whose place another may take.
  void NoteClosed() { ++closed_; }

  // Takes ownership of the descriptor.
  void Add(AcceptedSocket socket) { waiting_.Push(std::move(socket), clock_.Now()); }
  // Serves the connections whose turn has come, and closes those whose peers have given up.
  void Release(const SocketAcceptor::Serve& serve);
  void CloseWaiting();
  bool is_empty() const { return waiting_.empty(); }
  bool is_full() const { return waiting_.size() >= kWaitingMax; }

 private:
  static constexpr size_t kWaitingMax = 4096;

  bool MayServe(Duration now);

  const Clock& clock_;
  std::atomic<int> lateness_ = 0;  // late requests less timely ones, within bounds
  std::atomic<Duration> behind_until_{Duration::min()};
  // These two count from the last time that the server was behind.
  std::atomic<int64_t> closed_ = 0;
  std::atomic<int64_t> served_ = 0;
  Duration next_lone_ = Duration::min();
  // The newest goes first, because its caller will wait the longest.
  flow::StandingQueue<AcceptedSocket> waiting_{{.in_order_for = Duration(0)}};
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_CONNECTION_PACER_H_
