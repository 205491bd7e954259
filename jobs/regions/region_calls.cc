#include "jobs/regions/region_calls.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/net/address.h"
#include "jobs/regions/replica.h"
#include "model/large_items.h"

namespace ringleader::regions {
namespace {

constexpr size_t kPeersMax = 32;
constexpr int kPeerAddressesMax = 16;
constexpr size_t kPeerBytesMax = 64 << 10;
// Shorter than the time for which a caller waits for one attempt.
constexpr Duration kProbeTimeout = std::chrono::seconds(4);

absl::Status ValidatePeer(const v1::RegionPeer& peer, const RegionTerm& term) {
  RETURN_IF_ERROR(ValidateRegionName(peer.name()));
  if (peer.name() == term.name())
    return absl::InvalidArgumentError(peer.name() + " is this region");
  if (peer.addresses().empty() || peer.addresses_size() > kPeerAddressesMax ||
      peer.ByteSizeLong() > kPeerBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat("A region has 1 to ", kPeerAddressesMax,
                                                   " addresses, and at most ", kPeerBytesMax,
                                                   " bytes with its certificates"));
  }
  for (const std::string& address : peer.addresses()) {
    if (const absl::Status valid = ParseAddress(address).status(); !valid.ok())
      return absl::InvalidArgumentError(valid.message());
  }
  const std::string key = peer.access_key_id() + peer.secret_access_key();
  if (peer.identity_pem().empty() != key.empty() ||
      !std::ranges::all_of(key, absl::ascii_isgraph)) {
    return absl::InvalidArgumentError(
        "A secured region needs both certificates and an access key, and an open one neither");
  }
  if (term.peers().size() >= kPeersMax && !term.peers().contains(peer.name()))
    return absl::InvalidArgumentError(absl::StrCat("The limit is ", kPeersMax, " regions"));
  return peer.identity_pem().empty() ? absl::OkStatus() : term.options().dial(peer).status();
}

absl::Status CheckChangeable(const v1::Table* table, const std::string& name) {
  if (table == nullptr) return absl::NotFoundError("There is no table " + name);
  if (model::IsReservedTable(name) || table->schema().large_items() ||
      table->schema().bytes_max() != 0) {
    return absl::InvalidArgumentError("The tables of the Redis port cannot be replicated");
  }
  if (table->state() == v1::TABLE_STATE_ACTIVE) return absl::OkStatus();
  return absl::InvalidArgumentError("Table " + name + " is being created or deleted");
}

// Returns the table's replication, or a new one whose only member is this region.
v1::Replication FoundedReplication(const v1::Table& table, const RegionTerm& term) {
  if (IsGlobal(table)) return ReplicationOf(table);
  v1::Replication replication;
  replication.set_group(term.runtime().random().Next() | 1);
  replication.set_self(term.runtime().random().Next() | 1);
  Member& self = *replication.add_members();
  self.set_id(replication.self());
  self.set_region(term.name());
  self.set_state(Member::STATE_ACTIVE);
  return replication;
}

// A replica that leaves takes no writes until every region has answered, and is then deleted. It
// may be the only complete one while another lacks writes.
absl::Status CheckAllHealthy(const Replica* replica) {
  if (replica == nullptr) return absl::UnavailableError("the table's replication is starting");
  for (const v1::ReplicaInfo& peer : replica->Describe()) {
    if (peer.error().empty() && peer.condition().empty()) continue;
    return absl::UnavailableError(
        absl::StrCat("Only a forced removal is possible while replication to ", peer.region(),
                     " fails: ", peer.error().empty() ? peer.alarm() : peer.error()));
  }
  return absl::OkStatus();
}

}  // namespace

Replica* RegionCall::FindReplica() const {
  const auto found = replicas.find(ReplicationOf(*table).id());
  return found == replicas.end() ? nullptr : &found->second;
}

RegionResult RegionCall::Commit(v1::ChangeJobs change) const {
  v1::RegionResponse response;
  CO_ASSIGN_OR_RETURN(*response.mutable_table(), co_await term.Commit(std::move(change)));
  wake();
  co_return response;
}

RegionResult AddRegion(const RegionCall& call) {
  const std::string& region = call.request.region();
  if (call.request.resumes() && !call.term.peers().contains(region))
    co_return absl::NotFoundError("There is no region " + region);
  v1::RegionPeer peer = call.request.resumes() ? call.term.peers().at(region) : call.request.peer();
  peer.set_name(region);
  peer.clear_paused();
  CO_RETURN_IF_ERROR(ValidatePeer(peer, call.term));
  v1::ChangeJobs change;
  call.term.SetPeer(region, &peer, change);
  co_return co_await call.Commit(std::move(change));
}

RegionResult RemoveRegion(const RegionCall& call) {
  const std::string& region = call.request.region();
  if (!call.term.peers().contains(region))
    co_return absl::NotFoundError("There is no region " + region);
  const jobs::ViewQuery query{.replicated_tables = true};
  CO_ASSIGN_OR_RETURN(const jobs::ClusterView view, co_await call.term.Read(query));
  for (const v1::Table& table : view.tables) {
    if (FindLive(ReplicationOf(table), region).id() == 0) continue;
    co_return absl::InvalidArgumentError(
        absl::StrCat("Table ", table.name(), " has a replica in ", region, ". Remove that first"));
  }
  v1::ChangeJobs change;
  call.term.SetPeer(region, nullptr, change);
  co_return co_await call.Commit(std::move(change));
}

RegionResult ListRegions(const RegionCall& call) {
  co_await call.term.term().dispatcher.Refresh();
  v1::RegionResponse response;
  response.set_region(call.term.name());
  for (const auto& stored : call.term.peers()) {
    v1::RegionPeer& peer = *response.add_peers();
    peer.set_name(stored.first);
    *peer.mutable_addresses() = stored.second.addresses();
    peer.set_access_key_id(stored.second.access_key_id());
    peer.set_paused(stored.second.paused());
  }
  for (const auto& replica : call.replicas) {
    for (v1::ReplicaInfo& row : replica.second.Describe())
      *response.add_replicas() = std::move(row);
  }
  co_return response;
}

// The other region is asked first, so that the user hears of a wrong address, key or name.
RegionResult AddReplica(const RegionCall& call) {
  const v1::RegionRequest& request = call.request;
  CO_RETURN_IF_ERROR(ValidateRegionName(request.region()));
  CO_RETURN_IF_ERROR(CheckChangeable(call.table, request.table()));
  const uint64_t id =
      request.request_id() != 0 ? request.request_id() : call.term.runtime().random().Next() | 1;
  if (FindMember(ReplicationOf(*call.table), id).id() != 0) {
    v1::RegionResponse response;
    *response.mutable_table() = *call.table;
    co_return response;
  }
  v1::Replication replication = FoundedReplication(*call.table, call.term);
  CO_RETURN_IF_ERROR(AddMember(id, request.region(), replication));
  v1::RegionRequest probe;
  probe.set_region(request.region());
  probe.set_table(request.table());
  *probe.mutable_report()->mutable_table()->mutable_schema()->mutable_replication() = replication;
  const absl::StatusOr<v1::RegionResponse> answer =
      co_await call.term.CallPeer("InviteReplica", std::move(probe), kProbeTimeout);
  if (answer.ok()) CO_RETURN_IF_ERROR(CheckHasClock(answer->report()));
  if (answer.ok()) co_return co_await call.Commit(ReplicationChange(*call.table, replication));
  co_return absl::Status(
      absl::IsUnavailable(answer.status()) ? absl::StatusCode::kUnavailable
                                           : absl::StatusCode::kInvalidArgument,
      absl::StrCat("Cannot add a replica in ", request.region(), ": ", answer.status().message()));
}

// Naming this region for a detached table clears its alarm.
RegionResult RemoveReplica(const RegionCall& call) {
  const v1::RegionRequest& request = call.request;
  CO_RETURN_IF_ERROR(CheckChangeable(call.table, request.table()));
  v1::Replication replication = ReplicationOf(*call.table);
  const bool is_own = request.region() == call.term.name();
  if (is_own && !replication.detached().empty()) {
    replication.Clear();
  } else if (is_own && call.table->deletion_protection() && !request.force()) {
    co_return absl::InvalidArgumentError("Table " + request.table() +
                                         " is protected against deletion");
  } else {
    const bool was_active = FindLive(replication, request.region()).state() == Member::STATE_ACTIVE;
    CO_RETURN_IF_ERROR(RemoveMember(request.region(), request.force(), replication));
    if (was_active && !request.force()) CO_RETURN_IF_ERROR(CheckAllHealthy(call.FindReplica()));
  }
  co_return co_await call.Commit(ReplicationChange(*call.table, replication));
}

}  // namespace ringleader::regions
