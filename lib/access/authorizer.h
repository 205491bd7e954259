// Authorizer makes every access decision of one process. It holds the newest records, counts its
// decisions and audits its refusals. A gateway uses it like this (access/design.md):
//
//   ASSIGN_OR_RETURN(CallerPtr caller, authenticator.BySecret(key_id, secret, token, origin));
//   RETURN_IF_ERROR(authorizer.Authorize(caller, "dynamodb:CreateBackup", TableResource(name)));
//   authorizer.trail().RecordChange({.caller = caller, .action = ...}, std::move(reply));
//
// A connection that keeps a caller passes it to Refresh before each request. Thread-safe.
#ifndef RINGLEADER_ACCESS_AUTHORIZER_H_
#define RINGLEADER_ACCESS_AUTHORIZER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "access/audit/trail.h"
#include "access/identity/caller.h"
#include "access/key_networks.h"
#include "common/base/mutex.h"
#include "common/env/clock.h"
#include "common/metrics/counters.h"
#include "common/metrics/metrics.h"

namespace ringleader::access {

// Covers the table features that only backups and the Redis gateway use.
inline constexpr absl::string_view kManageTableInternals = "ringleader:ManageTableInternals";
// Returns whether the action needs that one besides, because its resource is of a reserved table.
bool NeedsManageTableInternals(absl::string_view action, const policy::Resource& resource);

class Authorizer {
 public:
  // Verifies a key id, a secret and an optional session token.
  using SecretVerifier = std::function<absl::StatusOr<v1::Identity>(
      absl::string_view key_id, absl::string_view secret, absl::string_view session_token)>;

  // Records that were not confirmed for `stale_max` admit only root; 0 means no limit. The clock
  // and the trail outlive the authorizer. `region` is the value of aws:RequestedRegion; if it is
  // empty, the cluster's name is.
  Authorizer(Duration stale_max, Clock& clock, AuditTrail& trail, std::string region = "");

  // Takes newer state and ignores older state. Any thread may call it.
  void Apply(const v1::Update& update);
  SnapshotPtr snapshot() const;

  // Coordinators set it before they listen. Nodes have none.
  void set_secret_verifier(SecretVerifier verifier) { secret_verifier_ = std::move(verifier); }
  const SecretVerifier& secret_verifier() const { return secret_verifier_; }

  // Turns a verified identity into a caller. Returns UNAUTHENTICATED if the identity has expired or
  // was revoked, and UNAVAILABLE if the records are too old to tell.
  absl::StatusOr<CallerPtr> Admit(const v1::Identity& identity, const v1::Origin& origin);
  // Repeats these checks. Returns `caller` itself if the state has not changed.
  absl::StatusOr<CallerPtr> Refresh(const CallerPtr& caller);
  // Returns UNAVAILABLE if the records are too old to judge anyone but root.
  absl::Status CheckFresh() const;

  // Returns PERMISSION_DENIED unless the caller's policies or the resource's allow the action. An
  // action on a reserved table also needs kManageTableInternals.
  absl::Status Authorize(const CallerPtr& caller, absl::string_view action,
                         const policy::Resource& resource, policy::Context context = {},
                         bool is_data = false);
  // Returns PERMISSION_DENIED only if a statement denies the action explicitly.
  absl::Status CheckNotDenied(const CallerPtr& caller, absl::string_view action,
                              const policy::Resource& resource, policy::Context context);
  // Counts and audits a denial, and returns it. `reason` completes "... is not authorized ...".
  absl::Status Deny(const CallerPtr& caller, absl::string_view action,
                    const policy::Resource& resource, absl::string_view reason,
                    bool is_data = false);
  // Counts and audits a request that failed with `status` before it had a caller.
  void RecordFailure(const absl::Status& status, absl::string_view action, const v1::Origin& origin,
                     absl::string_view claimed_key_id);

  int64_t NowSeconds() const { return clock_.WallMicros() / 1000000; }
  AuditTrail& trail() { return trail_; }
  void Collect(MetricSink& sink) const;

 private:
  absl::Status CheckCurrent(const v1::Identity& identity) const;

  const Duration stale_max_;
  const bool follows_cluster_name_;
  Clock& clock_;
  AuditTrail& trail_;
  SecretVerifier secret_verifier_;
  KeyNetworks key_networks_;
  // By the boot-time clock: when the records were last known to be the newest, or else the start.
  std::atomic<Duration> confirmed_;
  std::atomic<bool> was_confirmed_ = false;

  Mutex apply_mutex_ ABSL_ACQUIRED_BEFORE(mutex_);  // readers do not wait for it
  mutable Mutex mutex_;
  SnapshotPtr snapshot_ ABSL_GUARDED_BY(mutex_);

  StripedCounter allowed_;
  StripedCounter denied_;
  StripedCounter unauthenticated_;
  StripedCounter unavailable_;
  StripedCounter root_requests_;
  StripedCounter new_networks_;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_AUTHORIZER_H_
