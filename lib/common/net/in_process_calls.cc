// Invariants:
//   1. Handlers are called only on the exchange's executor, and with no lock held.
//   2. A call is in `Exchange::open` from its first task until both handlers have had their OnEnd.
//   3. A side has at most one Flush task, which delivers its messages and then its status.
#include "common/net/in_process_calls.h"

#include <array>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/env/turn.h"

namespace ringleader {
namespace in_process {
class Link;
}  // namespace in_process

struct InProcessCalls::Exchange {
  Service* Find(absl::string_view address) {
    MutexLock lock(mutex);
    const auto found = services.find(std::string(address));
    return found == services.end() ? nullptr : found->second;
  }

  bool HasListened(absl::string_view address) {
    MutexLock lock(mutex);
    return services.contains(std::string(address));
  }

  // Ends the calls that `owner` started or serves, and waits for their OnEnd.
  void EndCallsOf(const void* owner, const absl::Status& status);

  std::unique_ptr<Executor> executor;
  std::set<std::shared_ptr<in_process::Link>> open;  // only the executor uses it
  Mutex mutex;
  std::map<std::string, Service*> services ABSL_GUARDED_BY(mutex);  // null: it has closed
};

namespace in_process {

using Exchange = InProcessCalls::Exchange;

constexpr size_t kCaller = 0;
constexpr size_t kServer = 1;

// Both sides of one call.
class Link : public std::enable_shared_from_this<Link> {
 public:
  Link(Exchange& exchange, const Network& caller, uint64_t queue_bytes_max,
       std::unique_ptr<CallHandler> handler)
      : exchange_(exchange), owners_{&caller, nullptr}, handlers_{std::move(handler), nullptr} {
    outboxes_[kCaller].bytes_max = queue_bytes_max;
  }

  std::shared_ptr<Call> SideOf(size_t side) { return {shared_from_this(), &sides_[side]}; }
  bool BelongsTo(const void* owner) const {
    return owner == owners_[kCaller] || owner == owners_[kServer];
  }

  void Open(const std::string& address, const std::string& method, const CallOptions& options) {
    exchange_.open.insert(shared_from_this());
    Service* const service = exchange_.Find(address);
    if (service == nullptr) return End(absl::UnavailableError("the listener is closed"));
    owners_[kServer] = service;
    auto accepted = service->Accept({.method = method,
                                     .metadata = options.metadata,
                                     .peer = "this process",
                                     .call = SideOf(kServer),
                                     .source_ip = "127.0.0.1"});
    if (!accepted.ok()) return End(accepted.status());
    handlers_[kServer] = *std::move(accepted);
    if (options.timeout <= Duration(0)) return;
    deadline_ = exchange_.executor->PostAfter(options.timeout, [self = shared_from_this()] {
      self->End(absl::DeadlineExceededError("no answer in time"));
    });
  }

  void End(const absl::Status& status) {
    {
      MutexLock lock(mutex_);
      if (std::exchange(has_ended_, true)) return;
      outboxes_ = {};
    }
    exchange_.executor->Cancel(deadline_);
    for (const size_t side : {kServer, kCaller}) {
      if (const auto handler = std::move(handlers_[side])) handler->OnEnd(status);
    }
    exchange_.open.erase(shared_from_this());
  }

 private:
  struct Outbox {
    std::vector<std::string> messages;
    uint64_t bytes = 0;  // including those that are being delivered
    uint64_t bytes_max = CallOptions().send_queue_bytes_max;
    std::optional<absl::Status> status;
    bool is_flushing = false;
  };

  class Side : public Call {
   public:
    Side(Link& link, size_t side) : link_(link), side_(side) {}

    bool Send(std::string message) override {
      MutexLock lock(link_.mutex_);
      Outbox& outbox = link_.outboxes_[side_];
      if (link_.has_ended_ || outbox.status.has_value()) return false;
      if (outbox.bytes > 0 && outbox.bytes + message.size() > outbox.bytes_max) return false;
      outbox.bytes += message.size();
      outbox.messages.push_back(std::move(message));
      link_.FlushSoon(side_);
      return true;
    }

    void Finish(absl::Status status) override {
      MutexLock lock(link_.mutex_);
      Outbox& outbox = link_.outboxes_[side_];
      if (link_.has_ended_ || outbox.status.has_value()) return;
      if (side_ == kCaller && !status.ok()) return link_.CancelSoon(side_);
      outbox.status = std::move(status);
      link_.FlushSoon(side_);
    }

    void Cancel() override {
      MutexLock lock(link_.mutex_);
      if (!link_.has_ended_) link_.CancelSoon(side_);
    }

    uint64_t queued_bytes() const override {
      MutexLock lock(link_.mutex_);
      return link_.outboxes_[side_].bytes;
    }

   private:
    Link& link_;
    const size_t side_;
  };

  void FlushSoon(size_t side) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (std::exchange(outboxes_[side].is_flushing, true)) return;
    exchange_.executor->Post([self = shared_from_this(), side] { self->Flush(side); });
  }

  void CancelSoon(size_t side) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const absl::Status status = absl::CancelledError("the call was canceled");
    outboxes_[side].messages.clear();
    outboxes_[side].status = status;
    exchange_.executor->Post([self = shared_from_this(), status] { self->End(status); });
  }

  void Flush(size_t side) {
    std::vector<std::string> messages;
    {
      MutexLock lock(mutex_);
      messages.swap(outboxes_[side].messages);
    }
    uint64_t bytes = 0;
    for (std::string& message : messages) {
      bytes += message.size();
      handlers_[1 - side]->OnMessage(std::move(message));
    }
    std::optional<absl::Status> status;
    {
      MutexLock lock(mutex_);
      if (has_ended_) return;
      Outbox& outbox = outboxes_[side];
      outbox.bytes -= bytes;
      outbox.is_flushing = false;
      if (!outbox.messages.empty()) return FlushSoon(side);
      status = outbox.status;
    }
    if (!status.has_value()) return handlers_[side]->OnSendIdle();
    side == kCaller && status->ok() ? handlers_[kServer]->OnPeerFinished() : End(*status);
  }

  // Only the executor uses these.
  Exchange& exchange_;
  std::array<const void*, 2> owners_;  // the caller's network and the service
  std::array<std::unique_ptr<CallHandler>, 2> handlers_;
  TimerId deadline_ = 0;

  std::array<Side, 2> sides_{Side(*this, kCaller), Side(*this, kServer)};
  Mutex mutex_;
  std::array<Outbox, 2> outboxes_ ABSL_GUARDED_BY(mutex_);
  bool has_ended_ ABSL_GUARDED_BY(mutex_) = false;
};

class SharedListener : public Listener {
 public:
  SharedListener(Exchange& exchange, std::string address, Service* service,
                 std::unique_ptr<Listener> outer)
      : exchange_(exchange), address_(std::move(address)), outer_(std::move(outer)) {
    MutexLock lock(exchange_.mutex);
    exchange_.services[address_] = service;
  }

  ~SharedListener() override {
    const Service* const service = exchange_.Find(address_);
    {
      MutexLock lock(exchange_.mutex);
      exchange_.services[address_] = nullptr;
    }
    exchange_.EndCallsOf(service, absl::UnavailableError("the listener is closed"));
  }

  int port() const override { return outer_->port(); }

 private:
  Exchange& exchange_;
  const std::string address_;
  const std::unique_ptr<Listener> outer_;
};

class SharedNetwork : public Network {
 public:
  SharedNetwork(Exchange& exchange, std::unique_ptr<Network> outer, std::string advertised)
      : exchange_(exchange), outer_(std::move(outer)), advertised_(std::move(advertised)) {}

  ~SharedNetwork() override {
    exchange_.EndCallsOf(static_cast<const Network*>(this),
                         absl::CancelledError("the process is stopping"));
  }

  std::shared_ptr<Call> Start(absl::string_view address, absl::string_view method,
                              const CallOptions& options,
                              std::unique_ptr<CallHandler> handler) override {
    if (!exchange_.HasListened(address))
      return outer_->Start(address, method, options, std::move(handler));
    const auto link =
        std::make_shared<Link>(exchange_, *this, options.send_queue_bytes_max, std::move(handler));
    exchange_.executor->Post([link, to = std::string(address), name = std::string(method),
                              options] { link->Open(to, name, options); });
    return link->SideOf(kCaller);
  }

  absl::StatusOr<std::unique_ptr<Listener>> Listen(absl::string_view address,
                                                   Service* service) override {
    ASSIGN_OR_RETURN(std::unique_ptr<Listener> outer, outer_->Listen(address, service));
    return std::make_unique<SharedListener>(exchange_, advertised_, service, std::move(outer));
  }

 private:
  Exchange& exchange_;
  const std::unique_ptr<Network> outer_;
  const std::string advertised_;
};

}  // namespace in_process

void InProcessCalls::Exchange::EndCallsOf(const void* owner, const absl::Status& status) {
  std::promise<void> ended;
  const std::future<void> end = ended.get_future();
  executor->Post([this, owner, &status, done = std::move(ended)]() mutable {
    for (const auto& link : std::vector(open.begin(), open.end())) {
      if (link->BelongsTo(owner)) link->End(status);
    }
    done.set_value();
  });
  end.wait();
}

InProcessCalls::InProcessCalls(Threads& threads) : exchange_(std::make_unique<Exchange>()) {
  exchange_->executor = threads.Start("local-calls");
  SetTurnPolicy(*exchange_->executor, TurnPolicy::kNeverBlocks);
}

InProcessCalls::~InProcessCalls() { exchange_->executor->Stop(); }

std::unique_ptr<Network> InProcessCalls::Wrap(std::unique_ptr<Network> outer,
                                              std::string advertised) {
  return std::make_unique<in_process::SharedNetwork>(*exchange_, std::move(outer),
                                                     std::move(advertised));
}

}  // namespace ringleader
