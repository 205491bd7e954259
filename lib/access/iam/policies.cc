// The actions on inline policies, attachments and the versions of managed policies.
#include <algorithm>

#include "absl/strings/match.h"
#include "access/iam/handlers.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

constexpr int kPoliciesPerEntityMax = 20;  // inline ones, and again attached ones
constexpr int kVersionsMax = 5;

absl::StatusOr<const v1::Document*> NamedDocument(const ActionCall& call,
                                                  const std::string& parameter) {
  if (const v1::Document* found = access::FindDocument(*call.target, call[parameter])) return found;
  return Error(Code::kNoSuchEntity, "The ", KindName(call.kind), " ", call.target->name(),
               " has no ", call.kind == v1::KIND_POLICY ? "version " : "inline policy ",
               call[parameter], ".");
}

void RemoveDocument(Record& record, const std::string& name) {
  auto& documents = *record.mutable_documents();
  documents.erase(std::remove_if(documents.begin(), documents.end(),
                                 [&](const v1::Document& each) { return each.name() == name; }),
                  documents.end());
}

absl::Status AddDocument(const ActionCall& call, const std::string& name, int documents_max,
                         Record& record) {
  RETURN_IF_ERROR(ParsePolicy(call["PolicyDocument"], policy::PolicyType::kIdentity).status());
  if (record.documents_size() >= documents_max) {
    return Error(Code::kLimitExceeded, "A ", KindName(record.kind()), " can have at most ",
                 documents_max,
                 record.kind() == v1::KIND_POLICY ? " versions." : " inline policies.");
  }
  v1::Document& document = *record.add_documents();
  document.set_name(name);
  document.set_text(call["PolicyDocument"]);
  document.set_created_s(call.now_s);
  return absl::OkStatus();
}

void DescribeVersion(const Record& managed, const v1::Document& version, Element& description) {
  AddText(description, "VersionId", version.name());
  AddLiteral(description, "IsDefaultVersion",
             version.name() == managed.default_version() ? "true" : "false");
  AddTime(description, "CreateDate", version.created_s());
}

}  // namespace

absl::StatusOr<policy::Policy> ParsePolicy(const std::string& text, policy::PolicyType type) {
  absl::StatusOr<policy::Policy> parsed = policy::Policy::Parse(text, type);
  if (!parsed.ok()) return Error(Code::kMalformedPolicy, parsed.status().message());
  return parsed;
}

absl::Status AddVersion(const ActionCall& call, bool is_default, Record& managed) {
  managed.set_last_version(managed.last_version() + 1);
  const std::string name = absl::StrCat("v", managed.last_version());
  if (is_default) managed.set_default_version(name);
  return AddDocument(call, name, kVersionsMax, managed);
}

absl::Status PutInlinePolicy(ActionCall& call) {
  Record record = *call.target;
  RemoveDocument(record, call["PolicyName"]);
  RETURN_IF_ERROR(AddDocument(call, call["PolicyName"], kPoliciesPerEntityMax, record));
  call.Put(record);
  return absl::OkStatus();
}

absl::Status GetInlinePolicy(ActionCall& call) {
  ASSIGN_OR_RETURN(const v1::Document* document, NamedDocument(call, "PolicyName"));
  AddText(call.result,
          call.kind == v1::KIND_USER    ? "UserName"
          : call.kind == v1::KIND_GROUP ? "GroupName"
                                        : "RoleName",
          call.target->name());
  AddText(call.result, "PolicyName", document->name());
  AddText(call.result, "PolicyDocument", document->text(), Element::TYPE_DOCUMENT);
  return absl::OkStatus();
}

absl::Status DeleteInlinePolicy(ActionCall& call) {
  RETURN_IF_ERROR(NamedDocument(call, "PolicyName").status());
  RemoveDocument(call.Put(*call.target), call["PolicyName"]);
  return absl::OkStatus();
}

absl::Status ListInlinePolicies(ActionCall& call) {
  Element& list = AddList(call.result, "PolicyNames");
  for (const v1::Document& document : call.target->documents()) AddText(list, "", document.name());
  return absl::OkStatus();
}

absl::Status AttachPolicy(ActionCall& call) {
  ASSIGN_OR_RETURN(const Record* managed, call.Named(v1::KIND_POLICY, "PolicyArn"));
  if (Lists(call.target->attached(), managed->id())) return absl::OkStatus();
  if (call.target->attached_size() >= kPoliciesPerEntityMax) {
    return Error(Code::kLimitExceeded, "A ", KindName(call.kind), " can have at most ",
                 kPoliciesPerEntityMax, " attached policies.");
  }
  call.Put(*call.target).add_attached(managed->id());
  return absl::OkStatus();
}

absl::Status DetachPolicy(ActionCall& call) {
  ASSIGN_OR_RETURN(const Record* managed, call.Named(v1::KIND_POLICY, "PolicyArn"));
  if (!Lists(call.target->attached(), managed->id())) {
    return Error(Code::kNoSuchEntity, "The policy ", call["PolicyArn"], " is not attached to ",
                 call.target->name(), ".");
  }
  Remove(*call.Put(*call.target).mutable_attached(), managed->id());
  return absl::OkStatus();
}

absl::Status ListAttachedPolicies(ActionCall& call) {
  Element& list = AddList(call.result, "AttachedPolicies");
  for (const std::string& id : call.target->attached()) {
    const Record* managed = call.records.FindById(v1::KIND_POLICY, id);
    if (managed == nullptr || !absl::StartsWith(managed->path(), call["PathPrefix"])) continue;
    Element& entry = AddStructure(list);
    AddText(entry, "PolicyName", managed->name());
    AddText(entry, "PolicyArn", access::ArnOf(*managed));
  }
  return absl::OkStatus();
}

absl::Status ListEntitiesForPolicy(ActionCall& call) {
  for (const auto& [kind, name] :
       {std::pair(v1::KIND_GROUP, "Group"), std::pair(v1::KIND_USER, "User"),
        std::pair(v1::KIND_ROLE, "Role")}) {
    Element& list = AddList(call.result, absl::StrCat("Policy", name, "s"));
    if ((!call["EntityFilter"].empty() && call["EntityFilter"] != name) ||
        call["PolicyUsageFilter"] == "PermissionsBoundary") {
      continue;
    }
    for (const Record* holder : call.records.All(kind)) {
      if (!Lists(holder->attached(), call.target->id()) ||
          !absl::StartsWith(holder->path(), call["PathPrefix"])) {
        continue;
      }
      Element& entry = AddStructure(list);
      AddText(entry, absl::StrCat(name, "Name"), holder->name());
      AddText(entry, absl::StrCat(name, "Id"), holder->id());
    }
  }
  return absl::OkStatus();
}

absl::Status CreatePolicyVersion(ActionCall& call) {
  Record managed = *call.target;
  RETURN_IF_ERROR(AddVersion(call, call["SetAsDefault"] == "true", managed));
  DescribeVersion(managed, *managed.documents().rbegin(),
                  AddStructure(call.result, "PolicyVersion"));
  call.Put(managed);
  return absl::OkStatus();
}

absl::Status GetPolicyVersion(ActionCall& call) {
  ASSIGN_OR_RETURN(const v1::Document* version, NamedDocument(call, "VersionId"));
  Element& description = AddStructure(call.result, "PolicyVersion");
  AddText(description, "Document", version->text(), Element::TYPE_DOCUMENT);
  DescribeVersion(*call.target, *version, description);
  return absl::OkStatus();
}

absl::Status ListPolicyVersions(ActionCall& call) {
  Element& list = AddList(call.result, "Versions");
  for (const v1::Document& version : call.target->documents()) {
    DescribeVersion(*call.target, version, AddStructure(list));
  }
  return absl::OkStatus();
}

absl::Status DeletePolicyVersion(ActionCall& call) {
  RETURN_IF_ERROR(NamedDocument(call, "VersionId").status());
  if (call["VersionId"] == call.target->default_version()) {
    return Error(Code::kDeleteConflict, "Cannot delete the default version of a policy.");
  }
  RemoveDocument(call.Put(*call.target), call["VersionId"]);
  return absl::OkStatus();
}

absl::Status SetDefaultPolicyVersion(ActionCall& call) {
  RETURN_IF_ERROR(NamedDocument(call, "VersionId").status());
  call.Put(*call.target).set_default_version(call["VersionId"]);
  return absl::OkStatus();
}

}  // namespace ringleader::iam
