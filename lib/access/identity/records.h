// Records is one version of the access records, indexed and with its policies parsed. It includes
// the built-in managed policies. Immutable and thread-safe; its pointers live as long as it does.
#ifndef RINGLEADER_ACCESS_IDENTITY_RECORDS_H_
#define RINGLEADER_ACCESS_IDENTITY_RECORDS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/string_view.h"
#include "access/policy/policy.h"
#include "ringleader/access/v1/records.pb.h"

namespace ringleader::access {

using PolicyPtr = std::shared_ptr<const policy::Policy>;

// Returns the record as a resource of IAM, such as "user/team/ada".
policy::Resource ResourceOf(v1::Kind kind, absl::string_view path, absl::string_view name);
std::string ArnOf(const v1::Record& record);
bool IsBuiltIn(const v1::Record& record);
using Tags = google::protobuf::RepeatedPtrField<v1::Tag>;
bool SameTags(const Tags& a, const Tags& b);
// Returns null if no tag has the key, ignoring case.
const v1::Tag* FindTag(const Tags& tags, absl::string_view key);
// Returns null if the record has no document of that name.
const v1::Document* FindDocument(const v1::Record& record, absl::string_view name);

// Parses a policy that was checked when it was saved. Skipping one could drop a Deny, so a policy
// that this build cannot read denies everything. `name` is for the log.
PolicyPtr ParseStoredPolicy(absl::string_view text, policy::PolicyType type,
                            absl::string_view name);

// A policy that applies to a principal, and where it comes from.
struct PolicySource {
  PolicyPtr policy;
  const v1::Record* holder;   // the user, group or role
  const v1::Record* managed;  // null for an inline policy
  const v1::Document* document;
};

class Records {
 public:
  // Shares the policies that did not change with `previous`, which may be null.
  Records(v1::RecordSet set, const Records* previous);
  Records(const Records&) = delete;
  Records& operator=(const Records&) = delete;

  uint64_t version() const { return set_.version(); }

  // Returns all records but the built-in policies, by id.
  const auto& stored() const { return set_.records(); }

  // These return null if there is no such record. Names ignore case.
  const v1::Record* FindById(v1::Kind kind, absl::string_view id) const;
  const v1::Record* FindByName(v1::Kind kind, absl::string_view name) const;
  const v1::Record* FindByArn(v1::Kind kind, absl::string_view arn) const;
  // Returns the records of one kind, by name and id.
  std::vector<const v1::Record*> All(v1::Kind kind) const;

  // Returns the policies of a role, or of a user and the user's groups. A policy whose text did not
  // change keeps its address from one version to the next.
  std::vector<PolicyPtr> PoliciesOf(const v1::Record& principal) const;
  std::vector<PolicySource> SourcesOf(const v1::Record& principal) const;

  // Returns the ids of the users, roles and providers that a policy names as principals. A saved
  // policy keeps them, so that a later user of the same name gains nothing. Returns
  // MalformedPolicyDocument if one does not exist.
  absl::StatusOr<std::vector<std::string>> IdsOfPrincipals(const policy::Policy& policy) const;

  bool audits_tables() const { return !audited_tables_.empty(); }
  bool IsAudited(absl::string_view table) const { return audited_tables_.contains(table); }

 private:
  void Index(const v1::Record& record, const Records* previous);
  void AddSources(const v1::Record& holder, std::vector<PolicySource>& sources) const;

  const v1::RecordSet set_;
  absl::flat_hash_map<absl::string_view, const v1::Record*> by_id_;
  absl::flat_hash_map<std::pair<int, std::string>, const v1::Record*> by_name_;
  absl::flat_hash_map<absl::string_view, PolicyPtr> policies_;  // by text
  absl::flat_hash_set<absl::string_view> audited_tables_;
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_IDENTITY_RECORDS_H_
