// The condition keys that policies may test, and their values for one request.
#ifndef RINGLEADER_ACCESS_POLICY_CONTEXT_H_
#define RINGLEADER_ACCESS_POLICY_CONTEXT_H_

#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"

namespace ringleader::policy {

// Dates have their value in seconds since 1970, and booleans as "true" or "false".
enum class Key : uint8_t {
  kCurrentTime,
  kEpochTime,
  kMfaAge,
  kMfaPresent,
  kPrincipalAccount,
  kPrincipalArn,
  kPrincipalType,
  kSecureTransport,
  kSourceIp,
  kTokenIssueTime,
  kUserId,
  kUserName,
  kAttributes,
  kEnclosingOperation,
  kFullTableScan,
  kLeadingKeys,
  kReturnConsumedCapacity,
  kReturnValues,
  kSelect,
  kRedisKey,
  kPolicyArn,
  kExternalId,
  kRoleSessionName,
  kFederatedProvider,
  kPrincipalIsService,
  kRequestedRegion,
  kResourceAccount,
  kTagKeys,
  kViaService,
  kRedisChannel,
  kNeverSet,  // the keys of AWS features that no request here uses, such as aws:SourceVpc
  // These are families. KeyName::member selects one key of them.
  kPrincipalTag,
  kRequestTag,
  kResourceTag,
  kSessionClaim,  // ISSUER:sub and ISSUER:aud, which a session keeps
  kTokenClaim,    // any other claim of a web identity token
};
inline constexpr size_t kKeys = static_cast<size_t>(Key::kTokenClaim) + 1;

// One condition key.
struct KeyName {
  KeyName(Key plain) : key(plain) {}  // NOLINT(google-explicit-constructor)
  // `name` is the key of a tag, or ISSUER:CLAIM. Its case is ignored.
  KeyName(Key family, absl::string_view name);

  // Parses a name such as "aws:SourceIp" or "aws:ResourceTag/team", ignoring case.
  static std::optional<KeyName> Parse(absl::string_view name);
  // Returns the key of a token's claim. `issuer` is a URL without its scheme.
  static KeyName OfClaim(absl::string_view issuer, absl::string_view claim);
  // Returns true for a claim of an issuer whose host has no dot.
  bool HasShortHost() const;
  bool operator==(const KeyName&) const = default;

  Key key;
  std::string member;  // in lower case
};

// Returns the names of all keys, separated by commas.
std::string KeyNames();

class KeySet {
 public:
  void Add(Key key) { bits_.set(static_cast<size_t>(key)); }
  void Add(const KeyName& name) { Add(name.key); }
  void Add(const KeySet& other) { bits_ |= other.bits_; }
  bool Has(Key key) const { return bits_.test(static_cast<size_t>(key)); }
  bool empty() const { return bits_.none(); }

 private:
  std::bitset<kKeys> bits_;
};

struct Values {
  std::vector<std::string> list;
  // It also reaches every value that begins with one of these. A condition must then hold for all
  // that it reaches in an Allow, and for any of them in a Deny.
  std::vector<std::string> prefixes;
  // The request reaches every value, as a scan reaches every partition key. A condition on such a
  // key fails in an Allow and holds in a Deny.
  bool is_all = false;
};

// Thread-compatible.
class Context {
 public:
  void Add(const KeyName& key, std::string value) { Of(key).list.push_back(std::move(value)); }
  void AddPrefix(Key key, std::string prefix) { Of(key).prefixes.push_back(std::move(prefix)); }
  void SetAll(Key key) { Of(key).is_all = true; }
  // Adds aws:RequestTag and aws:TagKeys for a tag that the request sets.
  void AddRequestTag(const std::string& key, std::string value);
  // Returns null if the request has no value for the key.
  const Values* Find(const KeyName& key) const;

 private:
  Values& Of(const KeyName& key);

  std::vector<std::pair<KeyName, Values>> values_;
};

}  // namespace ringleader::policy

#endif  // RINGLEADER_ACCESS_POLICY_CONTEXT_H_
