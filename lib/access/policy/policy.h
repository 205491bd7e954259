// Policy is a parsed IAM JSON policy (docs/access-control.md).
//
//   ASSIGN_OR_RETURN(Policy policy, Policy::Parse(json, PolicyType::kIdentity));
//   Effect effect = policy.Evaluate({"dynamodb:GetItem", {"dynamodb", "table/Books"}, context});
//
// A cluster has no regions and one account, and a caller chooses the region that it signs with.
// Resources therefore match by service and path alone. Immutable and thread-safe.
#ifndef RINGLEADER_ACCESS_POLICY_POLICY_H_
#define RINGLEADER_ACCESS_POLICY_POLICY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "access/policy/context.h"
#include "access/policy/key_check.h"
#include "access/policy/pattern.h"

namespace ringleader::policy {

inline constexpr size_t kPolicyBytesMax = 20 << 10;
// The region of a cluster that has no name.
inline constexpr const char* kDefaultRegion = "us-east-1";
inline constexpr absl::string_view kAccountId = "123456789012";
// The principal that stands for every identity whose own policies allow the action.
inline constexpr absl::string_view kAccountArn = "arn:aws:iam::123456789012:root";

// The default value is "*", the resource of actions that concern no particular one.
struct Resource {
  absl::string_view service = {};  // a constant
  std::string path = "*";          // such as "table/Books/index/ByAuthor"
  // The request reaches every path that begins with `path`. An Allow must cover all of them, and a
  // Deny of any one applies.
  bool is_prefix = false;

  std::string Arn() const;
};

struct Request {
  absl::string_view action;
  const Resource& resource;
  const Context& context;
  // The remaining fields are ARNs, for the element Principal.
  absl::string_view principal = {};
  absl::string_view session = {};                      // a second name of `principal`
  absl::Span<const absl::string_view> denied_as = {};  // further names, which count only in a Deny
  absl::string_view provider = {};  // of a web identity, which no Allow for "*" admits
  absl::string_view service = {};   // a name such as lambda.amazonaws.com; likewise
};

// The highest effect of several policies decides.
enum class Effect : uint8_t { kNone, kAllow, kDeny };

// A trust policy has the element Principal instead of Resource, and a resource policy has both.
enum class PolicyType : uint8_t { kIdentity, kTrust, kResource };

struct Statement {
  struct ResourcePattern {
    Pattern service;
    Pattern path;
  };

  // Returns whether the action and the resource match, whatever the principal and the conditions.
  bool Concerns(const Request& request) const;
  bool Applies(const Request& request) const;

  std::string sid;
  Effect effect = Effect::kNone;
  std::vector<Pattern> actions;
  bool negates_actions = false;
  std::vector<ResourcePattern> resources;
  bool negates_resources = false;
  bool has_principal = false;
  std::vector<std::string> principals;  // ARNs or "*"
  bool negates_principals = false;
  std::vector<std::string> providers;  // ARNs
  std::vector<std::string> services;
  std::vector<KeyCheck> conditions;
};

class Policy {
 public:
  // Returns INVALID_ARGUMENT, with the cause, for anything that evaluation would have to ignore:
  // unknown elements, operators, condition keys and variables, and duplicate JSON names.
  static absl::StatusOr<Policy> Parse(absl::string_view json, PolicyType type);

  Effect Evaluate(const Request& request) const;

  const std::vector<Statement>& statements() const { return statements_; }
  // Evaluate reads no other keys of a request's context.
  const KeySet& used_keys() const { return used_keys_; }

 private:
  std::vector<Statement> statements_;
  KeySet used_keys_;
};

}  // namespace ringleader::policy

#endif  // RINGLEADER_ACCESS_POLICY_POLICY_H_
