#include "node/service/cache_service.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/protocol/cache_frames.h"
#include "common/base/mutex.h"
#include "common/base/status.h"
#include "common/net/credential_keys.h"
#include "node/execution/evaluate.h"
#include "node/service/session_guard.h"
#include "ringleader/cache/v1/holders.pb.h"

namespace ringleader {
namespace {

constexpr size_t kStatusSessionsMax = 1000;
constexpr uint64_t kReportedReadsMax = uint64_t{1} << 32;

uint64_t Millis(Duration span) {
  return static_cast<uint64_t>(span / std::chrono::milliseconds(1));
}

// An answer that partitions add to. Sent when the last of them has let go of it.
class StatusAnswer {
 public:
  StatusAnswer(std::shared_ptr<Call> call, cache::v1::StatusResponse response)
      : call_(std::move(call)), response_(std::move(response)) {}
  ~StatusAnswer() {
    MutexLock lock(mutex_);
    call_->Send(response_.SerializeAsString());
    call_->Finish(absl::OkStatus());
  }
  StatusAnswer(const StatusAnswer&) = delete;
  StatusAnswer& operator=(const StatusAnswer&) = delete;

  void Add(const LeaseGate& gate, const std::vector<CacheSessionId>& holders) {
    MutexLock lock(mutex_);
    for (cache::v1::SessionStatus& session : *response_.mutable_sessions()) {
      const LeaseGate::SessionCounts counts = gate.CountsOf(session.session());
      if (counts.keys > 0) session.set_partitions(session.partitions() + 1);
      session.set_items(session.items() + counts.keys);
      session.set_invalidations(session.invalidations() + counts.invalidations);
      const auto found = std::find(holders.begin(), holders.end(), session.session());
      if (found != holders.end()) session.set_holds_item(true);
    }
  }

 private:
  const std::shared_ptr<Call> call_;
  Mutex mutex_;
  cache::v1::StatusResponse response_ ABSL_GUARDED_BY(mutex_);
};

// Like StatusAnswer, for Holders.Update.
class HoldersAnswer {
 public:
  HoldersAnswer(std::shared_ptr<Call> call, const CacheClients& clients, std::string only)
      : call_(std::move(call)), clients_(clients), only_(std::move(only)) {}
  ~HoldersAnswer() {
    cache::v1::HoldersResponse response;
    clients_.Describe(only_, leases_, response);
    call_->Send(response.SerializeAsString());
    call_->Finish(absl::OkStatus());
  }
  HoldersAnswer(const HoldersAnswer&) = delete;
  HoldersAnswer& operator=(const HoldersAnswer&) = delete;

  void Add(const LeaseGate& gate) {
    MutexLock lock(mutex_);
    gate.AddKeyCounts(leases_);
  }

 private:
  const std::shared_ptr<Call> call_;
  const CacheClients& clients_;
  const std::string only_;
  Mutex mutex_;
  std::map<CacheSessionId, size_t> leases_ ABSL_GUARDED_BY(mutex_);
};

// Serves a unary call on the network's thread.
template <typename Request>
class OperatorCall : public CallHandler {
 public:
  using Serve = std::function<void(const Request&, std::shared_ptr<Call>)>;

  OperatorCall(Serve serve, std::shared_ptr<Call> call)
      : serve_(std::move(serve)), call_(std::move(call)) {}

  void OnMessage(std::string bytes) override {
    Request request;
    if (!request.ParseFromString(bytes)) {
      return call_->Finish(absl::InvalidArgumentError("the request can't be read"));
    }
    if (!std::exchange(is_asked_, true)) serve_(request, call_);
  }
  void OnPeerFinished() override {
    if (!is_asked_) call_->Finish(absl::InvalidArgumentError("there is no request"));
  }
  void OnEnd(const absl::Status&) override {}

 private:
  const Serve serve_;
  const std::shared_ptr<Call> call_;
  bool is_asked_ = false;
};

// The bound keeps a faulty client from overflowing the counters.
void CountReportedReads(const cache::v1::ToNode& message, CacheMeters& meters,
                        serving::Activity* activity) {
  meters.application_hits.Add(std::min(message.hits(), kReportedReadsMax));
  meters.application_misses.Add(std::min(message.misses(), kReportedReadsMax));
  if (activity == nullptr) return;
  for (const cache::v1::TableHits& each : message.table_hits()) {
    const uint64_t hits = std::min(each.hits(), kReportedReadsMax);
    activity->tables().AddHits(each.table_id(), serving::HitPlace::kApplication, hits);
    data::v1::Request named;
    named.set_table_id(each.table_id());
    activity->CountCached(activity->subjects().Of(named), hits);
  }
  const int keys = std::min(message.key_hits_size(), static_cast<int>(client::kReportedKeysMax));
  for (int i = 0; i < keys; ++i) {
    const cache::v1::KeyHits& each = message.key_hits(i);
    const data::v1::Subject subject = activity->subjects().OfStoredKey(each.key());
    if (!subject.key().empty())
      activity->CountCached(subject, std::min(each.hits(), kReportedReadsMax));
  }
}

// Returns the counts of the fill's table, or null if the fill is not counted here.
std::shared_ptr<serving::TableCounts> ObserveFill(serving::Activity* activity,
                                                  const data::v1::Request& fill) {
  if (activity == nullptr || !client::EntersCluster(fill)) return nullptr;
  activity->Observe(fill, nullptr);
  return activity->tables().Find(fill);
}

cache::v1::Event NotHere(const CacheFill& fill) {
  cache::v1::Event event;
  event.mutable_filled()->set_number(fill.number);
  *event.mutable_filled()->mutable_response() =
      ErrorResponse(data::v1::ERROR_WRONG_ROUTE, "the partition is not on this node");
  return event;
}

}  // namespace

class CacheService::SessionHandler : public CallHandler {
 public:
  SessionHandler(CacheService& service, std::shared_ptr<Call> call, CacheCallerOrigin origin,
                 std::shared_ptr<SessionGuard> guard)
      : service_(service),
        call_(std::move(call)),
        guard_(std::move(guard)),
        origin_(std::move(origin)),
        session_(service_.sessions_.Open(call_, origin_.peer)) {
    untaken_->all_bytes = service_.untaken_bytes_;
    if (session_ == 0) call_->Finish(absl::ResourceExhaustedError("too many cache sessions"));
    if (session_ == 0 || guard_ == nullptr) return;
    MutexLock lock(service_.mutex_);
    service_.guards_[session_] = guard_;
  }

  void OnMessage(std::string bytes) override {
    // Frames still come when the session is over, as long as the peer has not heard of it.
    if (!service_.sessions_.Heard(session_)) return;
    cache::v1::ToNode message;
    const CacheServiceOptions& options = service_.options_;
    const bool valid =
        client::IsCacheFrameBounded(bytes, options.frame_bytes_max, options.messages_max + 1) &&
        message.ParseFromString(bytes) && message.has_open() != std::exchange(is_open_, true);
    // Such a client would serve stale items. After UNIMPLEMENTED it reads without its cache.
    if (valid && message.has_open() && !message.open().takes_revocations()) {
      return service_.End(
          session_,
          absl::UnimplementedError("a client before release 0.11.0 gets no leases; upgrade it"));
    }
    if (valid && message.has_open())
      service_.sessions_.Introduce(session_, message.open(), origin_);
    if (valid && guard_ != nullptr) {
      const absl::Status unchanged =
          guard_->AuthorizeFills(message, [this](cache::v1::Event refusal) {
            service_.sessions_.Send(session_, 0, std::move(refusal));
          });
      if (!unchanged.ok()) return service_.End(session_, unchanged);
    }
    if (!valid || !service_.Take(session_, untaken_, std::move(message))) {
      service_.End(session_, absl::InvalidArgumentError("not a frame of a cache session, or more "
                                                        "than the node can take in"));
    }
  }
  void OnSendIdle() override { service_.sessions_.Idle(session_); }
  void OnPeerFinished() override { call_->Finish(absl::OkStatus()); }
  void OnEnd(const absl::Status&) override {
    service_.End(session_, absl::CancelledError("the cache session is over"));
    if (guard_ == nullptr) return;
    MutexLock lock(service_.mutex_);
    service_.guards_.erase(session_);
  }

 private:
  CacheService& service_;
  const std::shared_ptr<Call> call_;
  const std::shared_ptr<SessionGuard> guard_;  // null: the caller is trusted
  const CacheCallerOrigin origin_;
  const CacheSessionId session_;
  bool is_open_ = false;
  const Untaken untaken_ = std::make_shared<Waiting>();
};

absl::StatusOr<std::unique_ptr<CallHandler>> CacheService::Accept(const IncomingCall& incoming) {
  if (incoming.method == absl::StrCat(kCacheServicePrefix, "Status")) {
    RETURN_IF_ERROR(AuthorizeCacheStatus(options_.authorizer, incoming));
    return std::make_unique<OperatorCall<cache::v1::StatusRequest>>(
        std::bind_front(&CacheService::AnswerStatus, this), incoming.call);
  }
  if (incoming.method == client::kUpdateHoldersMethod) {
    return std::make_unique<OperatorCall<cache::v1::HoldersRequest>>(
        std::bind_front(&CacheService::AnswerHolders, this), incoming.call);
  }
  if (incoming.method == client::kRelayedSessionMethod) return AcceptRelayed(incoming);
  if (incoming.method != client::kCacheSessionMethod) {
    return absl::UnimplementedError(absl::StrCat("no method ", incoming.method));
  }
  return AcceptSession(incoming, /*relay=*/"");
}

absl::StatusOr<std::unique_ptr<CallHandler>> CacheService::AcceptSession(
    const IncomingCall& incoming, const std::string& relay) {
  ASSIGN_OR_RETURN(auto guard, SessionGuard::For(options_.authorizer, incoming));
  CacheCallerOrigin origin{guard == nullptr ? "" : guard->Principal(), incoming.source_ip,
                           incoming.peer, relay};
  return std::make_unique<SessionHandler>(*this, incoming.call, std::move(origin),
                                          std::move(guard));
}

// The session is accepted as if the client had called, so the relay's own rights play no part.
// The listener keeps clients from this method, where they could claim any source address.
absl::StatusOr<std::unique_ptr<CallHandler>> CacheService::AcceptRelayed(
    const IncomingCall& relay) {
  CallMetadata metadata;
  IncomingCall relayed{.method = client::kCacheSessionMethod,
                       .metadata = metadata,
                       .call = relay.call,
                       .role = PeerRole::kClient};
  for (const auto& [key, value] : relay.metadata) {
    if (key == kTicketMetadata) metadata.emplace_back(key, value);
    if (key == client::kRelayedAgentMetadata) metadata.emplace_back("user-agent", value);
    if (key == client::kRelayedSourceMetadata) relayed.source_ip = value;
    if (key == client::kRelayedPeerMetadata) relayed.peer = value;
  }
  absl::StrAppend(&relayed.peer, " via ", relay.peer);
  return AcceptSession(relayed, relay.peer);
}

bool CacheService::Take(CacheSessionId session, const Untaken& untaken, cache::v1::ToNode message) {
  CountReportedReads(message, sessions_.meters(), options_.activity);
  std::map<replication::GroupId, Share> shares;
  const Instant now = clock_.Now();
  size_t messages = 0, bytes = 0;
  const auto share_of = [&](replication::GroupId group, size_t key_bytes) -> Share& {
    Share& share = shares[group];
    ++share.messages;
    share.bytes += key_bytes;
    ++messages;
    bytes += key_bytes;
    return share;
  };
  for (const cache::v1::Acknowledge& acknowledge : message.acknowledgements()) {
    Share& share = share_of(acknowledge.partition(), 0);
    share.acknowledgements[acknowledge.term()].push_back(acknowledge.number());
  }
  for (const cache::v1::Renew& renewal : message.renewals()) {
    share_of(renewal.partition(), renewal.ByteSizeLong()).renewals.push_back(renewal);
  }
  for (cache::v1::Release& release : *message.mutable_releases()) {
    Share& share = share_of(release.partition(), release.ByteSizeLong());
    share.releases.push_back(std::move(release));
  }
  for (cache::v1::Fill& fill : *message.mutable_fills()) {
    const bool is_read = fill.request().has_get() || fill.request().has_query();
    if (!is_read || fill.request().table_case() != data::v1::Request::kTableId) {
      return false;
    }
    if (options_.on_fill != nullptr) options_.on_fill(fill.request().table_id());
    auto counts = ObserveFill(options_.activity, fill.request());
    Share& share = share_of(fill.request().route().partition(), fill.ByteSizeLong());
    share.fills.push_back({session, fill.number(), std::move(*fill.mutable_request()), now,
                           fill.no_grant(), std::move(counts)});
  }
  const bool is_crowded = bytes + *untaken_bytes_ > options_.all_bytes_max;
  const size_t bytes_max = is_crowded ? options_.bytes_max / 64 : options_.bytes_max;
  if (messages + untaken->messages > options_.messages_max || bytes + untaken->bytes > bytes_max) {
    return false;
  }
  for (auto& [group, share] : shares) share.place = Place(untaken, share.messages, share.bytes);
  Post(session, std::move(shares));
  return true;
}

// One task for each applier, however many of its partitions the frame is for, and one frame with
// their answers; in the order of groups, as the order of addresses would differ from run to run.
void CacheService::Post(CacheSessionId session, Shares shares) {
  struct Part {
    Executor* applier = nullptr;
    std::vector<std::pair<std::shared_ptr<replication::Replica>, Share>> shares;
  };
  std::vector<Part> parts;
  for (auto& [group, share] : shares) {
    auto replica = find_(group);
    if (replica == nullptr) {
      AnswerNotHere(session, share);
      continue;
    }
    Executor* const applier = &replica->applier();
    auto part = std::find_if(parts.begin(), parts.end(),
                             [applier](const Part& each) { return each.applier == applier; });
    if (part == parts.end()) part = parts.insert(parts.end(), Part{applier, {}});
    part->shares.emplace_back(std::move(replica), std::move(share));
  }
  for (Part& part : parts) {
    part.applier->Post([this, session, shares = std::move(part.shares)]() mutable {
      const CacheSessions::Gathering gathering(sessions_, session);
      for (auto& [replica, share] : shares) CarryOut(session, replica, share);
    });
  }
}

// What is left without an answer would end the session, and with it what others have granted.
void CacheService::AnswerNotHere(CacheSessionId session, const Share& share) {
  for (const CacheFill& fill : share.fills) sessions_.Send(session, 0, NotHere(fill));
  for (const cache::v1::Renew& renewal : share.renewals) {
    cache::v1::Event event;
    event.mutable_renewed()->set_number(renewal.number());  // for no time
    event.mutable_renewed()->set_partition(renewal.partition());
    event.mutable_renewed()->set_term(renewal.term());
    sessions_.Send(session, 0, std::move(event));
  }
}

void CacheService::CarryOut(CacheSessionId session,
                            const std::shared_ptr<replication::Replica>& replica, Share& share) {
  Partition* const partition = registry_.Open(replica->group());
  if (partition == nullptr) return AnswerNotHere(session, share);
  for (const auto& [term, numbers] : share.acknowledgements) {
    partition->Acknowledged(replica, session, term, numbers);
  }
  if (!share.releases.empty()) partition->Released(replica, session, share.releases);
  for (const cache::v1::Renew& renewal : share.renewals) {
    partition->Renew(replica, session, renewal);
  }
  if (!share.fills.empty()) partition->Fill(replica, std::move(share.fills));
}

void CacheService::Maintain() {
  for (const CacheSessionId session : sessions_.Overdue()) {
    End(session, absl::CancelledError("the cache session is over"));
  }
  std::map<CacheSessionId, std::shared_ptr<SessionGuard>> guards;
  {
    MutexLock lock(mutex_);
    guards = guards_;
  }
  for (const auto& [session, guard] : guards) {
    if (const absl::Status status = guard->CheckUnchanged(); !status.ok()) End(session, status);
  }
}

void CacheService::End(CacheSessionId session, const absl::Status& why) {
  if (session == 0) return;
  for (const replication::GroupId group : sessions_.End(session, why)) {
    const auto replica = find_(group);
    if (replica == nullptr) continue;
    replica->applier().Post([this, session, replica] {
      if (Partition* partition = registry_.Open(replica->group())) {
        partition->CacheSessionEnded(replica, session);
      }
    });
  }
}

// One task for each partition that granted any session of the page something: it looks up each of
// them.
void CacheService::AnswerStatus(const cache::v1::StatusRequest& request,
                                std::shared_ptr<Call> call) {
  const size_t asked = request.sessions_max() == 0 ? kStatusSessionsMax : request.sessions_max();
  const size_t sessions_max = std::min(asked, kStatusSessionsMax);
  std::vector<CacheSessionView> page = sessions_.Sessions(request.after(), sessions_max + 1);
  cache::v1::StatusResponse response;
  if (page.size() > sessions_max) {
    page.pop_back();
    response.set_next_after(page.back().session);
  }
  std::set<replication::GroupId> groups;
  for (const CacheSessionView& view : page) {
    cache::v1::SessionStatus& session = *response.add_sessions();
    session.set_session(view.session);
    session.set_client(view.client);
    session.set_incarnation(view.incarnation);
    session.set_peer(view.peer);
    session.set_age_ms(Millis(view.age));
    session.set_silent_ms(Millis(view.silent));
    groups.insert(view.partitions.begin(), view.partitions.end());
  }
  const LeaseGate::Counts held = sessions_.held();
  cache::v1::HoldingStatus& total = *response.mutable_total();
  total.set_sessions(held.sessions);
  total.set_items(held.keys);
  total.set_grants(held.holders);
  total.set_waits(held.waits);
  total.set_blocked_items(held.blocked);
  const auto answer = std::make_shared<StatusAnswer>(std::move(call), std::move(response));
  const auto item = std::make_shared<const data::v1::Request>(request.item());
  VisitLeaders(groups, [answer, item](const Partition& partition) {
    answer->Add(*partition.gate(), partition.HoldersOf(*item));
  });
}

void CacheService::AnswerHolders(const cache::v1::HoldersRequest& request,
                                 const std::shared_ptr<Call>& call) {
  const cache::v1::Block& block = request.block();
  const auto list = [this, call, only = block.client()](const absl::Status& saved) {
    if (!saved.ok()) {
      return call->Finish(absl::InternalError(
          absl::StrCat("the change applies, but a restart would undo it: ", saved.message())));
    }
    std::set<replication::GroupId> groups;
    for (CacheSessionView& view : sessions_.Sessions(0, SIZE_MAX)) groups.merge(view.partitions);
    const auto answer = std::make_shared<HoldersAnswer>(call, sessions_.clients(), only);
    VisitLeaders(groups, [answer](const Partition& partition) { answer->Add(*partition.gate()); });
  };
  if (block.client().empty()) return list(absl::OkStatus());
  const absl::Status blocked =
      sessions_.clients().Block(block.client(), std::chrono::seconds(block.seconds()));
  if (!blocked.ok()) return call->Finish(blocked);
  options_.save_blocks == nullptr ? list(absl::OkStatus()) : options_.save_blocks(list);
}

void CacheService::VisitLeaders(const std::set<replication::GroupId>& groups,
                                const std::function<void(const Partition&)>& visit) {
  for (const replication::GroupId group : groups) {
    const auto replica = find_(group);
    if (replica == nullptr) continue;
    replica->applier().Post([this, replica, visit] {
      const Partition* const partition = registry_.Open(replica->group());
      if (partition != nullptr && partition->gate() != nullptr) visit(*partition);
    });
  }
}

}  // namespace ringleader
