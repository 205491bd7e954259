#include "access/records_watcher.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/check.h"

namespace ringleader::access {
namespace {

constexpr Duration kConfirmationWaitMax = std::chrono::seconds(3);
constexpr Duration kReopenDelay = std::chrono::milliseconds(200);

}  // namespace

class RecordsWatcher::Handler : public CallHandler {
 public:
  explicit Handler(RecordsWatcher& watcher)
      : watcher_(&watcher), executor_(watcher.executor_), stream_(watcher.stream_) {}

  void OnMessage(std::string message) override {
    executor_->Post([watcher = watcher_, stream = stream_, message = std::move(message)] {
      watcher->Receive(stream, message);
    });
  }
  void OnEnd(const absl::Status&) override {
    executor_->Post([watcher = watcher_, stream = stream_] { watcher->Reopen(stream); });
  }

 private:
  RecordsWatcher* const watcher_;  // only tasks of the executor may use it
  const std::shared_ptr<Executor> executor_;
  const uint64_t stream_;
};

RecordsWatcher::RecordsWatcher(std::vector<std::string> coordinators, Network& network,
                               Threads& threads, Authorizer& authorizer, bool takes_keys)
    : coordinators_(std::move(coordinators)),
      named_(coordinators_.size()),
      network_(network),
      authorizer_(authorizer),
      takes_keys_(takes_keys),
      executor_(threads.Start("access-watch")) {
  CHECK(!coordinators_.empty());
  executor_->Post([this] { Open(); });
}

RecordsWatcher::~RecordsWatcher() {
  executor_->Stop();
  if (call_ != nullptr) call_->Cancel();
}

void RecordsWatcher::Learn(std::vector<std::string> coordinators) {
  executor_->Post([this, learned = std::move(coordinators)] {
    coordinators_.resize(named_);
    for (const std::string& address : learned) {
      if (!absl::c_linear_search(coordinators_, address)) coordinators_.push_back(address);
    }
  });
}

void RecordsWatcher::Open() {
  call_ = network_.Start(coordinators_[stream_ % coordinators_.size()],
                         "/ringleader.access.v1.Access/Watch",
                         {.connection = "access", .server_role = PeerRole::kCoordinator},
                         std::make_unique<Handler>(*this));
  call_->Send(v1::WatchRequest().SerializeAsString());
  call_->Finish(absl::OkStatus());
  AwaitConfirmation(stream_);
}

void RecordsWatcher::Receive(uint64_t stream, const std::string& message) {
  v1::Update update;
  if (stream != stream_ || !update.ParseFromString(message)) return Reopen(stream);
  if (!takes_keys_) update.clear_keys();
  authorizer_.Apply(update);
  was_confirmed_ |=
      update.has_age_ms() && std::chrono::milliseconds(update.age_ms()) < kConfirmationWaitMax;
}

void RecordsWatcher::AwaitConfirmation(uint64_t stream) {
  was_confirmed_ = false;
  executor_->PostAfter(kConfirmationWaitMax, [this, stream] {
    if (stream != stream_ || !was_confirmed_) return Reopen(stream);
    AwaitConfirmation(stream);
  });
}

void RecordsWatcher::Reopen(uint64_t stream) {
  if (stream != stream_) return;
  ++stream_;
  std::exchange(call_, nullptr)->Cancel();
  executor_->PostAfter(kReopenDelay, [this] { Open(); });
}

}  // namespace ringleader::access
