#include "client/connection/credentialed_network.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/routing/coordinator_order.h"
#include "client/routing/map_watcher.h"
#include "common/net/credential_keys.h"
#include "common/net/probe_call.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader {

Credentials CredentialsFromEnvironment() {
  const auto variable = [](const char* name) {
    const char* value = std::getenv(name);
    return std::string(value == nullptr ? "" : value);
  };
  return {variable("AWS_ACCESS_KEY_ID"), variable("AWS_SECRET_ACCESS_KEY"),
          variable("AWS_SESSION_TOKEN")};
}

namespace client {
namespace {

constexpr Duration kCredentialsPollPeriod = std::chrono::seconds(1);
constexpr Duration kTicketRetryDelay = std::chrono::milliseconds(100);
constexpr Duration kTicketCallTimeout = std::chrono::seconds(3);
// A ticket lasts an hour, so it outlives an outage of the coordinators by most of that.
constexpr Duration kTicketRenewalAge = std::chrono::minutes(1);
// After a longer outage, streams that were opened with the expired ticket must be reopened.
constexpr Duration kTicketLife = std::chrono::minutes(50);

void AddSecret(const Credentials& credentials, CallOptions& options) {
  options.server_role = PeerRole::kCoordinator;
  if (credentials.access_key_id.empty() || !CheckCredentials(credentials).ok()) return;
  options.metadata.emplace_back(kKeyIdMetadata, credentials.access_key_id);
  options.metadata.emplace_back(kSecretMetadata, credentials.secret_access_key);
  options.metadata.emplace_back(kSessionTokenMetadata, credentials.session_token);
}

}  // namespace

absl::Status CheckCredentials(const Credentials& credentials) {
  constexpr size_t kBytesMax = 6000;
  const std::string all =
      credentials.access_key_id + credentials.secret_access_key + credentials.session_token;
  if (all.size() <= kBytesMax && std::all_of(all.begin(), all.end(), absl::ascii_isgraph)) {
    return absl::OkStatus();
  }
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat("credentials must be printable ASCII without spaces, at most ",
                                kBytesMax, " bytes in all"));
}

CredentialedNetwork::CredentialedNetwork(std::unique_ptr<Network> network,
                                         const ClientOptions& options, Threads& threads,
                                         Clock& clock)
    : network_(std::move(network)),
      coordinators_(options.coordinators),
      callback_(options.credentials),
      clock_(clock),
      credentials_(AskCallback()),
      trouble_(MakeError(ErrorKind::kUnavailable, "no coordinator answered")),
      executor_(threads.Start("ring-tickets")),
      calls_(*network_, *executor_) {}

CredentialedNetwork::~CredentialedNetwork() { executor_->Stop(); }

absl::Status CredentialedNetwork::AwaitTicket(Duration timeout) {
  const Instant began = clock_.Now();
  executor_->Post([this] { Poll(); });
  MutexLock lock(mutex_);
  while (ticket_.empty()) {
    const Duration left = timeout - WaiterElapsed(began, clock_.Now());
    if (left <= Duration(0) || KindOf(trouble_) != ErrorKind::kUnavailable) return trouble_;
    changed_.WaitFor(lock, left);
  }
  return absl::OkStatus();
}

std::shared_ptr<Call> CredentialedNetwork::Start(absl::string_view address,
                                                 absl::string_view method,
                                                 const CallOptions& options,
                                                 std::unique_ptr<CallHandler> handler) {
  if (method == kProbeMethod) return network_->Start(address, method, options, std::move(handler));
  CallOptions credentialed = options;
  MutexLock lock(mutex_);
  const Credentials used = credentials_;
  if (method == "/ringleader.coordinator.v1.Cluster/Watch") watched_ = {std::string(address)};
  if (TakesTicket(method)) {
    credentialed.metadata.emplace_back(kTicketMetadata, ticket_);
  } else {
    AddSecret(used, credentialed);
  }
  lock.Unlock();
  std::shared_ptr<Call> call = network_->Start(address, method, credentialed, std::move(handler));
  lock.Lock();
  if (options.timeout != Duration(0)) return call;
  std::erase_if(streams_, [](const std::weak_ptr<Call>& stream) { return stream.expired(); });
  streams_.push_back(call);
  if (used != credentials_) executor_->Post([call] { call->Cancel(); });
  return call;
}

void CredentialedNetwork::Poll() {
  const Credentials credentials = AskCallback();
  bool is_due = false;
  {
    MutexLock lock(mutex_);
    is_due = ticket_.empty() || credentials != credentials_ ||
             HolderElapsed(fetched_, clock_.Now()) >= kTicketRenewalAge;
  }
  if (is_due) return FetchTicket(credentials);
  executor_->PostAfter(kCredentialsPollPeriod, [this] { Poll(); });
}

void CredentialedNetwork::FetchTicket(const Credentials& credentials) {
  CallOptions options{.timeout = kTicketCallTimeout, .connection = "map"};
  AddSecret(credentials, options);
  MutexLock lock(mutex_);
  const std::string address = CoordinatorAfter(coordinator_, coordinators_, watched_);
  lock.Unlock();
  calls_.Call(address, "/ringleader.access.v1.Access/Ticket", "", options,
              [this, credentials](const absl::StatusOr<std::string>& answer) {
                executor_->PostAfter(TakeTicket(credentials, answer), [this] { Poll(); });
              });
}

Duration CredentialedNetwork::TakeTicket(const Credentials& credentials,
                                         const absl::StatusOr<std::string>& answer) {
  access::v1::TicketResponse response;
  MutexLock lock(mutex_);
  changed_.NotifyAll();
  if (!answer.ok() || !response.ParseFromString(*answer)) {
    const std::string address = CoordinatorAfter(coordinator_++, coordinators_, watched_);
    const bool is_refused = IsRefusal(answer.status());
    trouble_ = is_refused ? MakeError(ErrorKind::kPermissionDenied, answer.status().message())
                          : MakeError(ErrorKind::kUnavailable,
                                      CoordinatorTrouble(address, answer.status()));
    trouble_ = CheckCredentials(credentials).ok() ? trouble_ : CheckCredentials(credentials);
    return is_refused || !ticket_.empty() ? kCredentialsPollPeriod : kTicketRetryDelay;
  }
  // Write sessions belong to a principal, so a retry under another one could apply a write twice.
  if (!principal_.empty() && principal_ != response.principal_id()) return kCredentialsPollPeriod;
  const bool has_changed =
      credentials != credentials_ ||
      (!ticket_.empty() && HolderElapsed(fetched_, clock_.Now()) >= kTicketLife);
  principal_ = response.principal_id();
  credentials_ = credentials;
  ticket_ = response.ticket();
  fetched_ = clock_.Now();
  if (!has_changed) return kCredentialsPollPeriod;
  for (const std::weak_ptr<Call>& stream : std::exchange(streams_, {})) {
    if (auto call = stream.lock()) executor_->Post([call = std::move(call)] { call->Cancel(); });
  }
  return kCredentialsPollPeriod;
}

}  // namespace client
}  // namespace ringleader
