#include "standalone/agent/dispatcher.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "common/net/credential_keys.h"
#include "model/token.h"

namespace ringleader::agent {
namespace {

constexpr Duration kConnectPollPeriod = std::chrono::milliseconds(5);
// Reads wait for a new cache this long. boto3 renews a short session whenever a read goes to the
// endpoint, so a session with a class of its own would otherwise never find its cache ready.
constexpr Duration kNewCacheWait = std::chrono::milliseconds(500);
// The endpoint answers from then on, so that the SDK renews the credentials in time.
constexpr Duration kExpiryMargin = std::chrono::seconds(2);
constexpr Duration kScopeLifeMax = std::chrono::hours(24);

}  // namespace

Dispatcher::Dispatcher(ClusterSettings settings, uint64_t cache_bytes, board::Writer& board,
                       Executor& executor)
    : settings_(std::move(settings)),
      board_(board),
      executor_(executor),
      callers_(settings_.identity == nullptr ? nullptr
                                             : std::make_unique<Callers>(settings_, executor)),
      caches_(settings_, cache_bytes, board, callers_.get(), executor) {}

void Dispatcher::Prepare(std::function<void(absl::Status)> done) {
  if (callers_ != nullptr) return done(absl::OkStatus());
  const ClassCaches::Cache* const cache = caches_.For(Caller());
  if (cache != nullptr && (cache->service != nullptr || !cache->trouble.ok()))
    return done(cache->trouble);
  executor_.PostAfter(kConnectPollPeriod, [this, done] { Prepare(done); });
}

// After a pause that only the time of day shows, any lease may have ended, also one whose grant is
// still on its way. The readers refuse all tickets until the board has the new offset.
bool Dispatcher::TrustsClocks() {
  if (is_dropping_leases_) return false;
  const std::optional<int64_t> offset_ns = board_.ChangedWallOffsetNs();
  if (!offset_ns.has_value()) return true;
  is_dropping_leases_ = true;
  caches_.ReleaseAll([this, offset = *offset_ns] {
    executor_.Post([this, offset] {
      board_.PublishWallOffset(offset);
      is_dropping_leases_ = false;
    });
  });
  return false;
}

void Dispatcher::FindCaller(const Credentials& credentials, const Callers::Found& found) {
  callers_ == nullptr ? found(Caller()) : callers_->Find(credentials, found);
}

void Dispatcher::Handle(const std::string& text, Respond respond) {
  std::vector<std::string> lines = absl::StrSplit(text, absl::MaxSplits('\n', 5));
  if (lines.size() != 6) return respond({Reply::kFailed, "a request to the agent needs six lines"});
  if (absl::StrContains(lines[1], "/secured/") != (callers_ != nullptr)) {
    return respond({Reply::kFailed, "the endpoint belongs to cluster " + lines[1] +
                                        ", but the agent runs " + (callers_ ? "with" : "without") +
                                        " certificates"});
  }
  const Credentials credentials{lines[2], lines[3], lines[4]};
  ReadService::Request request{std::move(lines[0]), std::move(lines[1]), std::move(lines.back())};
  FindCaller(credentials, [this, asked = std::move(request), reply = std::move(respond)](
                              const absl::StatusOr<Caller>& caller) mutable {
    if (caller.ok()) return Serve(*caller, std::move(asked), std::move(reply));
    if (IsRefusal(caller.status())) return reply(Reply::Declined("credentials_refused"));
    reply({Reply::kFailed, std::string(caller.status().message())});
  });
}

void Dispatcher::Serve(const Caller& caller, ReadService::Request request, Respond respond,
                       std::optional<Duration> may_wait_until) {
  if (!TrustsClocks()) return respond(Reply::Declined("starting"));
  const Instant now = SystemClock().Now();
  const Duration left = caller.expires_boot - now.boot - kExpiryMargin;
  if (left <= Duration(0)) return respond(Reply::Declined("credentials_refused"));
  const ClassCaches::Cache* const cache = caches_.For(caller);
  if (cache == nullptr) return respond(Reply::Declined("too_many_identities"));
  if (!cache->trouble.ok()) return respond({Reply::kFailed, std::string(cache->trouble.message())});
  const bool is_confirmed = !cache->confirmation->Load().IsOver(now);
  const bool is_ready = cache->service != nullptr && (is_confirmed || callers_ == nullptr);
  if (!is_ready && !may_wait_until.has_value())
    may_wait_until = cache->created_boot + kNewCacheWait;
  if (!is_ready && now.boot < *may_wait_until) {
    executor_.PostAfter(kConnectPollPeriod, [this, caller, asked = std::move(request),
                                             reply = std::move(respond), may_wait_until]() mutable {
      Serve(caller, std::move(asked), std::move(reply), may_wait_until);
    });
    return;
  }
  if (cache->service == nullptr) return respond(Reply::Declined("starting"));
  request.is_class_shared = caller.expires_boot != Duration::max();
  request.are_reads_alike = caller.are_reads_alike && is_confirmed;
  if (request.is_class_shared && !is_confirmed) return respond(Reply::Declined("no_coordinator"));
  const uint64_t scope = model::Xxh64(request.label, cache->scope);
  const auto scope_ms =
      static_cast<uint32_t>(std::min(left, kScopeLifeMax) / std::chrono::milliseconds(1));
  cache->service->Handle(request, [scope, scope_ms, send = std::move(respond)](Reply reply) {
    reply.scope = scope;
    reply.scope_ms = scope_ms;
    send(std::move(reply));
  });
}

}  // namespace ringleader::agent
