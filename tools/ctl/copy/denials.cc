#include "ctl/copy/denials.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "access/policy/policy.h"
#include "common/base/status.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

using dynamodb::v1::ResourcePolicy;
using dynamodb::v1::TableSettings;

absl::Status LosesDenials(absl::string_view cause) {
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat(cause, "; to copy the items without the source's denials, add ",
                                "--drop-denials"));
}

// Returns the statements that do not allow, as values that ignore spacing and the order of members.
// A text that cannot be read counts as one of them.
std::vector<AttributeValue> DenialsIn(const std::string& text) {
  const absl::StatusOr<Item> policy = model::ItemFromPlainJson(text);
  const AttributeValue* const given = policy.ok() ? policy->Find("Statement") : nullptr;
  if (given == nullptr) return {AttributeValue::String(text)};
  std::vector<AttributeValue> statements = given->is_list() ? given->list() : std::vector{*given};
  std::erase_if(statements, [](const AttributeValue& statement) {
    const AttributeValue* const effect =
        statement.is_map() ? statement.map().Find("Effect") : nullptr;
    return effect != nullptr && *effect == AttributeValue::String("Allow");
  });
  return statements;
}

bool NamesPath(const policy::Statement& statement, const std::string& path) {
  const policy::Context none;
  return std::ranges::any_of(statement.resources, [&](const auto& pattern) {
           return pattern.path.Matches(path, none);
         }) != statement.negates_resources;
}

// A pattern such as table/ord* may name the source and not its copy.
bool DeniesAlike(const coordinator::v1::Table& source, const std::string& text,
                 const std::string& target, const std::string& renamed) {
  const auto before = policy::Policy::Parse(text, policy::PolicyType::kResource);
  const auto after = policy::Policy::Parse(renamed, policy::PolicyType::kResource);
  if (!before.ok() || !after.ok()) return false;
  std::vector<std::string> parts = {""};
  for (const auto& index : source.schema().indexes()) parts.push_back("/index/" + index.name());
  const auto has_variables = [](const auto& pattern) { return pattern.path.has_variables(); };
  for (size_t i = 0; i < before->statements().size(); ++i) {
    const policy::Statement& statement = before->statements()[i];
    const auto is_lost = [&](const std::string& part) {
      return NamesPath(statement, absl::StrCat("table/", source.name(), part)) &&
             !NamesPath(after->statements()[i], absl::StrCat("table/", target, part));
    };
    if (statement.effect == policy::Effect::kDeny &&
        (std::ranges::any_of(parts, is_lost) ||
         std::ranges::any_of(statement.resources, has_variables)))
      return false;
  }
  return true;
}

// A coordinator lists a policy without a text, in place of the rules that the caller may not read.
absl::Status CheckRulesAreVisible(const std::string& table, const TableSettings& settings) {
  for (const ResourcePolicy& policy : settings.policies()) {
    if (!policy.text().empty()) continue;
    return LosesDenials(absl::StrCat("table ", table, " has a policy or tags that you cannot read ",
                                     "without ", policy.revision()));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status KeepDenials(const coordinator::v1::Table& source, const std::string& target,
                         TableSettings& settings) {
  RETURN_IF_ERROR(CheckRulesAreVisible(source.name(), settings));
  for (const ResourcePolicy& policy : std::exchange(*settings.mutable_policies(), {})) {
    if (DenialsIn(policy.text()).empty()) continue;
    if (policy.stream_id() != 0) {
      if (policy.stream_id() != source.schema().stream().id()) continue;
      return LosesDenials("the source's stream has a policy with a Deny, which cannot be copied");
    }
    std::vector<std::pair<std::string, std::string>> names;
    for (const char* const end : {"\"", "/", "*"})
      names.emplace_back(":table/" + source.name() + end, ":table/" + target + end);
    ResourcePolicy& kept = *settings.add_policies() = policy;
    kept.set_text(absl::StrReplaceAll(policy.text(), names));
    if (!DeniesAlike(source, policy.text(), target, kept.text())) {
      return LosesDenials(
          absl::StrCat("the Resource of a Deny in the source's policy would not include ", target));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckHasDenials(const coordinator::v1::Table& target, const TableSettings& wanted,
                             bool compares_tags) {
  TableSettings own;
  if (!own.ParseFromString(target.settings())) own.Clear();
  std::vector<AttributeValue> present;
  for (const ResourcePolicy& policy : own.policies()) {
    if (policy.stream_id() == 0 && !policy.text().empty()) present = DenialsIn(policy.text());
  }
  const auto is_present = [&present](const AttributeValue& denial) {
    return std::ranges::count(present, denial) > 0;
  };
  for (const ResourcePolicy& policy : wanted.policies()) {
    if (std::ranges::all_of(DenialsIn(policy.text()), is_present)) continue;
    return LosesDenials(absl::StrCat("table ", target.name(), " exists, and lacks a Deny of the ",
                                     "source's policy. Delete it, or give it that statement"));
  }
  for (const dynamodb::v1::Tag& tag : wanted.tags()) {
    const auto is_it = [&tag](const dynamodb::v1::Tag& each) {
      return each.key() == tag.key() && each.value() == tag.value();
    };
    if (!compares_tags || std::ranges::any_of(own.tags(), is_it)) continue;
    return LosesDenials(absl::StrCat("table ", target.name(),
                                     " exists, and lacks the source's tag ", tag.key(), "=",
                                     tag.value(), ", by which a policy may deny"));
  }
  return absl::OkStatus();
}

// Some emulators answer an operation that they lack with status 500, so only other outages are
// waited out.
absl::StatusOr<bool> CheckPolicyOfSource(CopySource& source, absl::string_view described,
                                         bool drops_denials) {
  const std::string arn = JsonTextMember("ResourceArn", JsonTextAt(described, "TableArn"));
  absl::StatusOr<std::string> answer = source.Call("GetResourcePolicy", arn, Duration(0));
  if (IsPassingFailure(answer.status())) answer = source.Call("GetResourcePolicy", arn);
  if (IsPassingFailure(answer.status())) return answer.status();
  if (!drops_denials && IsRefusal(answer.status(), "AccessDeniedException")) {
    return LosesDenials(
        absl::StrCat("the source may have a resource policy, but ", answer.status().message()));
  }
  const std::string text = JsonTextAt(answer.value_or(""), "Policy");
  if (text.empty() || drops_denials || DenialsIn(text).empty()) return !text.empty();
  return LosesDenials(absl::StrCat("the resource policy of ", source.table(),
                                   " has a Deny, and is ",
                                   "not copied. Create the target with a policy of its own first"));
}

}  // namespace ringleader::ctl
