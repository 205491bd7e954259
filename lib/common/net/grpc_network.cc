#include "common/net/grpc_network.h"

#include <grpc/grpc.h>
#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/resource_quota.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <optional>
#include <thread>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/synchronization/mutex.h"
#include "common/base/check.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/env/polling_loop.h"
#include "common/env/system_calls.h"
#include "common/net/address.h"
#include "common/net/grpc_errors.h"
#include "common/net/grpc_network_calls.h"
#include "common/net/grpc_network_security.h"
#include "common/net/grpc_network_values.h"
#include "common/net/live_calls.h"
#include "common/net/name_cache.h"
#include "common/net/socket_acceptor.h"

namespace ringleader {
namespace {

using grpc_calls::AdmitCall;
using grpc_calls::ClientCall;
using grpc_calls::Operation;
using grpc_calls::ServerCall;

void Drive(grpc::CompletionQueue* queue) {
  void* tag = nullptr;
  bool ok = false;
  while (queue->Next(&tag, &ok)) static_cast<Operation*>(tag)->Completed(ok);
}

PollingLoop::Polled PollQueue(grpc::CompletionQueue& queue, bool waits) {
  void* tag = nullptr;
  bool ok = false;
  const gpr_timespec deadline =
      waits ? gpr_inf_future(GPR_CLOCK_MONOTONIC) : gpr_inf_past(GPR_CLOCK_MONOTONIC);
  const grpc::CompletionQueue::NextStatus status = queue.AsyncNext(&tag, &ok, deadline);
  if (status == grpc::CompletionQueue::SHUTDOWN) return PollingLoop::Polled::kEnded;
  if (status == grpc::CompletionQueue::TIMEOUT) return PollingLoop::Polled::kIdle;
  static_cast<Operation*>(tag)->Completed(ok);
  return PollingLoop::Polled::kEvent;
}

// A completion queue and its thread. Shut down with the last owner, when no call can start another
// operation on it. The thread of a server's queue also runs the tasks that its events post.
class DrivenQueue {
 public:
  DrivenQueue(std::unique_ptr<grpc::CompletionQueue> queue, bool has_turns, int number)
      : queue_(std::move(queue)) {
    if (has_turns) {
      loop_.emplace([this](bool waits) { return PollQueue(*queue_, waits); }, number);
    } else {
      thread_ = std::thread(Drive, queue_.get());
      NameThread(thread_, absl::StrCat("ring-net-", number).c_str());
    }
  }
  ~DrivenQueue() {
    queue_->Shutdown();
    if (thread_.joinable()) thread_.join();
  }
  grpc::CompletionQueue* get() const { return queue_.get(); }

 private:
  const std::unique_ptr<grpc::CompletionQueue> queue_;
  std::optional<PollingLoop> loop_;
  std::thread thread_;
};

using DrivenQueues = std::vector<std::shared_ptr<DrivenQueue>>;

class GrpcListener : public Listener {
 public:
  ~GrpcListener() override {
    if (acceptor_ != nullptr) acceptor_->Stop();
    if (server_ != nullptr) server_->Shutdown(std::chrono::system_clock::now());
    live_.AwaitNone();
    bounds_.guard = nullptr;  // its thread may still hold a call
    server_ = nullptr;        // before its queues
  }

  absl::Status Start(absl::string_view address, Service* service,
                     const GrpcNetworkOptions& options) {
    grpc::ServerBuilder builder;
    RETURN_IF_ERROR(AddPort(address, options.policy, builder));
    admit_ = [this, service, standard = options.standard_services](
                 const grpc::GenericServerContext& context, std::shared_ptr<Call> call) {
      const bool is_standard = standard != nullptr && context.method().starts_with("/grpc.");
      return Admit(is_standard ? *standard : *service, context, std::move(call));
    };
    builder.RegisterAsyncGenericService(&generic_);
    if (options.arriving_bytes_max != 0) BoundArrivals(options.arriving_bytes_max, builder);
    builder.SetMaxReceiveMessageSize(options.message_bytes_max);
    builder.SetMaxSendMessageSize(options.message_bytes_max);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                               static_cast<int>(options.keepalive_time / Milliseconds(2)));
    builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
    // Nobody of ours compresses, and a small message would stand for gigabytes: the bound on a
    // message's size is that of its compressed form.
    builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
    // A compressed call then ends with UNIMPLEMENTED, as gRPC's specification asks.
    builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_DEFLATE, false);
    builder.SetCompressionAlgorithmSupportStatus(GRPC_COMPRESS_GZIP, false);
    std::vector<std::unique_ptr<grpc::ServerCompletionQueue>> queues;
    for (int i = 0; i < options.server_threads; ++i) {
      queues.push_back(builder.AddCompletionQueue());
    }
    server_ = builder.BuildAndStart();
    if (server_ == nullptr) {
      for (const auto& queue : queues) Drain(*queue);
      return absl::InternalError(absl::StrCat("cannot start the gRPC server on ", address));
    }
    for (auto& queue : queues) {
      std::make_shared<ServerCall>(live_, generic_, admit_, bounds_, queue.get())->Await();
      const size_t number = queues.size() == 1 ? 0 : queues_.size() + 1;
      queues_.push_back(
          std::make_shared<DrivenQueue>(std::move(queue), /*has_turns=*/true, number));
    }
    acceptor_->Start([this](const AcceptedSocket& socket) {
      if (bounds_.guard != nullptr) bounds_.guard->Watch(socket.peer, socket.descriptor);
      const bool is_tls = socket.transport == AcceptedSocket::kTls;
      SocketIntake::NewConnectionParameters connection;
      connection.fd = socket.descriptor;
      // Newer gRPC drops a connection without this number, but only passes it to custom
      // handshakers.
      connection.listener_fd = socket.descriptor;
      (is_tls ? tls_intake_ : plain_intake_)->HandleNewConnection(&connection);
    });
    return absl::OkStatus();
  }

  int port() const override { return acceptor_->port(); }
  const DrivenQueues& queues() const { return queues_; }

 private:
  using Milliseconds = std::chrono::milliseconds;
  using SocketIntake = grpc::experimental::ExternalConnectionAcceptor;

  // Beyond its quota, gRPC ends streams at random, so the guard cuts long before. It leaves room
  // for gRPC's other buffers, and for the copy of a message. With little memory, the requests also
  // take turns. The windows of HTTP/2 must then stay small, or a request would arrive without being
  // read.
  void BoundArrivals(uint64_t bytes_max, grpc::ServerBuilder& builder) {
    constexpr uint64_t kAmpleBytes = 1 << 30;
    constexpr uint64_t kBytesPerTurn = 32 << 20;
    grpc::ResourceQuota quota;
    builder.SetResourceQuota(quota.Resize(bytes_max));
    bounds_.guard = std::make_unique<ArrivalGuard>(bytes_max / 8 * 3);
    if (bytes_max >= kAmpleBytes) return;
    builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    bounds_.turns = std::make_unique<ReadTurns>(std::max<uint64_t>(2, bytes_max / kBytesPerTurn));
  }

  // gRPC's own listener cannot screen connections, and hides their descriptors. Up to 1.53.1, it
  // also stops permanently when the process has run out of descriptors (CVE-2023-4785).
  absl::Status AddPort(absl::string_view address, const ListenerPolicy& policy,
                       grpc::ServerBuilder& builder) {
    policy_ = policy;
    const SocketAcceptorOptions options = {.policy = policy};
    ASSIGN_OR_RETURN(acceptor_, SocketAcceptor::Bind(address, options));
    const auto add_intake = [&builder](std::shared_ptr<grpc::ServerCredentials> credentials) {
      return builder.experimental().AddExternalConnectionAcceptor(
          grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
          std::move(credentials));
    };
    if (policy.tls != nullptr) {
      builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS,
                                 static_cast<int>(options.pending_time_max / Milliseconds(1)));
      tls_intake_ = add_intake(std::make_shared<RenewingServerCredentials>(policy.tls));
    }
    if (policy.tls == nullptr || policy.allows_plain) {
      plain_intake_ = add_intake(grpc::InsecureServerCredentials());
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::unique_ptr<CallHandler>> Admit(Service& service,
                                                     const grpc::GenericServerContext& context,
                                                     std::shared_ptr<Call> call) {
    CallMetadata metadata;
    IncomingCall incoming{.method = context.method(),
                          .metadata = metadata,
                          .peer = context.peer(),
                          .call = std::move(call)};
    const HostPort peer = ParseGrpcPeer(incoming.peer);
    incoming.source_ip = peer.host;
    if (context.deadline() != std::chrono::system_clock::time_point::max()) {
      incoming.timeout =
          std::max<Duration>(context.deadline() - std::chrono::system_clock::now(), Duration(1));
    }
    if (policy_.tls != nullptr) {
      acceptor_->Confirm(peer);
      if (const std::optional<PeerRole> role = VerifiedRoleOf(context); role.has_value()) {
        RETURN_IF_ERROR(CheckRoleMayCall(*role, policy_.tls->role(), incoming.method));
        incoming.role = *role;
      } else if (!policy_.allows_plain || NeedsTls(incoming.method)) {
        return absl::PermissionDeniedError(absl::StrCat(incoming.method, " needs TLS"));
      }
    }
    for (const auto& [key, value] : context.client_metadata()) {
      metadata.emplace_back(std::string(key.data(), key.size()),
                            std::string(value.data(), value.size()));
    }
    return service.Accept(incoming);
  }

  // A queue must be empty before it is destroyed.
  static void Drain(grpc::CompletionQueue& queue) {
    queue.Shutdown();
    Drive(&queue);
  }

  ListenerPolicy policy_;
  AdmitCall admit_;
  grpc_calls::ArrivalBounds bounds_;
  std::unique_ptr<SocketAcceptor> acceptor_;
  std::unique_ptr<SocketIntake> tls_intake_;
  std::unique_ptr<SocketIntake> plain_intake_;
  grpc::AsyncGenericService generic_;
  LiveCalls live_;
  DrivenQueues queues_;
  std::unique_ptr<grpc::Server> server_;
};

// Returns nothing for a numeric address, and for a target in gRPC's own syntax.
std::optional<HostPort> NamedHostOf(absl::string_view address) {
  if (absl::StartsWith(address, "[") || std::ranges::none_of(address, absl::ascii_isalpha))
    return std::nullopt;
  const absl::StatusOr<HostPort> parsed = ParseAddress(address);
  return parsed.ok() ? std::optional(*parsed) : std::nullopt;
}

// A target has one address family, so a mixed list holds its IPv4 addresses in the mapped form.
std::string NumericTarget(std::vector<std::string> hosts, uint16_t port) {
  const auto is_six = [](const std::string& host) { return absl::StrContains(host, ':'); };
  const bool has_six = std::ranges::any_of(hosts, is_six);
  for (std::string& host : hosts) {
    if (has_six)
      host = absl::StrCat(
          is_six(host) ? "[" : "[::ffff:", absl::StrReplaceAll(host, {{"%", "%25"}}), "]");
    absl::StrAppend(&host, ":", port);
  }
  return absl::StrCat(has_six ? "ipv6:" : "ipv4:", absl::StrJoin(hosts, ","));
}

// Calls that it starts share the queues of the first listener, if there is one: each further thread
// that polls costs a wake-up for many events of the others, as gRPC lets one poll for all.
class GrpcNetwork : public Network {
 public:
  explicit GrpcNetwork(const GrpcNetworkOptions& options) : options_(options) {}

  ~GrpcNetwork() override {
    {
      MutexLock lock(mutex_);
      for (const auto& weak : calls_) {
        if (const auto call = weak.lock()) call->Cancel();
      }
    }
    live_.AwaitNone();
  }

  std::shared_ptr<Call> Start(absl::string_view address, absl::string_view method,
                              const CallOptions& options,
                              std::unique_ptr<CallHandler> handler) override {
    auto call = std::make_shared<ClientCall>(live_, address, options, std::move(handler));
    const ChannelKey key = {std::string(address), std::string(options.connection),
                            ServerNameFor(method, options)};
    const bool is_former = absl::StartsWith(address, kFormerAddressMark);
    const auto channel_to = [this, key, is_former]() -> decltype(ChannelTo(key)) {
      if (!is_former) return ChannelTo(key);
      return absl::UnavailableError("the server has not registered since its cluster has moved");
    };
    const auto channel = channel_to();
    grpc::CompletionQueue* queue = nullptr;
    {
      MutexLock lock(mutex_);
      while (queues_.size() < static_cast<size_t>(options_.client_threads)) {
        queues_.push_back(std::make_shared<DrivenQueue>(std::make_unique<grpc::CompletionQueue>(),
                                                        /*has_turns=*/false, queues_.size() + 1));
      }
      queue = queues_[next_queue_++ % queues_.size()]->get();
      if (calls_.size() >= sweep_at_) Sweep();
      calls_.push_back(call);
    }
    if (channel.ok()) {
      call->Start(*channel, std::string(method), queue);
      return call;
    }
    call->StartLater(is_former ? Duration(0) : options_.connect_timeout, channel_to,
                     std::string(method), queue);
    if (is_former) return call;
    names_.AfterFirstLookup(NamedHostOf(address)->host, [weak = std::weak_ptr(call)] {
      if (const auto waiting = weak.lock()) waiting->Wake();
    });
    return call;
  }

  absl::StatusOr<std::unique_ptr<Listener>> Listen(absl::string_view address,
                                                   Service* service) override {
    auto listener = std::make_unique<GrpcListener>();
    absl::Status started = listener->Start(address, service, options_);
    if (!started.ok()) return started;
    DrivenQueues unused;  // destroyed without the lock
    MutexLock lock(mutex_);
    Sweep();
    if (!std::exchange(has_listened_, true) && calls_.empty())
      unused = std::exchange(queues_, listener->queues());
    return std::unique_ptr<Listener>(std::move(listener));
  }

 private:
  using ChannelKey = std::array<std::string, 3>;  // address, connection name and server name
  struct KeptChannel {
    std::shared_ptr<grpc::Channel> channel;
    std::string target;
    Instant checked;
  };
  static constexpr int kReconnectsPerLookup = 10;  // 2 s by default

  // gRPC itself resolves a target in its own syntax, and pauses for up to two minutes after a
  // failure. Only a new channel looks the name up at once.
  static bool MayAwaitLookup(grpc::Channel& channel, absl::string_view address) {
    return !address.empty() && address.front() != '[' &&
           std::ranges::any_of(address, absl::ascii_isalpha) &&
           channel.GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_TRANSIENT_FAILURE;
  }

  // Returns the name that the server's certificate must carry; empty for a call without TLS.
  std::string ServerNameFor(absl::string_view method, const CallOptions& options) const {
    const std::shared_ptr<TlsIdentity>& identity = options_.policy.tls;
    if (identity == nullptr || (options_.calls_plain && !NeedsTls(method))) return "";
    return RoleHostName(options.server_role != PeerRole::kNone
                            ? options.server_role
                            : ServerRoleOf(method, identity->role()));
  }

  // Fails only for a host name that has never been resolved.
  absl::StatusOr<std::shared_ptr<grpc::Channel>> ChannelTo(const ChannelKey& key) {
    const auto& [address, connection, server_name] = key;
    MutexLock lock(mutex_);
    if (!server_name.empty()) {
      // A channel keeps its certificate. Calls under way keep their channels.
      auto current = options_.policy.tls->Current();
      if (std::exchange(material_, current) != current) channels_.clear();
    }
    auto& [channel, target, checked] = channels_[key];
    const Instant now = SystemClock().Now();
    if (const std::optional<HostPort> named = NamedHostOf(address)) {
      const bool is_connected =
          channel != nullptr && channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
      const HostAddresses hosts = names_.Find(named->host, !is_connected, now);
      if (!hosts.ok()) {
        return absl::UnavailableError(absl::StrCat("cannot resolve the host name of ", address,
                                                   ": ", hosts.status().message(),
                                                   ". Check the name and DNS"));
      }
      const std::string current = NumericTarget(*hosts, named->port);
      if (std::exchange(target, current) != current)
        channel = NewChannel(target, address, server_name);
    } else if (channel == nullptr ||
               WaiterElapsed(checked, now) >= kReconnectsPerLookup * options_.reconnect_max) {
      checked = now;
      if (channel == nullptr || MayAwaitLookup(*channel, address))
        channel = NewChannel(address, address, server_name);
    }
    return channel;
  }

  std::shared_ptr<grpc::Channel> NewChannel(const std::string& target, const std::string& address,
                                            const std::string& server_name)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    grpc::ChannelArguments arguments;
    const auto set_ms = [&arguments](const char* name, Duration value) {
      arguments.SetInt(name, static_cast<int>(value / std::chrono::milliseconds(1)));
    };
    arguments.SetMaxReceiveMessageSize(options_.message_bytes_max);
    arguments.SetMaxSendMessageSize(options_.message_bytes_max);
    // Channels of equal arguments would share one connection whatever their purpose.
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    // Who calls repeats by itself. With gRPC 1.51's own retries a call whose server went away while
    // it had much to send may never end, not even when it is cancelled.
    arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
    // http_proxy speaks of the way out of a network, not of a cluster inside it.
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    arguments.SetInt(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
    arguments.SetInt(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
    arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
    set_ms(GRPC_ARG_KEEPALIVE_TIME_MS, options_.keepalive_time);
    set_ms(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, options_.keepalive_timeout);
    set_ms(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, options_.reconnect_min);
    // A TLS handshake may take as long as the server allows. If callers gave up sooner, a slow
    // server would spend all its time on abandoned handshakes. TCP_USER_TIMEOUT still ends an
    // attempt on a cut path.
    const Duration handshake_max = SocketAcceptorOptions().pending_time_max;
    set_ms(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
           server_name.empty() ? options_.connect_timeout : handshake_max);
    set_ms(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, options_.reconnect_max);
    // A peer may come back under its name with another address.
    set_ms(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, std::chrono::seconds(1));
    if (!server_name.empty()) arguments.SetSslTargetNameOverride(server_name);
    // A proxy may route by the name.
    if (server_name.empty() && target != address)
      arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, address);
    return grpc::CreateCustomChannel(
        target,
        server_name.empty() ? grpc::InsecureChannelCredentials() : ChannelCredentialsOf(*material_),
        arguments);
  }

  // Forgets calls that are gone; the next sweep comes when the list has doubled.
  void Sweep() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    std::erase_if(calls_, [](const auto& weak) { return weak.expired(); });
    sweep_at_ = std::max<size_t>(64, 2 * calls_.size());
  }

  const GrpcNetworkOptions options_;
  LiveCalls live_;

  Mutex mutex_;
  DrivenQueues queues_ ABSL_GUARDED_BY(mutex_);  // of the calls that are started here
  size_t next_queue_ ABSL_GUARDED_BY(mutex_) = 0;
  bool has_listened_ ABSL_GUARDED_BY(mutex_) = false;
  std::shared_ptr<const TlsMaterial> material_ ABSL_GUARDED_BY(mutex_);  // of `channels_`
  std::map<ChannelKey, KeptChannel> channels_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::weak_ptr<ClientCall>> calls_ ABSL_GUARDED_BY(mutex_);
  size_t sweep_at_ ABSL_GUARDED_BY(mutex_) = 64;

  NameCache names_{{.logs = options_.owns_process}};  // destroyed first, because it wakes calls
};

}  // namespace

std::unique_ptr<Network> NewGrpcNetwork(const GrpcNetworkOptions& options) {
  if (options.owns_process) {
    // Debian's Abseil keeps a graph of all lock orders to find deadlocks: gRPC takes thousands of
    // locks a second, and each would be looked up in it under one global lock.
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
    RedirectGrpcLog();
  }
  return std::make_unique<GrpcNetwork>(options);
}

}  // namespace ringleader
