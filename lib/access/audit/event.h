// An audit event, and its form as one CloudTrail record (docs/operations/audit.md). Thread-safe.
#ifndef RINGLEADER_ACCESS_AUDIT_EVENT_H_
#define RINGLEADER_ACCESS_AUDIT_EVENT_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "access/identity/caller.h"

namespace ringleader::access {

// Pairs of a name and a value. They must never hold a secret, or any part of an item but its key.
using AuditFields = std::vector<std::pair<std::string, std::string>>;

struct AuditEvent {
  CallerPtr caller;                 // null: authentication failed
  v1::Origin origin = {};           // used only without a caller
  std::string claimed_key_id = {};  // likewise
  std::string action;               // such as "dynamodb:GetItem"
  policy::Resource resource = {};
  AuditFields parameters = {};
  AuditFields response = {};
  std::string key_json = {};  // the key of an item, in DynamoDB's JSON
  std::string error_code = {};
  std::string error_message = {};
  bool is_read_only = false;
  bool is_data = false;

  void SetError(const absl::Status& status);
};

// Returns whether an action only reads, judging by its name as CloudTrail does.
bool IsReadOnlyAction(absl::string_view action);

// Returns one line of JSON, with its line end. Text is escaped, and long text is cut.
std::string FormatEvent(const AuditEvent& event, int64_t time_us, absl::string_view process);

// Returns a time as "2024-05-01T12:00:00Z".
std::string IsoTime(int64_t time_s);
// Returns a random UUID.
std::string NewUuid();

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_AUDIT_EVENT_H_
