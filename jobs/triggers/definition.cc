#include "jobs/triggers/definition.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "access/table_copies.h"
#include "common/base/status.h"
#include "jobs/triggers/event.h"

namespace ringleader::triggers {
namespace {

absl::Status CheckPlainName(absl::string_view what, const std::string& name) {
  const auto is_plain = [](char letter) {
    return absl::ascii_isalnum(letter) || letter == '-' || letter == '_';
  };
  if (!name.empty() && name.size() <= 64 && std::ranges::all_of(name, is_plain))
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the name of a ", what, " must have 1 to 64 letters, digits, - or _"));
}

}  // namespace

absl::StatusOr<v1::TriggerDefinition> CompleteDefinition(v1::TriggerDefinition definition,
                                                         const TriggerTargets& targets) {
  if (!v1::TriggerDefinition::GetReflection()->GetUnknownFields(definition).empty())
    return absl::InvalidArgumentError("the trigger has an option that this release lacks");
  RETURN_IF_ERROR(CheckPlainName("trigger", definition.name()));
  if (definition.url().empty() == definition.function().empty())
    return absl::InvalidArgumentError("a trigger needs either a URL or a function");
  if (definition.url().empty()) {
    RETURN_IF_ERROR(CheckPlainName("function", definition.function()));
    if (!definition.secret().empty())
      return absl::InvalidArgumentError("only a trigger with a URL can have a secret");
  }
  if (definition.batch_size() == 0) definition.set_batch_size(100);
  if (definition.timeout_s() == 0) definition.set_timeout_s(30);
  using Limit = std::tuple<const char*, size_t, size_t>;
  for (const auto& [what, value, most] :
       {Limit{"batch size", definition.batch_size(), 1000},
        Limit{"batch window in seconds", definition.batch_window_s(), 300},
        Limit{"timeout in seconds", definition.timeout_s(), 900},
        Limit{"length of the URL", definition.url().size(), 2048},
        Limit{"length of the secret", definition.secret().size(), 256}}) {
    if (value > most)
      return absl::InvalidArgumentError(absl::StrCat("the ", what, " may be at most ", most));
  }
  ASSIGN_OR_RETURN(const std::string url, targets.UrlOf(definition));
  if (!definition.url().empty()) definition.set_url(url);
  return definition;
}

absl::Status AuthorizeOwner(access::Authorizer* authorizer, const v1::StoredTrigger& trigger) {
  const v1::TriggerOwner& owner = trigger.owner();
  if (authorizer == nullptr || !trigger.has_owner() || owner.identity().root())
    return absl::OkStatus();
  if (!owner.identity().temporary_key_id().empty()) {
    return absl::PermissionDeniedError(
        "a trigger outlives temporary credentials; use a permanent access key");
  }
  ASSIGN_OR_RETURN(const access::CallerPtr caller,
                   authorizer->Admit(owner.identity(), owner.origin()));
  const v1::TriggerDefinition& definition = trigger.definition();
  const policy::Resource target{"lambda", definition.url().empty()
                                              ? "function:" + definition.function()
                                              : "url:" + definition.url()};
  return access::AuthorizeCopy(*authorizer, caller,
                               {.action = "lambda:CreateEventSourceMapping",
                                .reads = access::StreamSource(CatalogStream(trigger.stream())),
                                .writes = {{target, {"lambda:InvokeFunction"}}}});
}

}  // namespace ringleader::triggers
