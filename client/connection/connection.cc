#include "client/connection/connection.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cache/client_name.h"
#include "client/cache/page_forms.h"
#include "client/calls/client_request.h"
#include "client/connection/aws_profile.h"
#include "client/connection/credentialed_network.h"
#include "client/connection/read_reports.h"
#include "client/key_value/key_value_runtime.h"
#include "client/routing/router.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/net/address.h"
#include "common/net/grpc_network.h"
#include "common/net/tls/tls_identity.h"
#include "common/process/resources.h"

namespace ringleader {
namespace client {
namespace {

RouteMode ModeOf(RoutePolicy policy) {
  switch (policy) {
    case RoutePolicy::kAuto:
      return RouteMode::kAuto;
    case RoutePolicy::kDirect:
      return RouteMode::kDirect;
    case RoutePolicy::kCoordinators:
      return RouteMode::kCoordinators;
  }
  return RouteMode::kAuto;
}

// Checks the map each time it changes, until `deadline`.
void PollMap(RequestSender& router, Duration deadline,
             std::shared_ptr<absl::AnyInvocable<bool(const ClusterMap&)>> is_wanted,
             std::shared_ptr<absl::AnyInvocable<void(bool)>> done) {
  if ((*is_wanted)(router.map())) return (*done)(true);
  const Duration left = deadline - router.Now();
  if (left <= Duration(0)) return (*done)(false);
  router.WhenMapChanges(
      left, [&router, deadline, is_wanted, done] { PollMap(router, deadline, is_wanted, done); });
}

constexpr int kClosingRoundsMax = 1000;
constexpr Duration kConnectTimeoutMax = std::chrono::hours(24 * 365);
constexpr absl::string_view kForked =
    "this client was made before the process forked, and is the parent's alone";

// Compared as it is given: the longest has no nanoseconds.
Duration Bounded(std::chrono::milliseconds given, Duration max) {
  return std::min(given, std::chrono::duration_cast<std::chrono::milliseconds>(max));
}

}  // namespace

absl::StatusOr<std::shared_ptr<TlsIdentity>> OpenCertificates(const std::string& folder) {
  if (folder.empty()) return nullptr;
  auto identity = TlsIdentity::OpenFolder(PosixFileSystem(), SystemClock(), folder);
  if (identity.ok()) return identity;
  return MakeError(ErrorKind::kValidation, std::string(identity.status().message()));
}

absl::StatusOr<std::unique_ptr<Network>> OpenClientNetwork(ClientOptions options,
                                                           std::shared_ptr<TlsIdentity> identity,
                                                           bool owns_process,
                                                           std::optional<Duration> ticket_timeout) {
  auto network = NewGrpcNetwork({.client_threads = std::min(1 + UsableCores() / 8, 4),
                                 .policy = {.tls = identity},
                                 .owns_process = owns_process});
  if (identity == nullptr) return network;
  if (!options.credentials) {
    ASSIGN_OR_RETURN(options.credentials, FindCredentials(""));
  }
  auto credentialed = std::make_unique<CredentialedNetwork>(std::move(network), options,
                                                            SystemThreads(), SystemClock());
  if (ticket_timeout.has_value()) RETURN_IF_ERROR(credentialed->AwaitTicket(*ticket_timeout));
  return credentialed;
}

RouterOptions RouterOptionsOf(const ClientOptions& options) {
  RouterOptions router;
  router.coordinators = options.coordinators;
  router.route = ModeOf(options.route);
  router.timeout = Bounded(options.timeout, router.timeout_max);
  router.requests_max = options.requests_max;
  router.bytes_max = options.bytes_max;
  return router;
}

Connection::Connection(const RouterOptions& options, std::unique_ptr<Network> network,
                       Threads& threads, Clock& clock, Random random, const CacheOptions& cache,
                       const CacheLaneOptions& lane)
    : next_request_id_(Random(random).Next()),
      network_(std::move(network)),
      executor_(threads.Start("ring-client")) {
  if (cache.bytes_max != 0) {
    network_ = WithReadReports(std::move(network_), clock, [this, sent = ReadCounts()]() mutable {
      const CacheStatistics now = cached_->statistics();
      const ReadCounts before = std::exchange(sent, {now.hits, now.misses});
      HitsByTable& hits = cached_->memory().hits_by_table();
      ReadCounts counts{now.hits - before.hits, now.misses - before.misses, hits.Take()};
      std::map<uint64_t, uint64_t> by_hash = hits.TakeEntries(counts.hits);
      TakeKeyHits(cached_->memory(), by_hash, counts);
      return counts;
    });
  }
  router_ = std::make_unique<Router>(options, *network_, *executor_, clock, random.Fork());
  admin_ = std::make_unique<Admin>(*router_, *network_, *executor_, random.Fork());
  router_->AskForTablesBy(AskMetadataLeader(*admin_));
  watcher_ = std::make_shared<MapWatcher>(router_->live_map(), router_->options().coordinators,
                                          *network_, *executor_, random.Fork());
  key_value_ = std::make_shared<key_value::Runtime>(
      key_value::Runtime::Parts{*executor_, *router_, *network_, threads, clock}, cache.name,
      next_request_id_.load());
  watcher_->Observe([this](const auto& update) { key_value_->NoteMapUpdate(update); });
  executor_->Post([watcher = watcher_] { watcher->Start(); });
  if (cache.bytes_max == 0) return;
  if (cache.on_invalidated) notices_ = threads.Start("ring-notices");
  cached_ = std::make_unique<CachedReads>(cache, *router_, *network_, *executor_, clock,
                                          random.Fork(), lane, notices_.get());
  cached_->ReportMissesTo(std::bind_front(&RequestMeters::Record, &meters_));
  executor_->Post([this] { cached_->Start(); });
}

void Connection::ReleaseLeasesAtExit() {
  exit_hook_ = std::make_unique<ExitHook>([this](const std::shared_ptr<void>& running) {
    // A callback that calls exit blocks the thread that would send the releases.
    if (executor_->IsCurrent()) return;
    executor_->Post([this, running] {
      if (cached_ != nullptr) cached_->Leave([running] {});
      key_value_->ReleaseLeases([running] {});
    });
  });
}

Connection::~Connection() {
  exit_hook_.reset();
  if (made_.IsForked()) {
    Abandon();
    return;
  }
  CheckMayWait();
  key_value_->Close();
  if (notices_ != nullptr) {
    CHECK(!notices_->IsCurrent()) << "on_invalidated destroys its client";
    notices_->Stop();  // first: what runs there may wait for this client
  }
  Awaited<bool> closed;
  executor_->Post([this, done = closed.Done()]() mutable {
    watcher_->Stop();
    if (cached_ == nullptr) return CloseRouter(std::move(done));
    cached_->Leave([this, done = std::move(done)]() mutable {
      cached_->Shutdown();
      CloseRouter(std::move(done));
    });
  });
  closed.Wait();
  executor_->Stop();
  key_value_->Detach();
  cached_.reset();
  watcher_.reset();
  admin_.reset();
  router_.reset();   // cancels its calls
  network_.reset();  // waits for their ends, which post to the stopped executor
}

// None of its threads is here, and what they hold may be half changed: it stays where it is.
void Connection::Abandon() {
  new std::shared_ptr<key_value::Runtime>(std::move(key_value_));
  cached_.release();
  new std::shared_ptr<MapWatcher>(std::move(watcher_));
  admin_.release();
  router_.release();
  notices_.release();
  executor_.release();
  network_.release();
}

// What callbacks ask for while they hear of the end gets its answer as well, unless they go on with
// it for ever.
void Connection::CloseRouter(absl::AnyInvocable<void(bool)> done, int rounds) {
  const bool is_idle = router_->IsIdle() && (cached_ == nullptr || cached_->IsIdle());
  router_->Shutdown();
  if ((is_idle && rounds > 0) || rounds >= kClosingRoundsMax) return done(true);
  executor_->Post([this, done = std::move(done), rounds]() mutable {
    CloseRouter(std::move(done), rounds + 1);
  });
}

absl::Status Connection::CheckProcess() const {
  return made_.IsForked() ? MakeError(ErrorKind::kUnavailable, kForked) : absl::OkStatus();
}

void Connection::Execute(data::v1::Request request, ResponseCallback done) {
  if (!made_.IsForked()) {
    if (cached_ != nullptr) {
      if (request.has_get() || request.has_scan() || request.has_transact_get())
        cached_->CountUncached(Uncached::kIneligible);
      CachedReads::ReleaseBeforeWrite({cached_.get()}, request);
    }
    request.set_trace_id(next_request_id_++);
    auto metered = [this, id = request.trace_id(), operation = request.operation_case(),
                    began = router_->Now(),
                    reply = std::move(done)](data::v1::Response&& answer) mutable {
      meters_.Record(operation, answer.error(), router_->Now() - began);
      answer.set_id(id);
      reply(std::move(answer));
    };
    return router_->Execute(std::move(request), std::move(metered));
  }
  data::v1::Response response;
  response.set_error(data::v1::ERROR_UNAVAILABLE);
  response.set_message(std::string(kForked));
  done(std::move(response));
}

std::vector<data::v1::Response> Connection::ExecuteAndWait(
    std::vector<data::v1::Request> requests) {
  CheckMayWait();
  Awaited<std::vector<data::v1::Response>> awaited;
  ExecuteAll(std::move(requests), awaited.Done());
  return awaited.Wait();
}

void Connection::CheckMayWait() const {
  CHECK(!executor_->IsCurrent()) << "a callback of the client waits for the client";
}

absl::StatusOr<std::string> Connection::CallNode(const std::string& address,
                                                 absl::string_view method, std::string request) {
  CheckMayWait();
  RETURN_IF_ERROR(CheckProcess());
  Awaited<absl::StatusOr<std::string>> awaited;
  executor_->Post([&] {
    admin_->CallUnary(address, method, std::move(request), router_->options().timeout,
                      awaited.Done());
  });
  return awaited.Wait();
}

std::vector<absl::StatusOr<std::string>> Connection::CallEach(
    const std::vector<std::string>& addresses, absl::string_view method, Duration timeout) {
  std::vector<Awaited<absl::StatusOr<std::string>>> awaited(addresses.size());
  RunAndWait([&](RequestSender&) {
    for (size_t i = 0; i < addresses.size(); ++i)
      admin_->CallUnary(addresses[i], method, "", timeout, awaited[i].Done());
  });
  std::vector<absl::StatusOr<std::string>> answers;
  for (auto& each : awaited) answers.push_back(each.Wait());
  return answers;
}

RequestSender& Connection::router() { return *router_; }

void Connection::RunAndWait(absl::AnyInvocable<void(RequestSender&)> task) {
  CheckMayWait();
  Awaited<bool> ran;
  executor_->Post([this, &task, done = ran.Done()]() mutable {
    task(*router_);
    done(true);
  });
  ran.Wait();
}

bool Connection::AwaitMapWhere(Duration timeout,
                               absl::AnyInvocable<bool(const ClusterMap&)> is_wanted) {
  CheckMayWait();
  Awaited<bool> awaited;
  executor_->Post([this, timeout, &awaited, &is_wanted] {
    PollMap(*router_, router_->Now() + timeout,
            std::make_shared<absl::AnyInvocable<bool(const ClusterMap&)>>(std::move(is_wanted)),
            std::make_shared<absl::AnyInvocable<void(bool)>>(awaited.Done()));
  });
  return awaited.Wait();
}

absl::Status Connection::AwaitMap(Duration timeout) {
  if (AwaitMapWhere(timeout, [](const ClusterMap& map) { return map.routable(); })) {
    return absl::OkStatus();
  }
  std::string trouble;
  bool has_map = false;
  RunAndWait([&](RequestSender& router) {
    trouble = watcher_->trouble();
    has_map = router.map().formation() != 0;
  });
  if (has_map) {
    return MakeError(ErrorKind::kUnavailable,
                     "the cluster has no partitions yet: it is waiting for more nodes");
  }
  return MakeError(
      ErrorKind::kUnavailable,
      absl::StrCat("no coordinator sent the cluster map: ",
                   trouble.empty()
                       ? "no response from " + absl::StrJoin(router_->options().coordinators, ", ")
                       : trouble));
}

std::optional<ReadResult> Connection::GetFromMemory(absl::string_view table, const Item& key,
                                                    const ReadOptions& options) {
  if (cached_ == nullptr || made_.IsForked()) return std::nullopt;
  return cached_->Find(table, key, options);
}

std::optional<QueryPage> Connection::QueryFromMemory(absl::string_view table,
                                                     const QueryOptions& options) {
  if (cached_ == nullptr || made_.IsForked()) return std::nullopt;
  std::optional<QueryPage> page;
  cached_->FindPage(QueryRequest(table, options),
                    [&page](absl::string_view bytes) { page = UnpackPage(bytes); });
  return page;
}

std::vector<ClientMetric> Connection::metrics() const {
  if (made_.IsForked()) return {};
  std::vector<ClientMetric> metrics = meters_.Collect();
  if (cached_ != nullptr) AppendCacheMetrics(*cached_, key_value_->name(), metrics);
  return metrics;
}

CacheStatistics Connection::cache_statistics() const {
  if (cached_ == nullptr) return {};
  return cached_->statistics();
}

void Connection::CallOnTable(absl::string_view method, const std::string& /*table*/,
                             bool /*sets_expiry*/, const google::protobuf::MessageLite& request,
                             Callback<coordinator::v1::TableResponse> done) {
  admin_->Call(method, request, router_->options().timeout, std::move(done));
}

}  // namespace client

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(ClientOptions options) {
  if (options.coordinators.empty()) {
    return MakeError(ErrorKind::kValidation, "name at least one coordinator, as host:port");
  }
  for (const std::string& address : options.coordinators) {
    const absl::Status parsed = ParseAddress(address).status();
    if (!parsed.ok()) return MakeError(ErrorKind::kValidation, std::string(parsed.message()));
  }
  // gRPC's sockets and the sets that it waits on are the parent's too: both would come to harm.
  static const ForkMark first;
  if (first.IsForked()) {
    return MakeError(ErrorKind::kUnavailable,
                     "this process was forked from one that had a client: fork before the first "
                     "client is made, or let the child run a program of its own (exec)");
  }
  ASSIGN_OR_RETURN(auto identity, client::OpenCertificates(options.certificates));
  const Duration timeout = client::Bounded(options.connect_timeout, client::kConnectTimeoutMax);
  ASSIGN_OR_RETURN(auto network, client::OpenClientNetwork(options, std::move(identity),
                                                           /*owns_process=*/false, timeout));
  if (options.cache.name.empty()) options.cache.name = client::DefaultClientName();
  auto connection = std::make_unique<client::Connection>(
      client::RouterOptionsOf(options), std::move(network), SystemThreads(), SystemClock(),
      Random(SystemEntropy()), options.cache);
  RETURN_IF_ERROR(connection->AwaitMap(timeout));
  connection->ReleaseLeasesAtExit();
  return std::unique_ptr<Client>(std::move(connection));
}

}  // namespace ringleader
