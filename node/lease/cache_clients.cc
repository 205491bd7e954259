#include "node/lease/cache_clients.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "client/protocol/cache_frames.h"
#include "client/protocol/printable_name.h"
#include "common/base/logging.h"
#include "node/lease/delay_record.h"
#include "ringleader/cache/v1/cache.pb.h"
#include "ringleader/cache/v1/holders.pb.h"

namespace ringleader {
namespace {

constexpr Duration kEndedSessionLife = 2 * DelayRecord::kProbationMax;
constexpr size_t kEndedSessionsMax = 4096;
// A client that has lived this long is not in a crash loop that matters.
constexpr Duration kProvenAge = std::chrono::seconds(30);
// A client stands out if its mean wait is so many times the median of the others.
constexpr int kOutlierFactor = 8;
constexpr size_t kWitnessesEnough = 32;
// Without a recent wait for any other client, a slow node looks like a slow client.
constexpr double kUnwitnessedIncidents = 10;

Duration UpperMedian(std::vector<Duration> spans) {
  std::ranges::sort(spans);
  return spans.empty() ? Duration(0) : spans[spans.size() / 2];
}

uint32_t SecondsRoundedUp(Duration span) {
  return static_cast<uint32_t>(std::chrono::ceil<std::chrono::seconds>(span).count());
}

}  // namespace

struct CacheClients::Family {
  size_t members = 0;
  DelayRecord delays;
};

struct CacheClients::Client {
  Key KeyWith(const std::string& first) const { return {first, origin.principal, origin.source}; }
  std::string Label() const {
    return absl::StrCat(name.empty() ? "a client" : name, " (id ", id, ", ", origin.peer, ")");
  }
  Duration ProbationLeft(Duration now) const {
    const Duration own = delays.ProbationLeft(now);
    if (is_exempt || first_seen < family->delays.previous_incident()) return own;
    return std::max(own,
                    std::min(family->delays.ProbationLeft(now), first_seen + kProvenAge - now));
  }

  std::string id;
  std::string name;
  CacheCallerOrigin origin;
  std::shared_ptr<Family> family;
  Duration first_seen{0};
  bool is_exempt = false;
  uint32_t open_sessions = 0;
  uint32_t known_sessions = 0;  // including ended ones
  DelayRecord delays;
  uint64_t waits = 0;
  Duration waited{0};
};

void CacheClients::Opened(CacheSessionId session, const CacheCallerOrigin& origin,
                          const cache::v1::Open& open) {
  auto fresh = std::make_shared<Client>();
  fresh->id = absl::StrCat(absl::Hex(open.client(), absl::kZeroPad16));
  fresh->name = client::PrintableName(open.name(), client::kClientNameBytesMax);
  fresh->origin = origin;
  fresh->first_seen = clock_.Now().raw;
  // The watchers behind a gateway would poll without leases.
  fresh->is_exempt = open.is_gateway() && origin.principal.empty() && origin.relay.empty();
  MutexLock lock(mutex_);
  const auto& client = clients_.try_emplace(fresh->KeyWith(fresh->id), fresh).first->second;
  client->family = families_.try_emplace(client->KeyWith(client->name), std::make_shared<Family>())
                       .first->second;
  client->origin = origin;
  ++client->open_sessions;
  if (client->known_sessions++ == 0) ++client->family->members;
  sessions_.emplace(session, Session{client});
}

void CacheClients::Ended(CacheSessionId session) {
  const Duration now = clock_.Now().raw;
  MutexLock lock(mutex_);
  const auto found = sessions_.find(session);
  if (found == sessions_.end() || !std::exchange(found->second.is_open, false)) return;
  --found->second.client->open_sessions;
  ended_.emplace_back(now, session);
  ForgetEnded(now);
}

void CacheClients::ForgetEnded(Duration now) {
  while (ended_.size() > kEndedSessionsMax || now - ended_.front().first > kEndedSessionLife) {
    const std::shared_ptr<Client> client = sessions_.extract(ended_.front().second).mapped().client;
    ended_.pop_front();
    if (--client->known_sessions > 0) continue;
    clients_.erase(client->KeyWith(client->id));
    if (--client->family->members == 0) families_.erase(client->KeyWith(client->name));
  }
}

void CacheClients::Charge(const std::vector<HolderWait>& waits) {
  if (waits.empty()) return;
  const Duration now = clock_.Now().raw;
  MutexLock lock(mutex_);
  for (const HolderWait& wait : waits) {
    const auto session = sessions_.find(wait.session);
    if (session == sessions_.end()) continue;
    Client& client = *session->second.client;
    const Duration waited = std::min(now - wait.began.raw, wait.lease_left);
    ++client.waits;
    client.waited += waited;
    if (client.delays.Add(wait.began.raw, waited)) Judge(client, /*as_family=*/false, now);
    if (client.open_sessions == 0 && client.family->delays.Add(wait.began.raw, waited))
      Judge(client, /*as_family=*/true, now);
  }
}

// The witnesses are the other clients for which writers have waited in the same period. They are
// as slow as this one if the node, the whole fleet or their common relay is slow.
void CacheClients::Judge(Client& client, bool as_family, Duration now) {
  if (client.is_exempt) return;
  DelayRecord& record = as_family ? client.family->delays : client.delays;
  std::vector<Duration> all;
  std::vector<Duration> same_route;
  for (const auto& [key, other] : clients_) {
    if (same_route.size() >= kWitnessesEnough) break;
    if (other.get() == &client || other->open_sessions == 0) continue;
    if (other->delays.latest_end() < record.previous_incident()) continue;
    all.push_back(std::max(other->delays.Mean(), other->delays.latest()));
    if (other->origin.relay == client.origin.relay) same_route.push_back(all.back());
  }
  if (all.empty() && record.incidents() < kUnwitnessedIncidents) return;
  const Duration usual = std::max(UpperMedian(std::move(all)), UpperMedian(std::move(same_route)));
  if (record.Mean() < kOutlierFactor * usual) return;
  const Duration span = record.BeginProbation(now);
  LogWarning("cache: ", as_family ? "each new process like " : "", client.Label(),
             " gets no leases for ", SecondsRoundedUp(span), " s, because writes have waited ",
             record.Mean() / std::chrono::milliseconds(1), " ms for it on average");
}

absl::Status CacheClients::Block(const std::string& client, Duration span) {
  const Duration now = clock_.Now().raw;
  MutexLock lock(mutex_);
  std::erase_if(blocks_,
                [&](const auto& each) { return each.first == client || each.second <= now; });
  if (span == Duration(0)) return absl::OkStatus();
  if (blocks_.size() >= kBlocksMax)
    return absl::ResourceExhaustedError(
        absl::StrCat("it has ", kBlocksMax, " blocks; lift one first"));
  blocks_.emplace(client, now + span);
  return absl::OkStatus();
}

bool CacheClients::IsBlocked(const Client& client, Duration now) const {
  const auto by_id = blocks_.find(client.id);
  const auto by_name = blocks_.find(client.name);
  return (by_id != blocks_.end() && by_id->second > now) ||
         (by_name != blocks_.end() && by_name->second > now);
}

LeaseGate::Refusal CacheClients::RefusalOf(CacheSessionId session) const {
  using enum LeaseGate::Refusal;
  const Duration now = clock_.Now().raw;
  MutexLock lock(mutex_);
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return kNone;
  const Client& client = *found->second.client;
  if (IsBlocked(client, now)) return kBlocked;
  return client.ProbationLeft(now) > Duration(0) ? kProbation : kNone;
}

std::string CacheClients::Label(CacheSessionId session) const {
  MutexLock lock(mutex_);
  const auto found = sessions_.find(session);
  if (found == sessions_.end()) return "a disconnected client";
  return found->second.client->Label() + (found->second.is_open ? "" : ", disconnected");
}

void CacheClients::Describe(const std::string& only, const std::map<CacheSessionId, size_t>& leases,
                            cache::v1::HoldersResponse& response) const {
  ListBlocks(response);
  const Duration now = clock_.Now().raw;
  MutexLock lock(mutex_);
  std::map<const Client*, size_t> held;
  for (const auto& [session, count] : leases) {
    if (const auto found = sessions_.find(session); found != sessions_.end())
      held[found->second.client.get()] += count;
  }
  for (const auto& [key, client] : clients_) {
    const bool was_late =
        client->delays.incidents() > 0 && now - client->delays.latest_end() < kEndedSessionLife;
    if (client->open_sessions == 0 && !was_late) continue;
    if (!only.empty() && only != client->id && only != client->name) continue;
    cache::v1::Holder& row = *response.add_clients();
    row.set_id(client->id);
    row.set_name(client->name);
    row.set_principal(client->origin.principal);
    row.set_peer(client->origin.peer);
    row.set_sessions(client->open_sessions);
    row.set_leases(held[client.get()]);
    row.set_waits(client->waits);
    row.set_waited_us(client->waited / std::chrono::microseconds(1));
    row.set_probation_seconds(SecondsRoundedUp(client->ProbationLeft(now)));
    row.set_blocked_sessions(IsBlocked(*client, now) ? client->open_sessions : 0);
  }
}

void CacheClients::ListBlocks(cache::v1::HoldersResponse& response) const {
  const Duration now = clock_.Now().raw;
  MutexLock lock(mutex_);
  for (const auto& [client, end] : blocks_) {
    if (end <= now) continue;
    cache::v1::Block& block = *response.add_blocks();
    block.set_client(client);
    block.set_seconds(SecondsRoundedUp(end - now));
  }
}

}  // namespace ringleader
