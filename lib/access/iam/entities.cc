// The actions that create, describe and delete users, groups, roles and managed policies.
#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "access/iam/handlers.h"
#include "common/base/status.h"
#include "model/table_schema.h"

namespace ringleader::iam {
namespace {

constexpr int kGroupsPerUserMax = 10;
constexpr int64_t kRoleSessionDefaultS = 3600;
constexpr int64_t kRoleSessionMaxS = 12 * 3600;
// In the order of v1::Kind.
constexpr std::array<absl::string_view, 4> kSingular = {"User", "Group", "Role", "Policy"};
constexpr std::array<absl::string_view, 4> kPlural = {"Users", "Groups", "Roles", "Policies"};

// Counts the records that have `record` as their group, attached policy or owner.
int CountReferences(const ActionCall& call, const Record& record) {
  return static_cast<int>(std::ranges::count_if(call.records.stored(), [&](const Record& each) {
    return Lists(each.groups(), record.id()) || Lists(each.attached(), record.id()) ||
           each.user() == record.id();
  }));
}

absl::Status SetTrustPolicy(const ActionCall& call, const std::string& text, Record& role) {
  ASSIGN_OR_RETURN(const policy::Policy trust, ParsePolicy(text, policy::PolicyType::kTrust));
  ASSIGN_OR_RETURN(const std::vector<std::string> ids, call.records.IdsOfPrincipals(trust));
  role.set_trust_policy(text);
  role.mutable_trusted()->Assign(ids.begin(), ids.end());
  return absl::OkStatus();
}

absl::Status SetRoleParameters(const ActionCall& call, Record& role) {
  for (const char* name : {"AssumeRolePolicyDocument", "PolicyDocument"}) {
    if (call.parameters.contains(name)) RETURN_IF_ERROR(SetTrustPolicy(call, call[name], role));
  }
  if (call.parameters.contains("Description")) role.set_description(call["Description"]);
  ASSIGN_OR_RETURN(const int64_t session_max_s,
                   call.Number("MaxSessionDuration", kRoleSessionDefaultS, kRoleSessionMaxS,
                               std::max<int64_t>(role.session_max_s(), kRoleSessionDefaultS)));
  role.set_session_max_s(static_cast<uint32_t>(session_max_s));
  return absl::OkStatus();
}

// A database has the name of its resource, "redis/0" to "redis/15". No table's name has a slash.
bool IsRedisDatabase(const std::string& name) {
  constexpr int kDatabases = 16;
  for (int database = 0; database < kDatabases; ++database) {
    if (name == absl::StrCat("redis/", database)) return true;
  }
  return false;
}

}  // namespace

void Describe(const ActionCall& call, const Record& record, Element& description) {
  const absl::string_view kind = kSingular.at(record.kind());
  AddText(description, "Path", record.path());
  AddText(description, absl::StrCat(kind, "Name"), record.name());
  AddText(description, absl::StrCat(kind, "Id"), record.id());
  AddText(description, "Arn", access::ArnOf(record));
  AddTime(description, "CreateDate", record.created_s());
  if (!record.description().empty()) AddText(description, "Description", record.description());
  if (record.kind() == v1::KIND_ROLE) {
    AddText(description, "AssumeRolePolicyDocument", record.trust_policy(), Element::TYPE_DOCUMENT);
    AddLiteral(description, "MaxSessionDuration", record.session_max_s());
  } else if (record.kind() == v1::KIND_POLICY) {
    AddText(description, "DefaultVersionId", record.default_version());
    AddLiteral(description, "AttachmentCount", CountReferences(call, record));
    AddLiteral(description, "IsAttachable", "true");
  }
  if (!record.tags().empty()) DescribeTags(record, description);
}

absl::Status CreateEntity(ActionCall& call) {
  Record record = call.NewTarget();
  if (call.kind == v1::KIND_ROLE) RETURN_IF_ERROR(SetRoleParameters(call, record));
  if (call.kind == v1::KIND_POLICY) RETURN_IF_ERROR(AddVersion(call, /*is_default=*/true, record));
  RETURN_IF_ERROR(ApplyTags(call, record));
  Describe(call, call.Put(record), AddStructure(call.result, kSingular.at(call.kind)));
  call.audited_result = {{"id", record.id()}};
  return absl::OkStatus();
}

absl::Status GetEntity(ActionCall& call) {
  Describe(call, *call.target, AddStructure(call.result, kSingular.at(call.kind)));
  if (call.kind != v1::KIND_GROUP) return absl::OkStatus();
  Element& members = AddList(call.result, "Users");
  for (const Record* user : call.records.All(v1::KIND_USER)) {
    if (Lists(user->groups(), call.target->id())) Describe(call, *user, AddStructure(members));
  }
  return absl::OkStatus();
}

absl::Status ListEntities(ActionCall& call) {
  Element& list = AddList(call.result, kPlural.at(call.kind));
  for (const Record* record : call.records.All(call.kind)) {
    if (!absl::StartsWith(record->path(), call["PathPrefix"]) ||
        call["Scope"] == (access::IsBuiltIn(*record) ? "Local" : "AWS") ||
        (call["OnlyAttached"] == "true" && CountReferences(call, *record) == 0)) {
      continue;
    }
    Describe(call, *record, AddStructure(list));
  }
  return absl::OkStatus();
}

absl::Status DeleteEntity(ActionCall& call) {
  const Record& record = *call.target;
  const auto conflict = [&](absl::string_view step) {
    return Error(Code::kDeleteConflict, "Cannot delete the ", KindName(record.kind()), " ",
                 record.name(), ": ", step, " first.");
  };
  const bool is_policy = record.kind() == v1::KIND_POLICY;
  if (CountReferences(call, record) > 0) {
    return conflict(is_policy                         ? "detach it from all entities"
                    : record.kind() == v1::KIND_GROUP ? "remove its users"
                                                      : "remove its access keys and MFA devices");
  }
  if (is_policy && record.documents_size() > 1) return conflict("delete its other versions");
  if (!is_policy && !record.documents().empty()) return conflict("delete its inline policies");
  if (!record.attached().empty()) return conflict("detach its policies");
  if (!record.groups().empty()) return conflict("remove it from its groups");
  if (!record.user().empty()) return conflict("deactivate it");
  call.change.add_remove(record.id());
  return absl::OkStatus();
}

absl::Status UpdateRole(ActionCall& call) {
  Record role = *call.target;
  RETURN_IF_ERROR(SetRoleParameters(call, role));
  call.Put(role);
  return absl::OkStatus();
}

absl::Status UpdateRoleDescription(ActionCall& call) {
  RETURN_IF_ERROR(UpdateRole(call));
  Describe(call, call.change.put(0), AddStructure(call.result, "Role"));
  return absl::OkStatus();
}

absl::Status AddUserToGroup(ActionCall& call) {
  ASSIGN_OR_RETURN(const Record* user, call.Named(v1::KIND_USER, "UserName"));
  if (Lists(user->groups(), call.target->id())) return absl::OkStatus();
  if (user->groups_size() >= kGroupsPerUserMax) {
    return Error(Code::kLimitExceeded, "A user can be in at most ", kGroupsPerUserMax, " groups.");
  }
  call.Put(*user).add_groups(call.target->id());
  return absl::OkStatus();
}

absl::Status RemoveUserFromGroup(ActionCall& call) {
  ASSIGN_OR_RETURN(const Record* user, call.Named(v1::KIND_USER, "UserName"));
  Remove(*call.Put(*user).mutable_groups(), call.target->id());
  return absl::OkStatus();
}

absl::Status ListGroupsForUser(ActionCall& call) {
  Element& list = AddList(call.result, "Groups");
  for (const Record* group : call.records.All(v1::KIND_GROUP)) {
    if (Lists(call.target->groups(), group->id())) Describe(call, *group, AddStructure(list));
  }
  return absl::OkStatus();
}

absl::Status StartDataEvents(ActionCall& call) {
  if (!IsRedisDatabase(call["TableName"]))
    RETURN_IF_ERROR(model::ValidateName(call["TableName"], "TableName"));
  if (call.records.IsAudited(call["TableName"])) return absl::OkStatus();
  call.Put(call.NewRecord(v1::KIND_AUDITED_TABLE)).set_name(call["TableName"]);
  return absl::OkStatus();
}

absl::Status StopDataEvents(ActionCall& call) {
  for (const Record* table : call.records.All(v1::KIND_AUDITED_TABLE)) {
    if (table->name() == call["TableName"]) call.change.add_remove(table->id());
  }
  if (call.change.remove().empty()) return NoSuch(v1::KIND_AUDITED_TABLE, call["TableName"]);
  return absl::OkStatus();
}

absl::Status ListDataEventTables(ActionCall& call) {
  Element& list = AddList(call.result, "TableNames");
  for (const Record* table : call.records.All(v1::KIND_AUDITED_TABLE)) {
    AddText(list, "", table->name());
  }
  return absl::OkStatus();
}

}  // namespace ringleader::iam
