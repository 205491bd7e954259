// Caller is a verified identity together with its policies under one version of the records.
// Immutable and thread-safe.
#ifndef RINGLEADER_ACCESS_IDENTITY_CALLER_H_
#define RINGLEADER_ACCESS_IDENTITY_CALLER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "access/identity/catalog.h"
#include "access/identity/records.h"
#include "access/policy/policy.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::access {

// Everything that a process decides by, at one moment. No member is null.
struct Snapshot {
  std::shared_ptr<const Records> records;
  std::shared_ptr<const Catalog> catalog;
  std::shared_ptr<const v1::VerificationKeys> keys;
};
using SnapshotPtr = std::shared_ptr<const Snapshot>;

class Caller;
using CallerPtr = std::shared_ptr<const Caller>;

class Caller {
 public:
  // `identity` must come from a verified signature, secret or ticket. Returns UNAUTHENTICATED if
  // its key is inactive or deleted, or its role is deleted.
  static absl::StatusOr<CallerPtr> Resolve(v1::Identity identity, v1::Origin origin,
                                           SnapshotPtr snapshot);

  // Returns the combined effect of the caller's policies. Root is always allowed.
  policy::Effect Evaluate(absl::string_view action, const policy::Resource& resource,
                          policy::Context context, int64_t now_s) const;
  // Adds those of the keys that describe the caller and the time which are in `wanted`.
  void AddKeys(const policy::KeySet& wanted, int64_t now_s, policy::Context& context) const;

  bool is_root() const { return identity_.root(); }
  bool is_temporary() const { return !identity_.temporary_key_id().empty(); }
  bool is_role() const { return !identity_.role_id().empty(); }
  bool has_session_policy() const { return session_policy_ != nullptr; }
  const v1::Identity& identity() const { return identity_; }
  const v1::Origin& origin() const { return origin_; }
  const SnapshotPtr& snapshot() const { return snapshot_; }
  // Returns the user or the role, or null for root.
  const v1::Record* principal() const { return principal_; }
  absl::string_view principal_id() const;
  // These two include the session's name if the caller is a role.
  std::string Arn() const;
  std::string UserId() const;

  // The caller's policies read no other condition keys.
  const policy::KeySet& used_keys() const { return used_keys_; }
  bool HasSamePolicies(const Caller& other) const { return policies_ == other.policies_; }

 private:
  Caller() = default;

  v1::Identity identity_;
  v1::Origin origin_;
  SnapshotPtr snapshot_;
  const v1::Record* principal_ = nullptr;
  std::vector<PolicyPtr> policies_;
  PolicyPtr session_policy_;
  policy::KeySet used_keys_;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_IDENTITY_CALLER_H_
