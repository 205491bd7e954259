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
};
inline constexpr size_t kKeys = static_cast<size_t>(Key::kRoleSessionName) + 1;

// Returns the key with a name such as "aws:SourceIp", ignoring case.
std::optional<Key> KeyNamed(absl::string_view name);
// Returns the names of all keys, separated by commas.
std::string KeyNames();

class KeySet {
 public:
  void Add(Key key) { bits_.set(static_cast<size_t>(key)); }
  void Add(const KeySet& other) { bits_ |= other.bits_; }
  bool Has(Key key) const { return bits_.test(static_cast<size_t>(key)); }
  bool empty() const { return bits_.none(); }

 private:
  std::bitset<kKeys> bits_;
};

struct Values {
  std::vector<std::string> list;
  // The request reaches every value, as a scan reaches every partition key. A condition on such a
  // key fails in an Allow and holds in a Deny.
  bool is_all = false;
};

// Thread-compatible.
class Context {
 public:
  void Add(Key key, std::string value) { Of(key).list.push_back(std::move(value)); }
  void SetAll(Key key) { Of(key).is_all = true; }
  // Returns null if the request has no value for the key.
  const Values* Find(Key key) const;

 private:
  Values& Of(Key key);

  std::vector<std::pair<Key, Values>> values_;
};

}  // namespace ringleader::policy

#endif  // RINGLEADER_ACCESS_POLICY_CONTEXT_H_
