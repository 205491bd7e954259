#include "common/net/tls/peer_role.h"

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/net/coordinator_calls.h"

namespace ringleader {
namespace {

constexpr absl::string_view kAccessMethods = "/ringleader.access.";
constexpr absl::string_view kAuditMethods = "/ringleader.audit.";
constexpr absl::string_view kCoordinatorMethods = "/ringleader.coordinator.";
constexpr absl::string_view kReplicationMethods = "/ringleader.replication.";

struct RoleGrant {
  PeerRole caller;
  PeerRole server;           // kNone: every server
  absl::string_view method;  // a prefix if it ends with '/' or '.'
};

using enum PeerRole;
constexpr auto kRoleGrants = std::to_array<RoleGrant>({
    {kCoordinator, kCoordinator, "/ringleader."},
    {kCoordinator, kNode, "/ringleader.data.v1.Data/"},
    {kCoordinator, kNode, "/ringleader.cache.v1.Cache/"},
    {kCoordinator, kNode, "/ringleader.cache.v1.Holders/"},
    {kCoordinator, kNode, "/ringleader.audit.v1.Trail/"},
    {kCoordinator, kNode, "/ringleader.node.v1.StreamWatch/"},
    {kCoordinator, kNode, "/ringleader.node.v1.Inspector/"},
    {kCoordinator, kNode, "/ringleader.node.v1.Identity/"},

    {kNode, kNode, kReplicationMethods},
    {kNode, kNode, "/ringleader.node.v1.Merge/"},
    {kNode, kNode, "/ringleader.node.v1.Contact/"},
    {kNode, kNode, "/ringleader.data.v1.Data/"},
    {kNode, kCoordinator, "/ringleader.coordinator.v1.Membership/"},
    {kNode, kCoordinator, "/ringleader.coordinator.v1.Formation/Hello"},
    {kNode, kCoordinator, "/ringleader.coordinator.v1.Cluster/Watch"},
    {kNode, kCoordinator, "/ringleader.coordinator.v1.Gateways/ReportTraffic"},
    {kNode, kCoordinator, "/ringleader.access.v1.Access/Watch"},

    // A gateway makes the calls behind its protocols, and none that moves replicas or changes
    // nodes.
    {kGateway, kNode, "/ringleader.data.v1.Data/"},
    {kGateway, kNode, "/ringleader.cache.v1.Cache/"},
    {kGateway, kCoordinator, "/ringleader.coordinator.v1.Gateways/"},
    {kGateway, kCoordinator, "/ringleader.coordinator.v1.Detours/"},
    {kGateway, kCoordinator, "/ringleader.access.v1.Access/Watch"},
    {kGateway, kCoordinator, "/ringleader.access.v1.Access/Forward"},
    {kGateway, kCoordinator, "/ringleader.audit.v1.Relay/"},
    {kGateway, kNone, "/grpc.health.v1.Health/"},

    {kClient, kNone, "/ringleader.data.v1.Data/"},
    {kClient, kNone, "/ringleader.kv.v1.KeyValue/"},
    {kClient, kNone, "/ringleader.cache.v1.Cache/Session"},
    {kClient, kNone, "/ringleader.cache.v1.Cache/Relay"},
    {kClient, kNone, "/ringleader.cache.v1.Cache/Status"},
    {kClient, kCoordinator, "/ringleader.coordinator.v1.Cluster/"},
    {kClient, kCoordinator, "/ringleader.coordinator.v1.Triggers/"},
    {kClient, kCoordinator, "/ringleader.coordinator.v1.Regions/"},
    {kClient, kCoordinator, "/ringleader.coordinator.v1.Diagnosis/"},
    {kClient, kCoordinator, "/ringleader.coordinator.v1.NodeCaches/"},
    {kClient, kCoordinator, "/ringleader.coordinator.v1.CacheClients/"},
    {kClient, kCoordinator, "/ringleader.access.v1.Access/Ticket"},
    {kClient, kCoordinator, "/ringleader.access.v1.Access/Call"},
    {kClient, kCoordinator, "/ringleader.access.v1.Access/Audit"},
    {kClient, kNone, "/grpc.health.v1.Health/"},
    {kClient, kNone, "/grpc.reflection."},
    {kNode, kNone, "/grpc.health.v1.Health/"},
    {kCoordinator, kNone, "/grpc.health.v1.Health/"},
});

bool IsOpenToGateways(absl::string_view method) {
  const CoordinatorCall* const call = FindCoordinatorCall(method);
  return call != nullptr && call->callers == CoordinatorCall::kGatewaysToo;
}

}  // namespace

absl::string_view RoleName(PeerRole role) {
  switch (role) {
    case kClient:
      return "client";
    case kNode:
      return "node";
    case kCoordinator:
      return "coordinator";
    case kGateway:
      return "gateway";
    case kNone:
      break;
  }
  return "server";
}

std::string RoleHostName(PeerRole role) { return absl::StrCat(RoleName(role), kRoleDomain); }

PeerRole RoleOfCommonName(absl::string_view common_name) {
  for (const PeerRole role : {kClient, kNode, kCoordinator, kGateway}) {
    if (common_name == RoleHostName(role)) return role;
  }
  return kNone;
}

PeerRole RoleOfNames(absl::string_view common_name, const std::vector<std::string>& dns_names) {
  PeerRole found = RoleOfCommonName(common_name);
  if (found != kNone) return found;
  for (const std::string& name : dns_names) {
    const PeerRole role = RoleOfCommonName(name);
    if (role == kNone || role == found) continue;
    if (found != kNone) return kNone;
    found = role;
  }
  return found;
}

bool NeedsTls(absl::string_view method) {
  return absl::StartsWith(method, kAccessMethods) || absl::StartsWith(method, kAuditMethods);
}

PeerRole ServerRoleOf(absl::string_view method, PeerRole caller) {
  if (absl::StartsWith(method, kCoordinatorMethods) || absl::StartsWith(method, kAccessMethods))
    return kCoordinator;
  const bool replicates = caller != kClient && absl::StartsWith(method, kReplicationMethods);
  return replicates ? caller : kNone;
}

absl::Status CheckRoleMayCall(PeerRole caller, PeerRole server, absl::string_view method) {
  if (caller == kNone) return absl::PermissionDeniedError("the caller's certificate names no role");
  const bool is_granted = std::ranges::any_of(kRoleGrants, [&](const RoleGrant& grant) {
    const bool is_prefix = grant.method.back() == '/' || grant.method.back() == '.';
    return grant.caller == caller && (grant.server == kNone || grant.server == server) &&
           (is_prefix ? absl::StartsWith(method, grant.method) : method == grant.method);
  });
  if (is_granted || (caller == kGateway && server == kCoordinator && IsOpenToGateways(method))) {
    return absl::OkStatus();
  }
  return absl::PermissionDeniedError(absl::StrCat(
      "a ", RoleName(caller), " certificate may not call ", method, " at a ", RoleName(server)));
}

}  // namespace ringleader
