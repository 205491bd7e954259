#include "gateway/grpc/node_relay.h"

#include <atomic>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/protocol/cache_frames.h"
#include "client/routing/destinations.h"
#include "common/base/status.h"
#include "common/net/cluster_mark.h"
#include "common/net/credential_keys.h"
#include "gateway/workers/buffer_limits.h"

namespace ringleader::gateway {
namespace {

constexpr int64_t kRelayedSessionsMax = 16384;
// The queue of one direction of one session. A node may invalidate this much at once.
constexpr uint64_t kRelayQueueBytesMax = 32 << 20;
// While all queues together exceed the first bound, each may only have the second.
constexpr uint64_t kAllRelayQueuesBytesMax = 256 << 20;
constexpr uint64_t kCrowdedRelayQueueBytesMax = 8 << 10;
// A client that does not read its last frames is disconnected after this time.
constexpr Duration kRelayLinger = std::chrono::seconds(2);

CallMetadata DescribeClient(const IncomingCall& incoming) {
  CallMetadata metadata;
  const auto add = [&metadata](absl::string_view key, std::string value) {
    std::erase_if(value, [](unsigned char letter) { return !absl::ascii_isprint(letter); });
    metadata.emplace_back(key, std::move(value));
  };
  add(client::kRelayedPeerMetadata, incoming.peer);
  add(client::kRelayedSourceMetadata, incoming.source_ip);
  for (const auto& [key, value] : incoming.metadata) {
    if (key == kTicketMetadata || key == kClusterMetadata) add(key, value);
    if (key == "user-agent") add(client::kRelayedAgentMetadata, value.substr(0, 256));
  }
  return metadata;
}

}  // namespace

struct NodeRelay::Shared {
  std::atomic<int64_t> sessions{0};
  std::atomic<int64_t> detours{0};
  std::atomic<uint64_t> queued_bytes{0};
  Mutex mutex;
  Executor* timers ABSL_GUARDED_BY(mutex) = nullptr;
};

// Outlet bounds the queue of one direction of a session.
class NodeRelay::Outlet {
 public:
  Outlet(std::shared_ptr<Shared> shared, uint64_t frame_bytes_max)
      : shared_(std::move(shared)), frame_bytes_max_(frame_bytes_max) {}
  ~Outlet() { Count(0); }

  // Returns false if this frame or an earlier one was not sent. Nothing may follow a gap, because
  // a renewal would extend a lease whose invalidation was lost.
  bool Send(Call& call, std::string frame) {
    if (is_broken_) return false;
    const uint64_t bytes = call.queued_bytes() + frame.size();
    const bool is_crowded =
        shared_->queued_bytes > BufferLimit(kAllRelayQueuesBytesMax, kRelayQueueBytesMax);
    is_broken_ = frame.size() > frame_bytes_max_ ||
                 bytes > (is_crowded ? kCrowdedRelayQueueBytesMax : kRelayQueueBytesMax);
    if (is_broken_) return false;
    Count(bytes);
    is_broken_ = !call.Send(std::move(frame));
    return !is_broken_;
  }
  void Count(uint64_t bytes) { shared_->queued_bytes += bytes - counted_.exchange(bytes); }
  Shared& shared() { return *shared_; }

 private:
  const std::shared_ptr<Shared> shared_;
  const uint64_t frame_bytes_max_;
  std::atomic<uint64_t> counted_{0};
  bool is_broken_ = false;  // only the sending handler uses it
};

class NodeRelay::FromNode : public CallHandler {
 public:
  FromNode(std::shared_ptr<Call> client, std::shared_ptr<Outlet> to_client,
           std::shared_ptr<Outlet> to_node)
      : client_(std::move(client)),
        to_client_(std::move(to_client)),
        to_node_(std::move(to_node)) {}

  void OnMessage(std::string frame) override {
    if (!to_client_->Send(*client_, std::move(frame))) client_->Cancel();
  }
  void OnSendIdle() override { to_node_->Count(0); }
  void OnEnd(const absl::Status& status) override {
    client_->Finish(status);
    Shared& shared = to_client_->shared();
    MutexLock lock(shared.mutex);
    if (shared.timers == nullptr) return;
    shared.timers->PostAfter(kRelayLinger, [weak = std::weak_ptr(client_)] {
      if (const auto client = weak.lock()) client->Cancel();
    });
  }

 private:
  const std::shared_ptr<Call> client_;
  const std::shared_ptr<Outlet> to_client_;
  const std::shared_ptr<Outlet> to_node_;
};

class NodeRelay::FromClient : public CallHandler {
 public:
  FromClient(std::shared_ptr<Call> node, std::shared_ptr<Outlet> to_client,
             std::shared_ptr<Outlet> to_node, std::atomic<int64_t>& streams)
      : node_(std::move(node)),
        to_client_(std::move(to_client)),
        to_node_(std::move(to_node)),
        streams_(streams) {
    ++streams_;
  }
  ~FromClient() override { --streams_; }

  // Unlike a cancellation, closing this direction preserves a status that the node has sent.
  void OnMessage(std::string frame) override {
    if (!to_node_->Send(*node_, std::move(frame))) node_->Finish(absl::OkStatus());
  }
  void OnSendIdle() override { to_client_->Count(0); }
  void OnPeerFinished() override { node_->Finish(absl::OkStatus()); }
  void OnEnd(const absl::Status&) override { node_->Cancel(); }

 private:
  const std::shared_ptr<Call> node_;
  const std::shared_ptr<Outlet> to_client_;
  const std::shared_ptr<Outlet> to_node_;
  std::atomic<int64_t>& streams_;  // the outlets keep it alive
};

NodeRelay::NodeRelay(Network& network, Executor& timers)
    : network_(network), shared_(std::make_shared<Shared>()) {
  MutexLock lock(shared_->mutex);
  shared_->timers = &timers;
}

NodeRelay::~NodeRelay() {
  MutexLock lock(shared_->mutex);
  shared_->timers = nullptr;
}

int64_t NodeRelay::sessions() const { return shared_->sessions; }

void NodeRelay::ApplyMap(const coordinator::v1::MapUpdate& update) {
  MutexLock lock(mutex_);
  if (update.complete()) addresses_.clear();
  for (const coordinator::v1::Node& node : update.nodes()) addresses_[node.id()] = node.address();
}

absl::StatusOr<std::string> NodeRelay::AddressOfNode(const CallMetadata& metadata) {
  for (const auto& [key, value] : metadata) {
    uint64_t node = 0;
    if (key != client::kRelayNodeMetadata || !absl::SimpleAtoi(value, &node)) continue;
    MutexLock lock(mutex_);
    const auto found = addresses_.find(node);
    if (found != addresses_.end() && !found->second.empty()) return found->second;
    return absl::UnavailableError(
        absl::StrCat("the relay's cluster map has no node ", node, "; retry with a current map"));
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "Cache.Relay needs the id of a node in the metadata ", client::kRelayNodeMetadata));
}

absl::StatusOr<std::unique_ptr<CallHandler>> NodeRelay::Accept(const IncomingCall& incoming) {
  const bool is_detour = incoming.method == client::kDetourMethod;
  if (!is_detour && incoming.method != client::kCacheRelayMethod)
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  ASSIGN_OR_RETURN(const std::string address, AddressOfNode(incoming.metadata));
  std::atomic<int64_t>& streams = is_detour ? shared_->detours : shared_->sessions;
  if (streams >= kRelayedSessionsMax) {
    return absl::ResourceExhaustedError(
        "this process relays too many cache sessions; add a gateway");
  }
  const uint64_t frame_bytes_max = is_detour ? kRelayQueueBytesMax : client::kCacheFrameBytesMax;
  const auto to_client = std::make_shared<Outlet>(shared_, frame_bytes_max);
  const auto to_node = std::make_shared<Outlet>(shared_, frame_bytes_max);
  const std::string method =
      is_detour ? client::ChannelOptions().method : std::string(client::kRelayedSessionMethod);
  std::shared_ptr<Call> node =
      network_.Start(address, method,
                     {.metadata = DescribeClient(incoming),
                      .connection = is_detour ? "detours" : "cache-relay",
                      .server_role = PeerRole::kNode},
                     std::make_unique<FromNode>(incoming.call, to_client, to_node));
  return std::make_unique<FromClient>(std::move(node), to_client, to_node, streams);
}

}  // namespace ringleader::gateway
