#include "client/routing/map_watcher.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/routing/coordinator_order.h"
#include "common/async/backoff.h"
#include "common/base/check.h"
#include "common/process/cluster_version.h"

namespace ringleader::client {

class MapWatcher::Handler : public CallHandler {
 public:
  Handler(std::weak_ptr<MapWatcher> watcher, async::Loop loop, uint64_t stream)
      : watcher_(std::move(watcher)), loop_(std::move(loop)), stream_(stream) {}

  void OnMessage(std::string message) override {
    coordinator::v1::MapUpdate update;
    if (!update.ParseFromString(message))
      return;  // the next one will not fit: a whole map is asked
    Post([weak = watcher_, stream = stream_, update = std::move(update)] {
      if (const auto watcher = weak.lock(); watcher != nullptr) watcher->Update(stream, update);
    });
  }

  void OnEnd(const absl::Status& status) override {
    Post([weak = watcher_, stream = stream_, status] {
      if (const auto watcher = weak.lock(); watcher != nullptr) watcher->Ended(stream, status);
    });
  }

 private:
  void Post(Task task) { loop_.Post(std::move(task)); }

  const std::weak_ptr<MapWatcher> watcher_;
  const async::Loop loop_;
  const uint64_t stream_;
};

MapWatcher::MapWatcher(LiveMap& map, std::vector<std::string> coordinators, Network& network,
                       Executor& executor, Random random)
    : map_(map),
      coordinators_(std::move(coordinators)),
      network_(network),
      executor_(executor),
      random_(random) {}

MapWatcher::~MapWatcher() {
  Stop();
  loop_.Close();
}

void MapWatcher::Start() { Open(); }

void MapWatcher::Stop() {
  is_stopped_ = true;
  ++stream_;
  if (call_ != nullptr) call_->Cancel();
  call_ = nullptr;
}

void MapWatcher::Open() {
  if (is_stopped_) return;
  CHECK(!coordinators_.empty()) << "a watcher without coordinators";
  address_ = CoordinatorAfter(coordinator_, coordinators_, map_.map().coordinators());
  coordinator::v1::WatchRequest request;
  request.set_takes_splits(true);
  // A map without partitions does not tie the client to its cluster.
  if (!map_.map().partitions().empty()) {
    request.set_formation(map_.map().formation());
    request.set_have_version(wants_complete_ ? 0 : map_.map().version());
  }
  ++stream_;
  CallOptions options;
  options.connection = "map";
  call_ = network_.Start(address_, kWatchMapMethod, options,
                         std::make_unique<Handler>(weak_from_this(), loop_, stream_));
  call_->Send(request.SerializeAsString());
  call_->Finish(absl::OkStatus());
  silent_at_ = map_.Now() + kSilenceMax;
  AwaitSilence(stream_, kLaterSilenceMax);
}

// A coordinator says something every few seconds (coordinator/control/director.h).
void MapWatcher::AwaitSilence(uint64_t stream, Duration wait) {
  executor_.PostAfter(wait, [weak = weak_from_this(), stream] {
    const auto watcher = weak.lock();
    if (watcher == nullptr || stream != watcher->stream_) return;
    const Duration left = watcher->silent_at_ - watcher->map_.Now();
    if (left > Duration(0)) return watcher->AwaitSilence(stream, std::min(left, kLaterSilenceMax));
    watcher->call_->Cancel();
    watcher->Ended(stream, absl::DeadlineExceededError("it stopped sending map updates"));
  });
}

void MapWatcher::Update(uint64_t stream, const coordinator::v1::MapUpdate& update) {
  if (stream != stream_) return;
  silent_at_ = map_.Now() + kLaterSilenceMax;
  // A coordinator that replays its log may send an old version after another has sent a new one.
  const uint32_t version = std::max(update.cluster_version(), map_.map().cluster_version());
  const bool is_old = version != 0 && version < kClusterVersionOldest;
  const absl::StatusOr<bool> applied =
      is_old ? absl::OutOfRangeError(OldClusterAdvice(kClusterVersionOldest)) : map_.Apply(update);
  if (applied.ok()) {
    failures_ = 0;
    wants_complete_ = false;
    trouble_.clear();
    if (observer_) observer_(update);
    return;
  }
  wants_complete_ = !update.complete();
  call_->Cancel();
  Ended(stream, applied.status());
}

std::string CoordinatorTrouble(absl::string_view address, const absl::Status& status) {
  if (absl::IsUnimplemented(status)) {
    return absl::StrCat(address, " responds but is not a coordinator; it may be a node");
  }
  if (status.message().find(address) != absl::string_view::npos)
    return std::string(status.message());
  return absl::StrCat("coordinator ", address, ": ", status.message());
}

void MapWatcher::Ended(uint64_t stream, const absl::Status& status) {
  if (stream != stream_) return;
  ++stream_;
  call_ = nullptr;
  trouble_ = CoordinatorTrouble(address_, status);
  if (observer_ && !status.ok()) observer_(status);
  ++coordinator_;
  const Duration ceiling = async::Backoff(kRetryMin, kRetryMax).After(++failures_);
  const auto delay = Duration(random_.Between(ceiling.count() / 2, ceiling.count()));
  executor_.PostAfter(delay, [weak = weak_from_this()] {
    if (const auto watcher = weak.lock(); watcher != nullptr) watcher->Open();
  });
}

}  // namespace ringleader::client
