// TagResource, UntagResource and ListTagsOfResource.
#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "gateway/dynamodb/errors.h"
#include "gateway/dynamodb/json_writer.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/table_change.h"
#include "gateway/dynamodb/operations/table_settings.h"
#include "gateway/dynamodb/request/arn.h"

namespace ringleader::dynamodb {
namespace {

absl::StatusOr<std::string> TaggedTable(const Field& request) {
  const std::string& arn = request["ResourceArn"].text;
  const auto name = TableOfArn(arn);
  if (!name.has_value())
    return ValidationError("Invalid TableArn: Invalid ResourceArn provided as input " + arn);
  return std::string(*name);
}

// DynamoDB does not reveal whether a table of another account exists.
absl::Status TagError(const Field& request, const absl::Status& status) {
  const std::string& arn = request["ResourceArn"].text;
  if (TypeOf(status) != ErrorType::kResourceNotFound) return status;
  if (!absl::StrContains(arn, absl::StrCat(":", kAccount, ":")))
    return ApiError(ErrorType::kAccessDenied, "Access is denied to resource: " + arn);
  return ApiError(ErrorType::kResourceNotFound,
                  absl::StrCat("Requested resource not found: ResourceArn: ", arn, " not found"));
}

absl::Status ChangeTags(const CallPtr& call,
                        std::function<absl::Status(v1::TableSettings&)> change) {
  ASSIGN_OR_RETURN(const std::string name, TaggedTable(call->request));
  ChangeTable(
      call, name,
      [change = std::move(change)](const meta::Table& table,
                                   meta::UpdateTableRequest& update) -> absl::Status {
        ASSIGN_OR_RETURN(v1::TableSettings settings, SettingsOf(table));
        RETURN_IF_ERROR(change(settings));
        update.set_settings(settings.SerializeAsString());
        return absl::OkStatus();
      },
      [call](const absl::StatusOr<meta::TableResponse>& response) {
        if (!response.ok()) return call->reply(TagError(call->request, response.status()));
        call->reply(std::string());  // DynamoDB sends no body
      });
  return absl::OkStatus();
}

absl::StatusOr<std::string> TagsBody(const Field& request,
                                     const absl::StatusOr<meta::TableResponse>& response) {
  RETURN_IF_ERROR(TagError(request, response.status()));
  ASSIGN_OR_RETURN(const v1::TableSettings settings, SettingsOf(response->table()));
  JsonWriter json;
  json.Array("Tags");
  for (const v1::Tag& tag : settings.tags())
    json.Object().Text("Key", tag.key()).Text("Value", tag.value()).End();
  return json.Finish();
}

}  // namespace

absl::Status TagResource(const CallPtr& call) {
  const Field& tags = call->request["Tags"];
  if (tags.children.empty())
    return ValidationError("Atleast one Tag needs to be provided as Input.");
  return ChangeTags(call,
                    [&tags](v1::TableSettings& settings) { return ApplyTags(tags, settings); });
}

absl::Status UntagResource(const CallPtr& call) {
  const std::vector<Field>& keys = call->request["TagKeys"].children;
  if (keys.empty()) return ValidationError("Atleast one Tag Key needs to be provided as Input.");
  return ChangeTags(call, [&keys](v1::TableSettings& settings) {
    const auto is_named = [&](const v1::Tag& tag) {
      return std::any_of(keys.begin(), keys.end(),
                         [&](const Field& key) { return key.text == tag.key(); });
    };
    auto& tags = *settings.mutable_tags();
    tags.erase(std::remove_if(tags.begin(), tags.end(), is_named), tags.end());
    return absl::OkStatus();
  });
}

absl::Status ListTagsOfResource(const CallPtr& call) {
  ASSIGN_OR_RETURN(const std::string name, TaggedTable(call->request));
  call->backend.DescribeTable(name, [call](const absl::StatusOr<meta::TableResponse>& response) {
    call->reply(TagsBody(call->request, response));
  });
  return absl::OkStatus();
}

}  // namespace ringleader::dynamodb
