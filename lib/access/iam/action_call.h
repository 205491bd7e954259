// ActionCall is one IAM or STS action while it is planned: its checked parameters and the records
// go in, and a change and a result come out. Planning has no other effect.
#ifndef RINGLEADER_ACCESS_IAM_ACTION_CALL_H_
#define RINGLEADER_ACCESS_IAM_ACTION_CALL_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "access/authorizer.h"
#include "access/iam/secrets.h"
#include "access/identity/errors.h"

namespace ringleader::oidc {
struct WebToken;
}  // namespace ringleader::oidc

namespace ringleader::iam {

namespace v1 = access::v1;
using access::Code;
using access::Error;
using v1::Element;
using v1::Record;

struct ActionCall {
  access::Authorizer& authorizer;
  access::CallerPtr caller;
  const access::Records& records;
  const Secrets& secrets;
  int64_t now_s = 0;
  v1::Kind kind = v1::KIND_USER;  // of the action's target
  std::map<std::string, std::string> parameters = {};
  std::string target_name = {};               // as the request gives it
  const Record* target = nullptr;             // null if the action has none or creates it
  const oidc::WebToken* web_token = nullptr;  // its signature and times are verified

  // The change is committed even if the action fails, so that a wrong MFA code is counted.
  v1::Change change = {};
  Element result = {};
  access::AuditFields audited_result = {};
  bool locked_device = false;

  // Returns an empty string for a parameter that is absent.
  const std::string& operator[](const std::string& name) const;
  // Returns the members of a list, or one field of each member if `field` is a name such as ".Key".
  std::vector<std::string> List(absl::string_view name, absl::string_view field = "") const;
  // Returns a parameter within its bounds, or `absent`.
  absl::StatusOr<int64_t> Number(const std::string& name, int64_t low, int64_t high,
                                 int64_t absent) const;
  // Returns the record that a parameter names by its name or ARN, or NoSuchEntity.
  absl::StatusOr<const Record*> Named(v1::Kind named_kind, const std::string& parameter) const;
  // Returns the access keys or MFA devices of a user.
  std::vector<const Record*> OwnedBy(v1::Kind owned_kind, const Record& user) const;

  // Returns a record with a random id. The caller names it and adds it to the change.
  Record NewRecord(v1::Kind new_kind) const;
  // Returns the record that the action creates, with its name, path and description.
  Record NewTarget() const;
  // Adds a copy of `record` to the change, and returns the copy.
  Record& Put(const Record& record) { return *change.add_put() = record; }
};

// Returns "user", "MFA device" and so on.
absl::string_view KindName(v1::Kind kind);
absl::Status NoSuch(v1::Kind kind, absl::string_view name);
// Returns `prefix` and then random capitals and digits, 20 characters in all.
std::string RandomId(absl::string_view prefix);
std::string RandomSecretKey();

// These add a child to a structure. The children of a list have no names.
Element& AddStructure(Element& parent, absl::string_view name = {});
Element& AddList(Element& parent, absl::string_view name);
void AddText(Element& parent, absl::string_view name, absl::string_view text,
             Element::Type type = Element::TYPE_TEXT);
void AddTime(Element& parent, absl::string_view name, int64_t time_s);
void AddLiteral(Element& parent, absl::string_view name, const absl::AlphaNum& literal);

}  // namespace ringleader::iam

#endif  // RINGLEADER_ACCESS_IAM_ACTION_CALL_H_
