#include "access/identity/records.h"

#include <algorithm>
#include <array>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "access/identity/errors.h"
#include "common/base/logging.h"

namespace ringleader::access {
namespace {

// Random ids have no lower-case letters.
constexpr absl::string_view kBuiltInIdPrefix = "ANPAbuiltin";
constexpr absl::string_view kBuiltInArnPrefix = "arn:aws:iam::aws:policy/";

std::string PolicyText(absl::string_view effect, absl::string_view actions) {
  return absl::StrCat(R"({"Version":"2012-10-17","Statement":[{"Effect":")", effect,
                      R"(","Action":[)", actions, R"(],"Resource":"*"}]})");
}

v1::Record BuiltInPolicy(const std::string& name, absl::string_view actions) {
  v1::Record record;
  record.set_id(absl::StrCat(kBuiltInIdPrefix, name));
  record.set_kind(v1::KIND_POLICY);
  record.set_name(name);
  record.set_path("/");
  record.set_default_version("v1");
  v1::Document& document = *record.add_documents();
  document.set_name("v1");
  document.set_text(PolicyText("Allow", actions));
  return record;
}

const std::vector<v1::Record>& BuiltInPolicies() {
  static const auto* const kPolicies = new std::vector<v1::Record>{
      BuiltInPolicy("AdministratorAccess", R"("*")"),
      BuiltInPolicy("AmazonDynamoDBFullAccess", R"("dynamodb:*","ringleader:Lease")"),
      BuiltInPolicy("AmazonDynamoDBFullAccess_v2", R"("dynamodb:*","ringleader:Lease")"),
      BuiltInPolicy("AmazonDynamoDBReadOnlyAccess",
                    R"("dynamodb:BatchGetItem","dynamodb:Describe*","dynamodb:Get*",)"
                    R"("dynamodb:List*","dynamodb:PartiQLSelect","dynamodb:Query","dynamodb:Scan",)"
                    R"("dynamodb:SearchVectors")")};
  return *kPolicies;
}

}  // namespace

PolicyPtr ParseStoredPolicy(absl::string_view text, policy::PolicyType type,
                            absl::string_view name) {
  auto parsed = policy::Policy::Parse(text, type);
  if (!parsed.ok()) {
    LogError(name, " cannot be read and denies everything until it is replaced");
    parsed = policy::Policy::Parse(PolicyText("Deny", R"("*")"), policy::PolicyType::kIdentity);
  }
  return std::make_shared<const policy::Policy>(*std::move(parsed));
}

policy::Resource ResourceOf(v1::Kind kind, absl::string_view path, absl::string_view name) {
  constexpr auto kTypes = std::to_array<absl::string_view>(
      {"user", "group", "role", "policy", "access-key", "mfa", "audited-table", "oidc-provider"});
  return {"iam", absl::StrCat(kTypes.at(static_cast<size_t>(kind)), path, name)};
}

std::string ArnOf(const v1::Record& record) {
  if (IsBuiltIn(record)) return absl::StrCat(kBuiltInArnPrefix, record.name());
  return ResourceOf(record.kind(), record.path(), record.name()).Arn();
}

bool IsBuiltIn(const v1::Record& record) { return absl::StartsWith(record.id(), kBuiltInIdPrefix); }

bool SameTags(const Tags& a, const Tags& b) {
  return std::ranges::equal(a, b, [](const v1::Tag& x, const v1::Tag& y) {
    return x.key() == y.key() && x.value() == y.value();
  });
}

const v1::Tag* FindTag(const Tags& tags, absl::string_view key) {
  for (const v1::Tag& tag : tags) {
    if (absl::EqualsIgnoreCase(tag.key(), key)) return &tag;
  }
  return nullptr;
}

const v1::Document* FindDocument(const v1::Record& record, absl::string_view name) {
  for (const v1::Document& document : record.documents()) {
    if (document.name() == name) return &document;
  }
  return nullptr;
}

Records::Records(v1::RecordSet set, const Records* previous) : set_(std::move(set)) {
  for (const v1::Record& record : BuiltInPolicies()) Index(record, previous);
  for (const v1::Record& record : set_.records()) Index(record, previous);
}

void Records::Index(const v1::Record& record, const Records* previous) {
  by_id_[record.id()] = &record;
  if (record.kind() == v1::KIND_AUDITED_TABLE) audited_tables_.insert(record.name());
  if (!record.name().empty() && !IsBuiltIn(record)) {
    by_name_[std::pair<int, std::string>(record.kind(), absl::AsciiStrToLower(record.name()))] =
        &record;
  }
  for (const v1::Document& document : record.documents()) {
    PolicyPtr& parsed = policies_[document.text()];
    if (parsed != nullptr) continue;
    const bool is_known = previous != nullptr && previous->policies_.contains(document.text());
    parsed = is_known ? previous->policies_.at(document.text())
                      : ParseStoredPolicy(
                            document.text(), policy::PolicyType::kIdentity,
                            absl::StrCat("policy ", document.name(), " of ", ArnOf(record)));
  }
}

const v1::Record* Records::FindById(v1::Kind kind, absl::string_view id) const {
  const auto found = by_id_.find(id);
  return found != by_id_.end() && found->second->kind() == kind ? found->second : nullptr;
}

const v1::Record* Records::FindByName(v1::Kind kind, absl::string_view name) const {
  const auto found = by_name_.find(std::pair<int, std::string>(kind, absl::AsciiStrToLower(name)));
  return found == by_name_.end() ? nullptr : found->second;
}

const v1::Record* Records::FindByArn(v1::Kind kind, absl::string_view arn) const {
  // The name of a provider may contain slashes, and it has no path.
  const absl::string_view name =
      arn.substr((kind == v1::KIND_OIDC_PROVIDER ? arn.find('/') : arn.rfind('/')) + 1);
  const v1::Record* record = absl::StartsWith(arn, kBuiltInArnPrefix)
                                 ? FindById(kind, absl::StrCat(kBuiltInIdPrefix, name))
                                 : FindByName(kind, name);
  return record != nullptr && ArnOf(*record) == arn ? record : nullptr;
}

std::vector<const v1::Record*> Records::All(v1::Kind kind) const {
  std::vector<const v1::Record*> all;
  for (const auto& [id, record] : by_id_) {
    if (record->kind() == kind) all.push_back(record);
  }
  std::sort(all.begin(), all.end(), [](const v1::Record* a, const v1::Record* b) {
    return std::tie(a->name(), a->id()) < std::tie(b->name(), b->id());
  });
  return all;
}

void Records::AddSources(const v1::Record& holder, std::vector<PolicySource>& sources) const {
  for (const v1::Document& document : holder.documents()) {
    sources.push_back({policies_.at(document.text()), &holder, nullptr, &document});
  }
  for (const std::string& id : holder.attached()) {
    const v1::Record* managed = FindById(v1::KIND_POLICY, id);
    if (managed == nullptr) continue;
    if (const v1::Document* version = FindDocument(*managed, managed->default_version())) {
      sources.push_back({policies_.at(version->text()), &holder, managed, version});
    }
  }
}

std::vector<PolicySource> Records::SourcesOf(const v1::Record& principal) const {
  std::vector<PolicySource> sources;
  AddSources(principal, sources);
  for (const std::string& id : principal.groups()) {
    if (const v1::Record* group = FindById(v1::KIND_GROUP, id)) AddSources(*group, sources);
  }
  return sources;
}

std::vector<PolicyPtr> Records::PoliciesOf(const v1::Record& principal) const {
  std::vector<PolicyPtr> policies;
  for (PolicySource& source : SourcesOf(principal)) policies.push_back(std::move(source.policy));
  return policies;
}

absl::StatusOr<std::vector<std::string>> Records::IdsOfPrincipals(
    const policy::Policy& policy) const {
  const std::string sessions = policy::Resource{"sts", "assumed-role/"}.Arn();
  std::vector<std::string> ids;
  for (const policy::Statement& statement : policy.statements()) {
    for (const std::string& arn : statement.principals) {
      if (arn == "*" || arn == policy::kAccountArn) continue;
      const v1::Record* named = FindByArn(v1::KIND_USER, arn);
      if (named == nullptr) named = FindByArn(v1::KIND_ROLE, arn);
      // Only resource policies, whose statements have resources, may name a session.
      if (absl::string_view rest = arn;
          !statement.resources.empty() && absl::ConsumePrefix(&rest, sessions)) {
        named = FindByName(v1::KIND_ROLE, rest.substr(0, rest.find('/')));
        if (named != nullptr &&
            (!absl::StartsWith(rest, named->name() + "/") || absl::StrContains(rest, '*'))) {
          named = nullptr;
        }
      }
      if (named == nullptr) {
        return Error(Code::kMalformedPolicy, "Invalid principal in policy: ", arn,
                     ". Name an existing user or role, or ", policy::kAccountArn, ".");
      }
      ids.push_back(named->id());
    }
    for (const std::string& arn : statement.providers) {
      const v1::Record* named = FindByArn(v1::KIND_OIDC_PROVIDER, arn);
      if (named == nullptr) {
        return Error(Code::kMalformedPolicy, "Invalid principal in policy: ", arn,
                     ". Name an existing OpenID Connect provider by its ARN.");
      }
      ids.push_back(named->id());
    }
  }
  return ids;
}

}  // namespace ringleader::access
