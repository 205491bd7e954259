#include "gateway/dynamodb/operations/named_resource.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "access/identity/catalog.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/request/stream_names.h"
#include "dynamodb/tables/table_settings.h"

namespace ringleader::dynamodb {

bool NamedResource::HasOutlived(uint64_t stream) const {
  return stream != 0 && stream < stream_id && std::ranges::count(listed_streams, stream) == 0;
}

absl::Status FindResource(const CallPtr& call, std::function<void(const NamedResource&)> then) {
  const std::string& arn = call->request["ResourceArn"].text;
  if (const auto table = TableOfArn(arn)) {
    then({std::string(*table), access::TableResource(*table)});
    return absl::OkStatus();
  }
  const absl::StatusOr<StreamName> name = StreamName::FromArn(arn);
  if (!name.ok())
    return ValidationError("ResourceArn must be the ARN of a table or a stream: " + arn);
  call->backend.ListStreams(
      name->table, [call, wanted = *name, found = std::move(then)](
                       const absl::StatusOr<meta::ListStreamsResponse>& listed) {
        if (!listed.ok()) return call->reply(listed.status());
        NamedResource named{
            wanted.table,
            {"dynamodb", absl::StrCat("table/", wanted.table, "/stream/", wanted.label)}};
        for (const meta::Stream& stream : listed->streams()) {
          named.listed_streams.push_back(stream.id());
          if (StreamName::Of(stream.table_name(), stream.created_ms()) != wanted) continue;
          named.stream_id = stream.id();
          named.table_id = stream.table_id();
        }
        if (named.stream_id != 0) return found(named);
        call->reply(ApiError(ErrorType::kResourceNotFound,
                             "Requested resource not found: " + named.resource.path));
      });
  return absl::OkStatus();
}

absl::StatusOr<v1::TableSettings> SettingsFor(const NamedResource& named,
                                              const meta::Table& table) {
  if (named.stream_id == 0 || named.table_id == table.id()) return SettingsOf(table);
  return ApiError(ErrorType::kResourceNotFound, "The stream's table was deleted: " + named.table);
}

}  // namespace ringleader::dynamodb
