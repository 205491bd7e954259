// One row for each call of the coordinators' Cluster, Diagnosis, CacheClients, Triggers and Regions
// services. A client's retries, the check of a certificate's role and the authorization all read
// it. Thread-safe.
#ifndef RINGLEADER_COMMON_NET_COORDINATOR_CALLS_H_
#define RINGLEADER_COMMON_NET_COORDINATOR_CALLS_H_

#include <cstdint>

#include "absl/strings/string_view.h"

namespace ringleader {

inline constexpr const char* kDiagnosisPrefix = "/ringleader.coordinator.v1.Diagnosis/";
inline constexpr const char* kInspectMethod = "/ringleader.coordinator.v1.Diagnosis/Inspect";
inline constexpr const char* kCacheClientsPrefix = "/ringleader.coordinator.v1.CacheClients/";
inline constexpr const char* kListCacheClientsMethod =
    "/ringleader.coordinator.v1.CacheClients/ListCacheClients";
inline constexpr const char* kBlockCacheClientMethod =
    "/ringleader.coordinator.v1.CacheClients/BlockCacheClient";

struct CoordinatorCall {
  enum Effect : uint8_t {
    kReads,
    kReadsSlowly,  // it may wait for the backup location or for other servers
    kChanges,
    kMovesData,  // it copies or deletes items or backups, at once or later
  };
  enum Callers : uint8_t { kClients, kGatewaysToo };

  absl::string_view service;
  absl::string_view name;  // unique among the services
  Effect effect;
  Callers callers;
  // The permission that names the call. Its request may need more. Empty: the request decides.
  absl::string_view action;

  bool only_reads() const { return effect == kReads || effect == kReadsSlowly; }
};

// Takes a call's name or its whole path. Returns null if there is no such call.
const CoordinatorCall* FindCoordinatorCall(absl::string_view method);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_COORDINATOR_CALLS_H_
