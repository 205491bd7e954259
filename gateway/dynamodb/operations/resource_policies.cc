// PutResourcePolicy, GetResourcePolicy and DeleteResourcePolicy. The settings of a table hold its
// own policy and those of its streams, and the coordinators publish them with the access records.
#include "gateway/dynamodb/operations/resource_policies.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "access/resource_policy.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/table_settings.h"
#include "gateway/dynamodb/call_access.h"
#include "gateway/dynamodb/operations/named_resource.h"
#include "gateway/dynamodb/operations/table_change.h"

namespace ringleader::dynamodb {
namespace {

// The revision that stands for the absence of a policy.
constexpr absl::string_view kNoPolicy = "NO_POLICY";

std::optional<v1::ResourcePolicy> PolicyOf(const NamedResource& holder,
                                           const v1::TableSettings& settings) {
  for (const v1::ResourcePolicy& policy : settings.policies()) {
    if (policy.stream_id() == holder.stream_id) return policy;
  }
  return std::nullopt;
}

absl::StatusOr<v1::ResourcePolicy> NewPolicy(const Call& call, const policy::Resource& resource,
                                             const std::string& text, bool may_lock_out) {
  const CallAccess* checks = call.backend.access();
  const auto ids =
      access::CheckResourcePolicy(text, resource, checks == nullptr ? nullptr : checks->caller(),
                                  may_lock_out, call.backend.NowMs() / 1000);
  if (!ids.ok()) return AccessError(ids.status());
  v1::ResourcePolicy policy;
  policy.set_text(text);
  policy.mutable_principal_ids()->Assign(ids->begin(), ids->end());
  policy.set_revision(absl::StrCat(call.backend.NowMs()));
  return policy;
}

// Replaces the holder's policy, or deletes it if `next` is empty. Returns the revision to report.
absl::StatusOr<std::string> ReplacePolicy(const NamedResource& holder, const Field& expected,
                                          std::optional<v1::ResourcePolicy> next,
                                          v1::TableSettings& settings) {
  const std::optional<v1::ResourcePolicy> current = PolicyOf(holder, settings);
  const std::string revision = current.has_value() ? current->revision() : "";
  if (expected && expected.text != (current.has_value() ? revision : kNoPolicy)) {
    return ApiError(ErrorType::kPolicyNotFound, absl::StrCat("No policy of ", holder.resource.path,
                                                             " has the revision ", expected.text));
  }
  if (current.has_value() && next.has_value()) {
    if (current->text() == next->text() &&
        std::ranges::equal(current->principal_ids(), next->principal_ids()))
      return revision;
    // Revisions are times, and must differ even if the clock has not advanced.
    int64_t before = 0;
    int64_t now = 0;
    if (absl::SimpleAtoi(revision, &before) && absl::SimpleAtoi(next->revision(), &now)) {
      next->set_revision(absl::StrCat(std::max(now - 1, before) + 1));
    }
  }
  const auto is_obsolete = [&](const v1::ResourcePolicy& each) {
    return each.stream_id() == holder.stream_id || holder.HasOutlived(each.stream_id());
  };
  auto& policies = *settings.mutable_policies();
  policies.erase(std::remove_if(policies.begin(), policies.end(), is_obsolete), policies.end());
  if (!next.has_value()) return revision;
  next->set_stream_id(holder.stream_id);
  *policies.Add() = *next;
  return next->revision();
}

void ChangePolicy(const CallPtr& call, const NamedResource& holder,
                  const std::optional<v1::ResourcePolicy>& next) {
  const auto revision = std::make_shared<std::string>();
  const auto plan = [call, holder, next, revision](
                        const meta::Table& table,
                        meta::UpdateTableRequest& update) -> absl::Status {
    ASSIGN_OR_RETURN(v1::TableSettings settings, SettingsFor(holder, table));
    ASSIGN_OR_RETURN(*revision,
                     ReplacePolicy(holder, call->request["ExpectedRevisionId"], next, settings));
    update.set_settings(settings.SerializeAsString());
    return absl::OkStatus();
  };
  ChangeTable(call, holder.table, plan,
              [call, revision](const absl::StatusOr<meta::TableResponse>& response) {
                if (!response.ok()) return call->reply(response.status());
                JsonWriter json;
                if (!revision->empty()) json.Text("RevisionId", *revision);
                call->reply(json.Finish());
              });
}

absl::StatusOr<std::string> PolicyBody(const NamedResource& holder,
                                       const absl::StatusOr<meta::TableResponse>& response) {
  RETURN_IF_ERROR(response.status());
  ASSIGN_OR_RETURN(const v1::TableSettings settings, SettingsFor(holder, response->table()));
  const std::optional<v1::ResourcePolicy> policy = PolicyOf(holder, settings);
  if (!policy.has_value())
    return ApiError(ErrorType::kPolicyNotFound,
                    "Resource-based policy not found for " + holder.resource.path);
  JsonWriter json;
  return json.Text("Policy", policy->text()).Text("RevisionId", policy->revision()).Finish();
}

}  // namespace

absl::Status AddResourcePolicy(const Call& call, meta::CreateTableRequest& create) {
  const Field& given = call.request["ResourcePolicy"];
  if (!given) return absl::OkStatus();
  v1::TableSettings added;
  ASSIGN_OR_RETURN(*added.add_policies(), NewPolicy(call, access::TableResource(create.name()),
                                                    given.text, /*may_lock_out=*/true));
  added.AppendToString(create.mutable_settings());  // a parser merges the two messages
  return absl::OkStatus();
}

absl::Status PutResourcePolicy(const CallPtr& call) {
  return FindResource(call, [call](const NamedResource& holder) {
    const absl::StatusOr<v1::ResourcePolicy> policy =
        NewPolicy(*call, holder.resource, call->request["Policy"].text,
                  call->request["ConfirmRemoveSelfResourceAccess"].flag);
    policy.ok() ? ChangePolicy(call, holder, *policy) : call->reply(policy.status());
  });
}

absl::Status GetResourcePolicy(const CallPtr& call) {
  return FindResource(call, [call](const NamedResource& holder) {
    call->backend.DescribeTable(
        holder.table, [call, holder](const absl::StatusOr<meta::TableResponse>& response) {
          call->reply(PolicyBody(holder, response));
        });
  });
}

absl::Status DeleteResourcePolicy(const CallPtr& call) {
  return FindResource(
      call, [call](const NamedResource& holder) { ChangePolicy(call, holder, std::nullopt); });
}

}  // namespace ringleader::dynamodb
