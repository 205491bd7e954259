#include "common/net/arrival_guard.h"

#include <sys/socket.h>

#include <algorithm>

#include "common/env/system_calls.h"
#include "common/net/socket_acceptor.h"

namespace ringleader {
namespace {

// These exceed the headers and frames that come with a message, and that answer one.
constexpr int64_t kReceivedOverheadBytes = 1 << 10;
constexpr int64_t kSentOverheadBytes = 128;
constexpr uint64_t kBytesPerOverheadByte = 64;

struct WatchedPorts {
  Mutex mutex;
  std::map<int, ArrivalGuard*> guards ABSL_GUARDED_BY(mutex);
};

// gRPC's threads outlive the destructors of static objects.
WatchedPorts& AllWatchedPorts() {
  static auto* const ports = new WatchedPorts;
  return *ports;
}

HostPort SocketAddressBy(int (*get)(int, sockaddr*, socklen_t*), int descriptor) {
  sockaddr_storage address = {};
  socklen_t size = sizeof(address);
  if (get(descriptor, reinterpret_cast<sockaddr*>(&address), &size) != 0) return {};
  return NumericAddress(address, size);
}

}  // namespace

// A message can be taken before its last bytes are reported, so one step of credit is kept.
void ArrivalGuard::Connection::Subtract(int64_t bytes) {
  int64_t before = balance.load();
  while (!balance.compare_exchange_weak(before, std::max(before - bytes, -kStepBytes))) continue;
}

ArrivalGuard::ArrivalGuard(uint64_t bytes_max)
    : bytes_max_(static_cast<int64_t>(bytes_max)), thread_([this] { RunCuts(); }) {
  NameThread(thread_, "ring-arrivals");
}

ArrivalGuard::~ArrivalGuard() {
  {
    WatchedPorts& ports = AllWatchedPorts();
    MutexLock lock(ports.mutex);
    std::erase_if(ports.guards, [this](const auto& entry) { return entry.second == this; });
  }
  {
    MutexLock lock(mutex_);
    is_stopped_ = true;
  }
  has_cuts_.NotifyOne();
  thread_.join();
}

void ArrivalGuard::Watch(int port) {
  WatchedPorts& ports = AllWatchedPorts();
  MutexLock lock(ports.mutex);
  ports.guards[port] = this;
}

void ArrivalGuard::CountReceived(int descriptor, int64_t bytes) {
  WatchedPorts& ports = AllWatchedPorts();
  MutexLock lock(ports.mutex);
  if (ports.guards.empty()) return;
  const auto found = ports.guards.find(SocketAddressBy(getsockname, descriptor).port);
  if (found != ports.guards.end())
    found->second->Add(SocketAddressBy(getpeername, descriptor), bytes);
}

void ArrivalGuard::Add(const HostPort& peer, int64_t bytes) {
  MutexLock lock(mutex_);
  const auto found = connections_.find({peer.port, peer.host});
  if (found == connections_.end()) return;
  Connection& connection = found->second;
  if (connection.waiting.empty() && connection.reading.empty()) return;
  connection.balance += bytes;
  if (connection.held() == 0) return;
  holders_.insert(&connection);
  std::erase_if(holders_, [](const Connection* each) { return each->held() == 0; });
  int64_t held = 0;
  for (const Connection* each : holders_) held += each->held();
  if (held > bytes_max_) CutLargest();
}

// If the waiting calls can explain half of the balance, the reading ones may still finish.
void ArrivalGuard::CutLargest() {
  Connection& largest = **std::ranges::max_element(holders_, {}, &Connection::held);
  const int64_t windows = std::ssize(largest.waiting) * kStepBytes;
  std::vector<Receiver*> victims(largest.waiting.begin(), largest.waiting.end());
  if (2 * windows < largest.held())
    victims.insert(victims.end(), largest.reading.begin(), largest.reading.end());
  largest.Subtract(windows);
  for (Receiver* victim : victims) {
    victim->is_cut_ = true;
    Unlist(*victim);
    cuts_.push_back(std::move(victim->cut_));
  }
  has_cuts_.NotifyOne();
}

void ArrivalGuard::Unlist(Receiver& call) {
  if (call.list_ == nullptr) return;
  std::exchange(call.list_, nullptr)->erase(call.place_);
  Connection& connection = call.connection();
  if (connection.waiting.empty() && connection.reading.empty()) connection.balance = 0;
}

void ArrivalGuard::RunCuts() {
  MutexLock lock(mutex_);
  while (!is_stopped_ || !cuts_.empty()) {
    if (cuts_.empty()) has_cuts_.Wait(lock);
    const std::vector<std::function<void()>> cuts = std::exchange(cuts_, {});
    lock.Unlock();
    for (const std::function<void()>& cut : cuts) cut();
    lock.Lock();
  }
}

ArrivalGuard::Receiver::Receiver(ArrivalGuard& guard, const HostPort& peer,
                                 std::function<void()> cut)
    : guard_(guard), cut_(std::move(cut)) {
  MutexLock lock(guard_.mutex_);
  entry_ = guard_.connections_.try_emplace({peer.port, peer.host}).first;
  ++connection().calls;
  list_ = &connection().waiting;
  place_ = list_->insert(list_->end(), this);
}

ArrivalGuard::Receiver::~Receiver() {
  EndReading();
  MutexLock lock(guard_.mutex_);
  if (--connection().calls > 0) return;
  guard_.holders_.erase(&connection());
  guard_.connections_.erase(entry_);
}

void ArrivalGuard::Receiver::BeginReading() {
  MutexLock lock(guard_.mutex_);
  if (list_ != &connection().waiting) return;
  list_ = &connection().reading;
  list_->splice(list_->end(), connection().waiting, place_);
}

bool ArrivalGuard::Receiver::Take(uint64_t bytes, bool is_last) {
  connection().Subtract(static_cast<int64_t>(bytes + bytes / kBytesPerOverheadByte) +
                        kReceivedOverheadBytes);
  if (is_last) {
    MutexLock lock(guard_.mutex_);
    guard_.Unlist(*this);
  }
  return !is_cut_;
}

void ArrivalGuard::Receiver::EndReading() {
  MutexLock lock(guard_.mutex_);
  if (list_ == nullptr) return;
  const bool has_read = list_ == &connection().reading;
  connection().Subtract(has_read ? connection().held() / std::ssize(*list_) : kStepBytes);
  guard_.Unlist(*this);
}

void ArrivalGuard::Receiver::CountSent(uint64_t bytes) {
  connection().Subtract(static_cast<int64_t>(bytes / kBytesPerOverheadByte) + kSentOverheadBytes);
}

}  // namespace ringleader
