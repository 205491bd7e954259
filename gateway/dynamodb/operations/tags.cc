// TagResource, UntagResource and ListTagsOfResource, for tables and streams.
#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "dynamodb/errors.h"
#include "dynamodb/json_writer.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/tables/table_settings.h"
#include "gateway/dynamodb/operations/named_resource.h"
#include "gateway/dynamodb/operations/operations.h"
#include "gateway/dynamodb/operations/table_change.h"

namespace ringleader::dynamodb {
namespace {

absl::Status FindTagged(const CallPtr& call, std::function<void(const NamedResource&)> then) {
  if (FindResource(call, std::move(then)).ok()) return absl::OkStatus();
  return ValidationError("Invalid TableArn: Invalid ResourceArn provided as input " +
                         call->request["ResourceArn"].text);
}

// Also drops the tags of the streams that no longer exist.
StoredTags& MutableTagsOf(const NamedResource& named, v1::TableSettings& settings) {
  if (named.stream_id == 0) return *settings.mutable_tags();
  auto& streams = *settings.mutable_stream_tags();
  const auto is_obsolete = [&named](const v1::StreamTags& each) {
    return named.HasOutlived(each.stream_id());
  };
  streams.erase(std::remove_if(streams.begin(), streams.end(), is_obsolete), streams.end());
  const auto found = std::ranges::find(streams, named.stream_id, &v1::StreamTags::stream_id);
  v1::StreamTags& own = found == streams.end() ? *streams.Add() : *found;
  own.set_stream_id(named.stream_id);
  return *own.mutable_tags();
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
                        const std::function<absl::Status(StoredTags&)>& change) {
  return FindTagged(call, [call, change](const NamedResource& named) {
    const auto plan = [call, change, named](const meta::Table& table,
                                            meta::UpdateTableRequest& update) -> absl::Status {
      ASSIGN_OR_RETURN(v1::TableSettings settings, SettingsFor(named, table));
      RETURN_IF_ERROR(change(MutableTagsOf(named, settings)));
      update.set_settings(settings.SerializeAsString());
      return absl::OkStatus();
    };
    ChangeTable(call, named.table, plan, [call](const absl::StatusOr<meta::TableResponse>& done) {
      if (!done.ok()) return call->reply(TagError(call->request, done.status()));
      call->reply(std::string());  // DynamoDB sends no body
    });
  });
}

absl::StatusOr<std::string> TagsBody(const Field& request, const NamedResource& named,
                                     const absl::StatusOr<meta::TableResponse>& response) {
  RETURN_IF_ERROR(TagError(request, response.status()));
  ASSIGN_OR_RETURN(v1::TableSettings settings, SettingsFor(named, response->table()));
  JsonWriter json;
  json.Array("Tags");
  for (const v1::Tag& tag : MutableTagsOf(named, settings))
    json.Object().Text("Key", tag.key()).Text("Value", tag.value()).End();
  return json.Finish();
}

}  // namespace

absl::Status TagResource(const CallPtr& call) {
  const Field& tags = call->request["Tags"];
  if (tags.children.empty())
    return ValidationError("Atleast one Tag needs to be provided as Input.");
  return ChangeTags(call, [&tags](StoredTags& stored) { return ApplyTags(tags, stored); });
}

absl::Status UntagResource(const CallPtr& call) {
  const std::vector<Field>& keys = call->request["TagKeys"].children;
  if (keys.empty()) return ValidationError("Atleast one Tag Key needs to be provided as Input.");
  return ChangeTags(call, [&keys](StoredTags& tags) {
    const auto is_named = [&](const v1::Tag& tag) {
      return std::any_of(keys.begin(), keys.end(),
                         [&](const Field& key) { return key.text == tag.key(); });
    };
    tags.erase(std::remove_if(tags.begin(), tags.end(), is_named), tags.end());
    return absl::OkStatus();
  });
}

absl::Status ListTagsOfResource(const CallPtr& call) {
  return FindTagged(call, [call](const NamedResource& named) {
    call->backend.DescribeTable(named.table,
                                [call, named](const absl::StatusOr<meta::TableResponse>& response) {
                                  call->reply(TagsBody(call->request, named, response));
                                });
  });
}

}  // namespace ringleader::dynamodb
