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
  std::string region = policy::kDefaultRegion;  // the value of aws:RequestedRegion
};
using SnapshotPtr = std::shared_ptr<const Snapshot>;

class Caller;
using CallerPtr = std::shared_ptr<const Caller>;

class Caller {
 public:
  // `identity` must come from a verified signature, secret or ticket. Returns UNAUTHENTICATED if
  // its key is inactive or deleted, or its role or its provider is deleted.
  static absl::StatusOr<CallerPtr> Resolve(v1::Identity identity, v1::Origin origin,
                                           SnapshotPtr snapshot);

  // Returns the role of `identity` for work that outlives the session. The session's policy and
  // tags still apply. Returns UNAUTHENTICATED if the role is deleted.
  static absl::StatusOr<CallerPtr> OfRole(v1::Identity identity, v1::Origin origin,
                                          SnapshotPtr snapshot);
  // Returns a caller without a principal and without rights: one that presents only a web identity
  // token. `identity` is empty until that token is verified.
  static CallerPtr Anonymous(v1::Identity identity, v1::Origin origin, SnapshotPtr snapshot);
  // Returns a user with a permanent key, or a session of a role, for a simulation.
  static CallerPtr Simulated(const v1::Record& principal, SnapshotPtr snapshot);

  // Returns the combined effect of the caller's policies and the resource's. Root is always
  // allowed.
  policy::Effect Evaluate(absl::string_view action, const policy::Resource& resource,
                          policy::Context context, int64_t now_s) const;
  // Evaluates as if the resource had these rules, which may be null.
  policy::Effect EvaluateUnder(const ResourceRules* rules, absl::string_view action,
                               const policy::Resource& resource, policy::Context context,
                               int64_t now_s) const;
  // Returns the statements of a resource's policy that apply to the caller's request.
  std::vector<const policy::Statement*> ApplyingStatements(const ResourceRules& rules,
                                                           policy::Request request) const;
  // Returns the condition keys that Evaluate reads for a resource with these rules, or with none.
  policy::KeySet KeysFor(const ResourceRules* rules) const;
  // Adds the keys that describe the caller, the time and the resource, as far as they are read.
  void AddKeysFor(const ResourceRules* rules, int64_t now_s, policy::Context& context) const;
  // Adds those of the keys that describe the caller and the time which are in `wanted` and which
  // `context` lacks.
  void AddKeys(const policy::KeySet& wanted, int64_t now_s, policy::Context& context) const;

  bool is_root() const { return identity_.root(); }
  bool is_anonymous() const { return !is_root() && principal_ == nullptr; }
  bool is_temporary() const { return !identity_.temporary_key_id().empty(); }
  bool is_role() const { return !identity_.role_id().empty(); }
  bool has_session_policy() const { return session_policy_ != nullptr; }
  const v1::Identity& identity() const { return identity_; }
  const v1::Origin& origin() const { return origin_; }
  const SnapshotPtr& snapshot() const { return snapshot_; }
  // Returns the user or the role, or null for root and anonymous callers.
  const v1::Record* principal() const { return principal_; }
  // These return the origin of the credentials, also through assumed roles. At most one is not
  // null.
  const v1::Record* source_user() const { return source_user_; }
  const v1::Record* provider() const { return provider_; }
  absl::string_view principal_id() const;
  // These two include the session's name if the caller is a role.
  std::string Arn() const;
  std::string UserId() const;

  // The caller's own policies read no other condition keys.
  const policy::KeySet& used_keys() const { return used_keys_; }
  // Returns whether both get the same verdicts on the items of every table that both know.
  bool HasSamePolicies(const Caller& other) const;

 private:
  Caller(v1::Identity identity, v1::Origin origin, SnapshotPtr snapshot);

  void TakePolicies();
  absl::Status TakeSessionPolicy();

  v1::Identity identity_;
  v1::Origin origin_;
  SnapshotPtr snapshot_;
  const v1::Record* principal_ = nullptr;
  const v1::Record* source_user_ = nullptr;
  const v1::Record* provider_ = nullptr;
  std::vector<PolicyPtr> policies_;
  PolicyPtr session_policy_;
  policy::KeySet used_keys_;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_IDENTITY_CALLER_H_
