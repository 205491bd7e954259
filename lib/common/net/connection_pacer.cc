#include "common/net/connection_pacer.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <cmath>

namespace ringleader {
namespace {

// A server is behind if most requests are late, and by at least this number.
constexpr int kLatenessMax = 64;
constexpr Duration kBehindFor = std::chrono::milliseconds(100);
// Then it gains connections as TCP's slow start gains segments.
constexpr double kFirstConnections = 16;
constexpr Duration kConnectionsDoubleIn = std::chrono::milliseconds(250);
constexpr Duration kPacedFor = std::chrono::seconds(3);
// A few new connections are no storm, and may be health checks.
constexpr size_t kLoneConnectionsMax = 16;
constexpr Duration kLoneConnectionPeriod = std::chrono::milliseconds(10);
constexpr Duration kConnectionWaitMax = std::chrono::seconds(2);

enum class PeerState : uint8_t { kWaits, kHasSentAll, kHasGivenUp };

// A caller that wants no reply closes right after its request, which must still be executed.
PeerState StateOfPeer([[maybe_unused]] int descriptor) {
#ifdef __linux__
  constexpr uint32_t kPromptCloseMs = 20;
  tcp_info info = {};
  socklen_t size = sizeof(info);
  if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
      info.tcpi_state != TCP_ESTABLISHED) {
    // The last acknowledgement came with the FIN.
    return info.tcpi_last_data_recv <= info.tcpi_last_ack_recv + kPromptCloseMs
               ? PeerState::kHasSentAll
               : PeerState::kHasGivenUp;
  }
#endif
  return PeerState::kWaits;
}

}  // namespace

void ConnectionPacer::CloseWaiting() {
  while (!waiting_.empty()) close(waiting_.PopOldest().descriptor);
}

// A server that keeps up writes nothing here, so its threads share the cache line.
bool ConnectionPacer::NoteRequest(bool is_late) {
  const int lateness = lateness_.load(std::memory_order_relaxed);
  if (!is_late) {
    if (lateness > 0) --lateness_;
  } else if (lateness < kLatenessMax) {
    ++lateness_;
  } else {
    behind_until_ = clock_.Now().raw + kBehindFor;
    closed_ = 0;
    served_ = 0;
    return true;
  }
  return false;
}

bool ConnectionPacer::MayServe(Duration now) {
  const Duration behind_until = behind_until_;
  if (now - kPacedFor > behind_until) return true;
  const double doublings = 1.0 * (now - behind_until) / kConnectionsDoubleIn;
  const auto gained = static_cast<double>(served_ - closed_);
  if (doublings > 0 && gained < kFirstConnections * std::exp2(doublings)) return true;
  if (waiting_.size() > kLoneConnectionsMax || now < next_lone_) return false;
  next_lone_ = now + kLoneConnectionPeriod;
  return true;
}

void ConnectionPacer::Release(const SocketAcceptor::Serve& serve) {
  while (!waiting_.empty()) {
    const Instant now = clock_.Now();
    const Duration waited = waiting_.OldestWait(now);
    const PeerState peer = waited > flow::kCallerPatienceMin
                               ? StateOfPeer(waiting_.oldest().descriptor)
                               : PeerState::kWaits;
    if (peer == PeerState::kHasGivenUp) {
      close(waiting_.PopOldest().descriptor);
      continue;
    }
    const bool is_due = waited >= kConnectionWaitMax || peer == PeerState::kHasSentAll;
    if (!is_due && !MayServe(now.raw)) return;
    ++served_;
    serve(is_due ? waiting_.PopOldest() : waiting_.PopNext(now));
  }
}

}  // namespace ringleader
