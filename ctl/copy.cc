// ringctl copy: moves a table from a DynamoDB endpoint into the cluster.
#include <cstdlib>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "common/object_store/aws_client.h"
#include "ctl/context.h"
#include "ctl/table_writer.h"
#include "jobs/records/json_outline.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

using model::AttributeValue;

constexpr int kThrottledAttemptsMax = 12;
constexpr uint64_t kScanPageBytesMax = 64 << 20;

struct CopyArguments {
  std::string endpoint;
  std::string source;
  std::string target;
  uint32_t parallel = 256;
};

// Both return an empty value if the source's answer lacks the member.
std::string TextMember(const AttributeValue& object, absl::string_view name) {
  const AttributeValue* found = object.is_map() ? object.map().Find(name) : nullptr;
  return found != nullptr && found->is_string() ? found->string() : "";
}

AttributeValue::List ListMember(const AttributeValue& object, absl::string_view name) {
  const AttributeValue* found = object.is_map() ? object.map().Find(name) : nullptr;
  return found != nullptr && found->is_list() ? found->list() : AttributeValue::List();
}

absl::StatusOr<std::string> CallSource(AwsClient& source, absl::string_view operation,
                                       const std::string& table, absl::string_view more) {
  std::string body = "{\"TableName\":";
  model::AppendJsonString(table, &body);
  absl::StrAppend(&body, more, "}");
  const AwsRequest request{.method = "POST",
                           .headers = {"Content-Type: application/x-amz-json-1.0",
                                       absl::StrCat("X-Amz-Target: DynamoDB_20120810.", operation)},
                           .body = body,
                           .response_bytes_max = kScanPageBytesMax};
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<AwsResponse> response = source.Send(request);
    if (!response.ok()) return MakeError(ErrorKind::kUnavailable, response.status().message());
    if (response->status == 200) return std::move(response->body);
    const bool is_throttled = absl::StrContains(response->body, "Throttling") ||
                              absl::StrContains(response->body, "Exceeded");
    if (!is_throttled || attempt == kThrottledAttemptsMax) {
      return MakeError(ErrorKind::kUnavailable,
                       absl::StrCat("the source refused ", operation, ": ",
                                    model::Readable(response->body.substr(0, 300))));
    }
    WaitBeforeAttempt(attempt);
  }
}

// Reads the keys and the projection of an index, or the keys of the table itself.
IndexDefinition DefinitionIn(const AttributeValue& described, const AttributeValue& table) {
  IndexDefinition definition{.name = TextMember(described, "IndexName")};
  for (const AttributeValue& element : ListMember(described, "KeySchema")) {
    model::KeyAttribute key{.name = TextMember(element, "AttributeName")};
    for (const AttributeValue& attribute : ListMember(table, "AttributeDefinitions")) {
      if (TextMember(attribute, "AttributeName") == key.name)
        model::TypeFromName(TextMember(attribute, "AttributeType"), &key.type);
    }
    (TextMember(element, "KeyType") == "HASH" ? definition.partition_key : definition.sort_key)
        .push_back(key);
  }
  if (const AttributeValue* projection =
          described.is_map() ? described.map().Find("Projection") : nullptr) {
    const std::string type = TextMember(*projection, "ProjectionType");
    if (type != "ALL")
      definition.projection =
          type == "INCLUDE" ? ProjectionType::kInclude : ProjectionType::kKeysOnly;
    for (const AttributeValue& name : ListMember(*projection, "NonKeyAttributes")) {
      if (name.is_string()) definition.non_key_attributes.push_back(name.string());
    }
  }
  return definition;
}

// An existing table is used if it has the same key.
absl::Status CreateLike(const std::string& description, client::Connection& connection,
                        const std::string& name) {
  const absl::StatusOr<model::Item> parsed = model::ItemFromPlainJson(description);
  const AttributeValue table =
      parsed.ok() && parsed->Find("Table") != nullptr ? *parsed->Find("Table") : AttributeValue();
  const IndexDefinition keys = DefinitionIn(table, table);
  if (keys.partition_key.empty())
    return MakeError(ErrorKind::kValidation, "the source does not describe a DynamoDB table");
  KeySchema key{.partition = keys.partition_key.front()};
  if (!keys.sort_key.empty()) key.sort = keys.sort_key.front();
  TableOptions options;
  for (const IndexKind kind : {IndexKind::kLocal, IndexKind::kGlobal}) {
    for (const AttributeValue& index :
         ListMember(table, kind == IndexKind::kLocal ? "LocalSecondaryIndexes"
                                                     : "GlobalSecondaryIndexes")) {
      options.indexes.emplace_back(DefinitionIn(index, table)).kind = kind;
    }
  }
  absl::Status created = connection.CreateTableWithOptions(name, key, options).status();
  if (KindOf(created) != ErrorKind::kTableExists) return created;
  ASSIGN_OR_RETURN(const TableDescription existing, connection.DescribeTable(name));
  return existing.key == key
             ? absl::OkStatus()
             : MakeError(ErrorKind::kValidation,
                         absl::StrCat("table ", name, " exists and has another key"));
}

// Returns the items of each page as a JSON array.
records::ReadBytes ScanPages(AwsClient& source, std::string table, uint64_t* bytes_read) {
  return [&source, name = std::move(table), bytes_read, start = std::string(),
          is_over = false]() mutable -> absl::StatusOr<std::string> {
    if (is_over) return std::string();
    ASSIGN_OR_RETURN(const std::string page,
                     CallSource(source, "Scan", name, ",\"ConsistentRead\":true" + start));
    const std::vector<records::JsonMember> members = records::JsonMembers(page);
    const absl::string_view items = records::FindMember(members, "Items");
    if (!absl::StartsWith(items, "[") || !records::JsonValueLength(page).has_value())
      return absl::DataLossError("the source has sent a malformed page");
    const absl::string_view last = records::FindMember(members, "LastEvaluatedKey");
    is_over = records::JsonMembers(last).empty();
    start = absl::StrCat(",\"ExclusiveStartKey\":", last);
    *bytes_read += page.size();
    return absl::StrCat(items, "\n");
  };
}

absl::Status RunCopy(const Context& context, const CopyArguments& arguments) {
  const bool has_own_keys = std::getenv("SOURCE_AWS_ACCESS_KEY_ID") != nullptr;
  const auto source =
      AwsClient::Create(arguments.endpoint, "dynamodb", has_own_keys ? "SOURCE_AWS_" : "AWS_");
  if (!source.ok()) return MakeError(ErrorKind::kValidation, source.status().message());
  const std::string target = arguments.target.empty() ? arguments.source : arguments.target;
  ASSIGN_OR_RETURN(const std::string description,
                   CallSource(**source, "DescribeTable", arguments.source, ""));
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  RETURN_IF_ERROR(CreateLike(description, *connection, target));
  TableWriter writer(context, *connection, target, arguments.parallel, 0);
  ASSIGN_OR_RETURN(const model::TableSchema schema, writer.FindSchema());
  records::ReadOptions options{.notation = records::Notation::kDynamoDb};
  options.UseKeysOf(schema);
  writer.Write(arguments.source, ScanPages(**source, arguments.source, writer.bytes_read()),
               options);
  return writer.Finish();
}

}  // namespace

void AddCopyCommand(CLI::App& app, Context& context) {
  CLI::App* command = app.add_subcommand(
      "copy", "Copy a table with its key and indexes from a DynamoDB endpoint into this cluster");
  auto arguments = std::make_shared<CopyArguments>();
  command->add_option("source", arguments->source, "The table's name at the endpoint")->required();
  command->add_option("target", arguments->target, "Its name here; by default the same");
  command
      ->add_option(
          "--from", arguments->endpoint,
          "The endpoint's URL. Its keys and region are read from SOURCE_AWS_* or else AWS_*")
      ->required();
  command->add_option("--parallel", arguments->parallel, "The number of concurrent writes")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  command->callback([&context, arguments] {
    context.run = [&context, arguments] { return RunCopy(context, *arguments); };
  });
}

}  // namespace ringleader::ctl
