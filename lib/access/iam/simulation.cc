// SimulatePrincipalPolicy. The decision comes from Caller::Evaluate, as that of a real request
// does, so it includes the stored policy and the tags of the resource.
#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "access/iam/handlers.h"
#include "common/base/status.h"

namespace ringleader::iam {
namespace {

// A simulation runs on the metadata leader, and its response holds the deciding statements.
constexpr size_t kSimulatedRequestsMax = 128;
constexpr int kNamedStatementsMax = 10;
constexpr size_t kQuotedStatementBytesMax = 2048;

// A policy that takes part in a decision.
struct Candidate {
  const policy::Policy& policy;
  absl::string_view text;
  std::string id;
  absl::string_view type;
  std::vector<const policy::Statement*> applying = {};
};

// Returns the text of each statement. In a valid policy they are the objects at the second level.
std::vector<absl::string_view> StatementTexts(absl::string_view json) {
  std::vector<absl::string_view> texts;
  size_t begin = 0;
  int depth = 0;
  bool is_quoted = false;
  for (size_t at = 0; at < json.size(); ++at) {
    if (json[at] == '"') is_quoted = !is_quoted;
    if (is_quoted) {
      if (json[at] == '\\') ++at;
    } else if (json[at] == '{' && ++depth == 2) {
      begin = at;
    } else if (json[at] == '}' && depth-- == 2) {
      texts.push_back(json.substr(begin, at + 1 - begin));
    }
  }
  return texts;
}

// Adds the position of the last byte of `head`, which is the start of a policy.
void AddPosition(Element& parent, absl::string_view name, absl::string_view head) {
  Element& position = AddStructure(parent, name);
  AddLiteral(position, "Line", std::ranges::count(head, '\n') + 1);
  AddLiteral(position, "Column", head.size() - (head.rfind('\n') + 1));
}

// SDKs know only the source and the positions. ringctl prints the other elements too.
void DescribeStatement(const Candidate& source, const policy::Statement& statement,
                       Element& entry) {
  const auto index = static_cast<size_t>(&statement - source.policy.statements().data());
  AddText(entry, "SourcePolicyId", source.id);
  AddText(entry, "SourcePolicyType", source.type);
  AddLiteral(entry, "StatementNumber", index + 1);
  const std::vector<absl::string_view> texts = StatementTexts(source.text);
  if (texts.size() != source.policy.statements().size()) return;
  const absl::string_view text = texts[index];
  const auto begin = static_cast<size_t>(text.data() - source.text.data());
  AddPosition(entry, "StartPosition", source.text.substr(0, begin + 1));
  AddPosition(entry, "EndPosition", source.text.substr(0, begin + text.size()));
  if (text.size() <= kQuotedStatementBytesMax)
    AddText(entry, "Statement", text, Element::TYPE_DOCUMENT);
}

std::vector<Candidate> CandidatesOf(const access::Caller& caller,
                                    const access::ResourceRules* rules,
                                    const policy::Request& request) {
  std::vector<Candidate> candidates;
  for (const access::PolicySource& source :
       caller.snapshot()->records->SourcesOf(*caller.principal())) {
    const absl::string_view holder = KindName(source.holder->kind());
    Candidate& each = candidates.emplace_back(
        source.managed == nullptr
            ? Candidate{*source.policy, source.document->text(),
                        absl::StrCat(holder, "_", source.holder->name(), "_",
                                     source.document->name()),
                        holder}
            : Candidate{*source.policy, source.document->text(), source.managed->name(),
                        access::IsBuiltIn(*source.managed) ? "aws-managed" : "user-managed"});
    for (const policy::Statement& statement : source.policy->statements()) {
      if (statement.Applies(request)) each.applying.push_back(&statement);
    }
  }
  if (rules != nullptr && rules->policy != nullptr) {
    candidates.push_back({*rules->policy, rules->stored->text(), "ResourcePolicy", "resource",
                          caller.ApplyingStatements(*rules, request)});
  }
  return candidates;
}

// Lists the keys that statements for this action and resource test, and that have no value.
void AddMissingKeys(const std::vector<Candidate>& candidates, const policy::Request& request,
                    Element& list) {
  std::set<std::string> missing;
  for (const Candidate& candidate : candidates) {
    for (const policy::Statement& statement : candidate.policy.statements()) {
      if (!statement.Concerns(request)) continue;
      for (const policy::KeyCheck& check : statement.conditions) {
        if (request.context.Find(check.key()) == nullptr) missing.insert(check.key_name());
      }
    }
  }
  for (const std::string& name : missing) AddText(list, "", name);
}

void Simulate(const access::Caller& caller, absl::string_view action,
              const policy::Resource& resource, policy::Context context, int64_t now_s,
              Element& result) {
  using policy::Effect;
  const Effect effect = caller.Evaluate(action, resource, context, now_s);
  if (effect == Effect::kAllow && access::NeedsManageTableInternals(action, resource)) {
    return Simulate(caller, access::kManageTableInternals, resource, {}, now_s, result);
  }
  AddText(result, "EvalDecision",
          effect == Effect::kAllow  ? "allowed"
          : effect == Effect::kDeny ? "explicitDeny"
                                    : "implicitDeny");
  const access::ResourceRules* rules = caller.snapshot()->catalog->RulesOf(resource);
  caller.AddKeysFor(rules, now_s, context);
  const policy::Request request{action, resource, context};
  const std::vector<Candidate> candidates = CandidatesOf(caller, rules, request);
  Element& matched = AddList(result, "MatchedStatements");
  for (const Candidate& candidate : candidates) {
    for (const policy::Statement* statement : candidate.applying) {
      if (statement->effect != effect || matched.children_size() == kNamedStatementsMax) continue;
      DescribeStatement(candidate, *statement, AddStructure(matched));
    }
  }
  AddMissingKeys(candidates, request, AddList(result, "MissingContextValues"));
}

absl::StatusOr<policy::Context> GivenContext(const ActionCall& call) {
  policy::Context context;
  const std::vector<std::string> names = call.List("ContextEntries", ".ContextKeyName");
  for (size_t at = 0; at < names.size(); ++at) {
    const std::optional<policy::KeyName> key = policy::KeyName::Parse(names[at]);
    if (!key.has_value()) {
      return Error(Code::kValidation, "The condition key ", names[at],
                   " is not supported. The keys are ", policy::KeyNames(), ".");
    }
    const std::string entry = absl::StrCat("ContextEntries.member.", at + 1);
    for (std::string& value : call.List(entry + ".ContextKeyValues")) {
      if (absl::StartsWith(call[entry + ".ContextKeyType"], "date")) {
        const absl::StatusOr<model::Decimal> seconds = policy::ParseDate(value);
        if (!seconds.ok()) return Error(Code::kValidation, value, " is not a date.");
        value = seconds->ToString();
      }
      context.Add(*key, std::move(value));
    }
  }
  return context;
}

// The result points into `arn`.
absl::StatusOr<policy::Resource> ResourceOfArn(absl::string_view arn) {
  if (arn == "*") return policy::Resource();
  const std::vector<absl::string_view> parts = absl::StrSplit(arn, absl::MaxSplits(':', 5));
  if (parts.size() == 6 && parts[0] == "arn")
    return policy::Resource{parts[2], std::string(parts[5])};
  return Error(Code::kValidation, "The resource '", arn, "' must be * or an ARN.");
}

// A scan or a stream read reaches all keys, which no value of ContextEntries can express.
policy::Context WithAllKeysOfScans(absl::string_view action, policy::Context context) {
  if (absl::EqualsIgnoreCase(action, "dynamodb:Scan") ||
      absl::EqualsIgnoreCase(action, "dynamodb:GetRecords")) {
    context.SetAll(policy::Key::kLeadingKeys);
  }
  return context;
}

}  // namespace

absl::Status SimulatePrincipalPolicy(ActionCall& call) {
  const access::CallerPtr simulated =
      access::Caller::Simulated(*call.target, call.caller->snapshot());
  ASSIGN_OR_RETURN(const policy::Context context, GivenContext(call));
  const std::vector<std::string> actions = call.List("ActionNames");
  std::vector<std::string> arns = call.List("ResourceArns");
  if (arns.empty()) arns = {"*"};
  if (actions.size() * arns.size() > kSimulatedRequestsMax) {
    return Error(Code::kValidation, "A simulation has at most ", kSimulatedRequestsMax,
                 " pairs of an action and a resource.");
  }
  Element& list = AddList(call.result, "EvaluationResults");
  for (const std::string& action : actions) {
    if (!absl::StrContains(action, ':') || absl::StrContains(action, '*')) {
      return Error(Code::kValidation, "The action '", action,
                   "' must have the form service:Name, without wildcards.");
    }
    for (const std::string& arn : arns) {
      ASSIGN_OR_RETURN(const policy::Resource resource, ResourceOfArn(arn));
      Element& result = AddStructure(list);
      AddText(result, "EvalActionName", action);
      AddText(result, "EvalResourceName", arn);
      Simulate(*simulated, action, resource, WithAllKeysOfScans(action, context), call.now_s,
               result);
    }
  }
  return absl::OkStatus();
}

}  // namespace ringleader::iam
