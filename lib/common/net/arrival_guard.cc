#include "common/net/arrival_guard.h"

// The C library's tcp_info lacks the count, and its header conflicts with this one.
#ifdef __linux__
#include <linux/tcp.h>
#endif
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>

#include "common/env/clock.h"
#include "common/env/system_calls.h"

namespace ringleader {
namespace {

// These exceed the headers and frames that come with a message, and that answer one.
constexpr int64_t kReceivedOverheadBytes = 1 << 10;
constexpr int64_t kSentOverheadBytes = 128;
constexpr uint64_t kBytesPerOverheadByte = 64;

// At 1 GB/s, even the longer period admits less than the room between the bound and gRPC's quota.
constexpr Duration kBusySamplePeriod = std::chrono::milliseconds(10);
constexpr Duration kIdleSamplePeriod = std::chrono::milliseconds(40);
// Each takes a system call, so thousands of streams take turns.
constexpr size_t kSampledConnectionsMax = 128;

}  // namespace

int64_t ReceivedBytesOf([[maybe_unused]] int descriptor) {
#ifdef __linux__
  tcp_info info = {};
  socklen_t size = sizeof(info);
  if (getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) == 0)
    return static_cast<int64_t>(info.tcpi_bytes_received);
#endif
  return 0;
}

ArrivalGuard::ArrivalGuard(uint64_t bytes_max, std::function<int64_t(int)> meter)
    : bytes_max_(static_cast<int64_t>(bytes_max)), meter_(std::move(meter)), thread_([this] {
        while (!is_stopped_) BlockFor(Sample() ? kBusySamplePeriod : kIdleSamplePeriod);
      }) {
  NameThread(thread_, "ring-arrivals");
}

ArrivalGuard::~ArrivalGuard() {
  is_stopped_ = true;
  thread_.join();
}

void ArrivalGuard::Watch(const HostPort& peer, int descriptor) {
  MutexLock lock(mutex_);
  const Peer added(peer.port, peer.host);
  const auto closed = descriptors_.find(std::exchange(peers_[descriptor], added));
  if (closed != descriptors_.end() && closed->second == descriptor) descriptors_.erase(closed);
  descriptors_[added] = descriptor;
}

bool ArrivalGuard::Sample() {
  std::vector<std::function<void()>> cuts;
  bool has_risen = false;
  {
    MutexLock lock(mutex_);
    for (Connection* holder : holders_) has_risen |= Measure(*holder);
    for (size_t left = std::min(sampled_.size(), kSampledConnectionsMax); left > 0; --left) {
      Connection& next = *sampled_.front();
      sampled_.splice(sampled_.end(), sampled_, next.place);
      has_risen |= Measure(next);
      if (next.held() != 0) holders_.insert(&next);
    }
    while (HeldBytes() > bytes_max_) CutLargest(cuts);
  }
  for (const std::function<void()>& cut : cuts) cut();
  return has_risen;
}

// All that was taken before the measurement has been received, so any excess is overestimated
// overhead. It must not become a credit.
bool ArrivalGuard::Measure(Connection& connection) {
  const int64_t taken = connection.taken;
  const int64_t before = std::exchange(connection.received, meter_(connection.descriptor));
  if (taken > connection.received) connection.taken -= taken - connection.received;
  return connection.received > before + kReceivedOverheadBytes;
}

int64_t ArrivalGuard::HeldBytes() {
  std::erase_if(holders_, [](const Connection* each) { return each->held() == 0; });
  int64_t bytes = 0;
  for (const Connection* each : holders_) bytes += each->held();
  return bytes;
}

// If the waiting calls can explain half of the balance, the reading ones may still finish.
void ArrivalGuard::CutLargest(std::vector<std::function<void()>>& cuts) {
  Connection& largest = **std::ranges::max_element(holders_, {}, &Connection::held);
  const int64_t windows = std::ssize(largest.waiting) * kWindowBytes;
  std::vector<Receiver*> victims(largest.waiting.begin(), largest.waiting.end());
  if (2 * windows < largest.held())
    victims.insert(victims.end(), largest.reading.begin(), largest.reading.end());
  largest.taken += windows;
  for (Receiver* victim : victims) {
    victim->is_cut_ = true;
    Unlist(*victim);
    cuts.push_back(std::move(victim->cut_));
  }
}

void ArrivalGuard::Unlist(Receiver& call) {
  if (call.list_ == nullptr) return;
  std::exchange(call.list_, nullptr)->erase(call.place_);
  Connection& connection = call.connection();
  if (connection.awaits()) return;
  sampled_.erase(connection.place);
  holders_.erase(&connection);
}

ArrivalGuard::Receiver::Receiver(ArrivalGuard& guard, const HostPort& peer,
                                 std::function<void()> cut)
    : guard_(guard), cut_(std::move(cut)) {
  MutexLock lock(guard_.mutex_);
  entry_ = guard_.connections_.try_emplace({peer.port, peer.host}).first;
  Connection& own = connection();
  ++own.calls;
  if (!own.awaits()) {
    const auto watched = guard_.descriptors_.find(entry_->first);
    own.descriptor = watched == guard_.descriptors_.end() ? -1 : watched->second;
    own.taken = own.received = guard_.meter_(own.descriptor);
    own.place = guard_.sampled_.insert(guard_.sampled_.begin(), &own);
  }
  list_ = &own.waiting;
  place_ = list_->insert(list_->end(), this);
}

ArrivalGuard::Receiver::~Receiver() {
  EndReading();
  MutexLock lock(guard_.mutex_);
  if (--connection().calls == 0) guard_.connections_.erase(entry_);
}

void ArrivalGuard::Receiver::BeginReading() {
  MutexLock lock(guard_.mutex_);
  if (list_ != &connection().waiting) return;
  list_ = &connection().reading;
  list_->splice(list_->end(), connection().waiting, place_);
}

bool ArrivalGuard::Receiver::Take(uint64_t bytes, bool is_last) {
  connection().taken +=
      static_cast<int64_t>(bytes + bytes / kBytesPerOverheadByte) + kReceivedOverheadBytes;
  if (is_last) {
    MutexLock lock(guard_.mutex_);
    guard_.Unlist(*this);
  }
  return !is_cut_;
}

void ArrivalGuard::Receiver::EndReading() {
  MutexLock lock(guard_.mutex_);
  if (list_ == nullptr) return;
  guard_.Measure(connection());
  const bool has_read = list_ == &connection().reading;
  connection().taken += has_read ? connection().held() / std::ssize(*list_) : kWindowBytes;
  guard_.Unlist(*this);
}

void ArrivalGuard::Receiver::CountSent(uint64_t bytes) {
  connection().taken += static_cast<int64_t>(bytes / kBytesPerOverheadByte) + kSentOverheadBytes;
}

}  // namespace ringleader
