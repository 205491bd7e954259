#include "jobs/regions/region_calls.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/net/address.h"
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
  return peer.identity_pem().empty() ? absl::OkStatus() : term.parts().dial(peer).status();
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
v1::Replication FoundedReplication(const v1::Table& table, const CallScope& scope) {
  if (IsGlobal(table)) return ReplicationOf(table);
  v1::Replication replication;
  replication.set_group(scope.random.Next() | 1);
  replication.set_self(scope.random.Next() | 1);
  Member& self = *replication.add_members();
  self.set_id(replication.self());
  self.set_region(scope.term.name());
  self.set_state(Member::STATE_ACTIVE);
  return replication;
}

// The other region is asked first, so that the user hears of a wrong address, key or name.
absl::Status ProbeAndAdd(const CallScope& scope, const v1::Table* table) {
  const v1::RegionRequest& request = scope.request();
  RETURN_IF_ERROR(CheckChangeable(table, request.table()));
  const uint64_t id = request.request_id() != 0 ? request.request_id() : scope.random.Next() | 1;
  if (FindMember(ReplicationOf(*table), id).id() != 0) {
    v1::RegionResponse response;
    *response.mutable_table() = *table;
    scope.call->Answer(response);
    return absl::OkStatus();
  }
  v1::Replication replication = FoundedReplication(*table, scope);
  RETURN_IF_ERROR(AddMember(id, request.region(), replication));
  v1::RegionRequest probe;
  probe.set_region(request.region());
  probe.set_table(request.table());
  *probe.mutable_report()->mutable_table()->mutable_schema()->mutable_replication() = replication;
  scope.term.CallPeer(
      "InviteReplica", std::move(probe), kProbeTimeout,
      [scope, change = ReplicationChange(*table, std::move(replication))](
          const absl::StatusOr<v1::RegionResponse>& answer) {
        if (answer.ok()) return scope.Commit(change);
        scope.call->Refuse({absl::IsUnavailable(answer.status())
                                ? absl::StatusCode::kUnavailable
                                : absl::StatusCode::kInvalidArgument,
                            absl::StrCat("Cannot add a replica in ", scope.request().region(), ": ",
                                         answer.status().message())});
      });
  return absl::OkStatus();
}

// A replica that leaves takes no writes until every region has answered.
absl::Status CheckAllAnswer(const CallScope& scope, const v1::Replication& replication) {
  const auto replica = scope.replicas.find(replication.id());
  if (replica == scope.replicas.end()) return absl::OkStatus();
  for (const v1::ReplicaInfo& peer : replica->second->Describe()) {
    if (peer.error().empty()) continue;
    return absl::UnavailableError(
        absl::StrCat("Only a forced removal is possible while replication to ", peer.region(),
                     " fails: ", peer.error()));
  }
  return absl::OkStatus();
}

}  // namespace

void CallScope::WithTable(std::function<absl::Status(const v1::Table*)> step) const {
  term.Read({.table = request().table()},
            [open = call, run = std::move(step)](const absl::StatusOr<backup::ClusterView>& view) {
              const absl::Status status =
                  view.ok() ? run(view->tables.empty() ? nullptr : view->tables.data())
                            : view.status();
              if (!status.ok()) open->Refuse(status);
            });
}

void CallScope::Commit(v1::ChangeJobs change) const {
  term.Commit(std::move(change), [scope = *this](const absl::StatusOr<v1::Table>& table) {
    if (!table.ok()) return scope.call->Refuse(table.status());
    v1::RegionResponse response;
    *response.mutable_table() = *table;
    scope.call->Answer(response);
    scope.wake();
  });
}

absl::Status AddRegion(const CallScope& scope) {
  v1::RegionPeer peer = scope.request().peer();
  peer.set_name(scope.request().region());
  RETURN_IF_ERROR(ValidatePeer(peer, scope.term));
  v1::ChangeJobs change;
  scope.term.SetPeer(peer.name(), &peer, change);
  scope.Commit(std::move(change));
  return absl::OkStatus();
}

absl::Status RemoveRegion(const CallScope& scope) {
  if (!scope.term.peers().contains(scope.request().region()))
    return absl::NotFoundError("There is no region " + scope.request().region());
  scope.term.Read({.replicated_tables = true}, [scope](const auto& view) {
    if (!view.ok()) return scope.call->Refuse(view.status());
    const std::string& region = scope.request().region();
    for (const v1::Table& table : view->tables) {
      if (FindLive(ReplicationOf(table), region).id() == 0) continue;
      return scope.call->Refuse(absl::InvalidArgumentError(absl::StrCat(
          "Table ", table.name(), " has a replica in ", region, ". Remove that first")));
    }
    v1::ChangeJobs change;
    scope.term.SetPeer(region, nullptr, change);
    scope.Commit(std::move(change));
  });
  return absl::OkStatus();
}

// The read keeps a deposed leader from answering.
absl::Status ListRegions(const CallScope& scope) {
  scope.WithTable([scope](const v1::Table*) {
    v1::RegionResponse response;
    response.set_region(scope.term.name());
    for (const auto& [name, stored] : scope.term.peers()) {
      v1::RegionPeer& peer = *response.add_peers();
      peer.set_name(name);
      *peer.mutable_addresses() = stored.addresses();
      peer.set_access_key_id(stored.access_key_id());
    }
    for (const auto& [id, replica] : scope.replicas) {
      for (v1::ReplicaInfo& row : replica->Describe()) *response.add_replicas() = std::move(row);
    }
    scope.call->Answer(response);
    return absl::OkStatus();
  });
  return absl::OkStatus();
}

absl::Status AddReplica(const CallScope& scope) {
  RETURN_IF_ERROR(ValidateRegionName(scope.request().region()));
  scope.WithTable([scope](const v1::Table* table) { return ProbeAndAdd(scope, table); });
  return absl::OkStatus();
}

// Naming this region for a detached table clears its alarm.
absl::Status RemoveReplica(const CallScope& scope) {
  scope.WithTable([scope](const v1::Table* table) -> absl::Status {
    const v1::RegionRequest& request = scope.request();
    RETURN_IF_ERROR(CheckChangeable(table, request.table()));
    v1::Replication replication = ReplicationOf(*table);
    const bool is_own = request.region() == scope.term.name();
    if (is_own && !replication.detached().empty()) {
      replication.Clear();
    } else if (is_own && table->deletion_protection() && !request.force()) {
      return absl::InvalidArgumentError("Table " + table->name() +
                                        " is protected against deletion");
    } else {
      const bool was_active =
          FindLive(replication, request.region()).state() == Member::STATE_ACTIVE;
      RETURN_IF_ERROR(RemoveMember(request.region(), request.force(), replication));
      if (was_active && !request.force()) RETURN_IF_ERROR(CheckAllAnswer(scope, replication));
    }
    scope.Commit(ReplicationChange(*table, std::move(replication)));
    return absl::OkStatus();
  });
  return absl::OkStatus();
}

}  // namespace ringleader::regions
