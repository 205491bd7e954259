#include "access/audit/event.h"

#include <algorithm>
#include <array>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "access/identity/errors.h"
#include "common/crypto/secure_random.h"
#include "model/item_codec.h"
#include "model/json/writer.h"

namespace ringleader::access {
namespace {

constexpr size_t kAuditTextBytesMax = 1024;

// An object by CloudTrail's rules: texts are cut, and an empty object is null.
class EventObject {
 public:
  EventObject& Raw(absl::string_view name, absl::string_view json) {
    json_.Raw(name, json);
    return *this;
  }
  // Leaves out an empty text.
  EventObject& Text(absl::string_view name, absl::string_view text,
                    size_t bytes_max = kAuditTextBytesMax) {
    if (!text.empty()) json_.Text(name, model::Readable(text.substr(0, bytes_max)));
    return *this;
  }
  EventObject& Flag(absl::string_view name, bool flag) {
    return Raw(name, flag ? "true" : "false");
  }
  EventObject& Fields(const AuditFields& fields, size_t bytes_max) {
    for (const auto& [name, value] : fields) Text(name, value, bytes_max);
    return *this;
  }
  std::string Finish() { return json_.size() > 1 ? json_.Finish() : "null"; }

 private:
  model::JsonWriter json_;
};

std::string SessionJson(const Caller& caller) {
  EventObject session;
  if (caller.is_role()) {
    session.Raw("sessionIssuer", EventObject()
                                     .Text("type", "Role")
                                     .Text("principalId", caller.principal_id())
                                     .Text("arn", ArnOf(*caller.principal()))
                                     .Text("accountId", policy::kAccountId)
                                     .Text("userName", caller.principal()->name())
                                     .Finish());
  }
  const v1::Identity& identity = caller.identity();
  session.Raw("attributes", EventObject()
                                .Text("creationDate", IsoTime(identity.issued_s()))
                                .Text("mfaAuthenticated", identity.mfa_s() != 0 ? "true" : "false")
                                .Finish());
  if (caller.provider() != nullptr) {
    session.Raw("webIdFederationData", EventObject()
                                           .Text("federatedProvider", ArnOf(*caller.provider()))
                                           .Text("subject", identity.subject())
                                           .Finish());
  }
  if (caller.source_user() != nullptr) session.Text("sourceUserName", caller.source_user()->name());
  return session.Text("sourceAccessKeyId", identity.key_id()).Finish();
}

std::string IdentityJson(const AuditEvent& event) {
  EventObject json;
  if (event.caller == nullptr) {
    return json.Text("type", "Unknown").Text("accessKeyId", event.claimed_key_id).Finish();
  }
  const Caller& caller = *event.caller;
  const v1::Identity& identity = caller.identity();
  if (caller.is_anonymous()) {
    return json.Text("type", "WebIdentityUser")
        .Text("principalId", caller.Arn())
        .Text("userName", identity.subject())
        .Text("identityProvider", caller.provider() == nullptr ? "" : ArnOf(*caller.provider()))
        .Finish();
  }
  json.Text("type", caller.is_root()   ? "Root"
                    : caller.is_role() ? "AssumedRole"
                                       : "IAMUser")
      .Text("principalId", caller.UserId())
      .Text("arn", caller.Arn())
      .Text("accountId", policy::kAccountId)
      .Text("accessKeyId", caller.is_temporary() ? identity.temporary_key_id() : identity.key_id());
  if (!caller.is_root() && !caller.is_role()) json.Text("userName", caller.principal()->name());
  if (caller.is_temporary()) json.Raw("sessionContext", SessionJson(caller));
  return json.Finish();
}

std::string ParametersJson(const AuditEvent& event) {
  EventObject json;
  const std::vector<absl::string_view> path =
      absl::StrSplit(event.resource.path, absl::MaxSplits('/', 3));
  if (event.resource.service == "dynamodb" && path.size() >= 2) {
    json.Text("tableName", path[1]);
    if (path.size() == 4 && path[2] == "index") json.Text("indexName", path[3]);
  }
  if (event.resource.service == "ringleader") json.Text("tableName", event.resource.path);
  if (!event.key_json.empty()) json.Raw("key", event.key_json);
  // A policy is recorded whole only if it was saved.
  const size_t bytes_max = event.error_code.empty() ? policy::kPolicyBytesMax : kAuditTextBytesMax;
  return json.Fields(event.parameters, bytes_max).Finish();
}

}  // namespace

void AuditEvent::SetError(const absl::Status& status) {
  if (status.ok()) return;
  error_code = std::string(CodeName(CodeOf(status)));
  error_message = std::string(status.message());
}

bool IsReadOnlyAction(absl::string_view action) {
  constexpr auto kVerbs = std::to_array<absl::string_view>(
      {":Get", ":BatchGet", ":TransactGet", ":List", ":Describe", ":Lookup", ":Query", ":Scan",
       ":PartiQLSelect", ":ConditionCheck", ":Lease", ":Simulate", ":RedisRead", ":SearchVectors"});
  return std::ranges::any_of(
      kVerbs, [action](absl::string_view verb) { return absl::StrContains(action, verb); });
}

std::string FormatEvent(const AuditEvent& event, int64_t time_us, absl::string_view process) {
  const std::pair<absl::string_view, absl::string_view> action =
      absl::StrSplit(event.action, absl::MaxSplits(':', 1));
  const v1::Origin& origin = event.caller == nullptr ? event.origin : event.caller->origin();
  EventObject json;
  json.Text("eventVersion", "1.08")
      .Raw("userIdentity", IdentityJson(event))
      .Text("eventTime", IsoTime(time_us / 1000000))
      .Text("eventSource", absl::StrCat(action.first, ".amazonaws.com"))
      .Text("eventName", action.second)
      .Text("awsRegion",
            event.caller == nullptr ? policy::kDefaultRegion : event.caller->snapshot()->region)
      .Text("sourceIPAddress", origin.source_ip())
      .Text("userAgent", origin.user_agent())
      .Text("errorCode", event.error_code)
      .Text("errorMessage", event.error_message)
      .Raw("requestParameters", ParametersJson(event))
      .Raw("responseElements", EventObject().Fields(event.response, kAuditTextBytesMax).Finish())
      .Raw("additionalEventData",
           EventObject().Text("process", process).Raw("timeMicros", absl::StrCat(time_us)).Finish())
      .Text("requestID", origin.request_id())
      .Text("eventID", NewUuid())
      .Flag("readOnly", event.is_read_only);
  if (!event.resource.service.empty()) {
    EventObject resource;
    resource.Text("accountId", policy::kAccountId).Text("ARN", event.resource.Arn());
    json.Raw("resources", absl::StrCat("[", resource.Finish(), "]"));
  }
  json.Text("eventType", "AwsApiCall")
      .Flag("managementEvent", !event.is_data)
      .Text("recipientAccountId", policy::kAccountId)
      .Text("eventCategory", event.is_data ? "Data" : "Management");
  return json.Finish() + "\n";
}

std::string IsoTime(int64_t time_s) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixSeconds(time_s), absl::UTCTimeZone());
}

std::string NewUuid() {
  std::string bytes = crypto::SecureRandomBytes(16);
  bytes[6] = static_cast<char>((bytes[6] & 0x0f) | 0x40);
  bytes[8] = static_cast<char>((bytes[8] & 0x3f) | 0x80);
  const std::string hex = absl::BytesToHexString(bytes);
  return absl::StrCat(hex.substr(0, 8), "-", hex.substr(8, 4), "-", hex.substr(12, 4), "-",
                      hex.substr(16, 4), "-", hex.substr(20));
}

}  // namespace ringleader::access
