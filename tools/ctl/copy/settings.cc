#include "ctl/copy/settings.h"

#include <algorithm>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status.h"
#include "ctl/apply/table_request.h"
#include "ctl/transfer/table_writer.h"
#include "ringleader/dynamodb/v1/settings.pb.h"

namespace ringleader::ctl {
namespace {

// The copy goes on without the answers of these calls. Some emulators answer an operation that they
// lack with status 500, which looks like an outage.
constexpr Duration kSettingPatience = std::chrono::seconds(10);  // the setting is copied
constexpr Duration kWarningPatience = Duration(0);               // it only feeds a warning

// Returns the CreateTable request for the keys, indexes and stream of a described table. It has no
// capacities, because sources describe some that CreateTable refuses, such as 0 and -1.
absl::StatusOr<YAML::Node> RequestOfDescribed(absl::string_view described) {
  ASSIGN_OR_RETURN(const YAML::Node source, ParseTemplate(std::string(described)));
  YAML::Node request(
      TemplateParameters{{"TableName", "source"}, {"BillingMode", "PAY_PER_REQUEST"}});
  for (const char* const name :
       {"KeySchema", "AttributeDefinitions", "DeletionProtectionEnabled"}) {
    if (!MemberOf(source, name).IsNull()) request[name] = source[name];
  }
  for (const char* const kind :
       {"LocalSecondaryIndexes", "GlobalSecondaryIndexes", "VectorIndexes"}) {
    for (YAML::Node index : MemberOf(source, kind)) {
      for (const char* const name :
           {"ProvisionedThroughput", "OnDemandThroughput", "WarmThroughput"})
        index.remove(name);
      request[kind].push_back(index);
    }
  }
  const YAML::Node stream = MemberOf(source, "StreamSpecification");
  if (MemberOf(stream, "StreamEnabled").Scalar() == "true") request["StreamSpecification"] = stream;
  return request;
}

void ReadUnits(absl::string_view object, absl::string_view read, absl::string_view write,
               const std::function<dynamodb::v1::Units*()>& units) {
  if (JsonNumberAt(object, read) > 0)
    units()->set_read(static_cast<int64_t>(JsonNumberAt(object, read)));
  if (JsonNumberAt(object, write) > 0)
    units()->set_write(static_cast<int64_t>(JsonNumberAt(object, write)));
}

dynamodb::v1::Throughput ThroughputIn(absl::string_view described, bool is_provisioned) {
  dynamodb::v1::Throughput throughput;
  if (is_provisioned) {
    ReadUnits(JsonAt(described, "ProvisionedThroughput"), "ReadCapacityUnits", "WriteCapacityUnits",
              [&throughput] { return throughput.mutable_provisioned(); });
  } else {
    ReadUnits(JsonAt(described, "OnDemandThroughput"), "MaxReadRequestUnits",
              "MaxWriteRequestUnits", [&throughput] { return throughput.mutable_on_demand_max(); });
  }
  return throughput;
}

dynamodb::v1::TableSettings SettingsIn(absl::string_view table) {
  dynamodb::v1::TableSettings settings;
  settings.set_provisioned(
      JsonTextAt(JsonAt(table, "BillingModeSummary"), "BillingMode") != "PAY_PER_REQUEST" &&
      JsonNumberAt(JsonAt(table, "ProvisionedThroughput"), "ReadCapacityUnits") > 0);
  if (const auto own = ThroughputIn(table, settings.provisioned()); own.ByteSizeLong() > 0)
    *settings.mutable_throughput() = own;
  for (const absl::string_view index : JsonListAt(table, "GlobalSecondaryIndexes")) {
    if (const auto own = ThroughputIn(index, settings.provisioned()); own.ByteSizeLong() > 0)
      (*settings.mutable_indexes())[JsonTextAt(index, "IndexName")] = own;
  }
  settings.set_table_class(JsonTextAt(JsonAt(table, "TableClassSummary"), "TableClass"));
  return settings;
}

// Tags with the prefix aws: belong to AWS's own services, and nobody else may set them.
absl::Status AddSourceTags(CopySource& source, absl::string_view table,
                           dynamodb::v1::TableSettings& settings) {
  std::string token;
  do {
    ASSIGN_OR_RETURN(
        const std::string page,
        source.Call("ListTagsOfResource",
                    JsonTextMember("ResourceArn", JsonTextAt(table, "TableArn")) +
                        (token.empty() ? "" : "," + JsonTextMember("NextToken", token)),
                    kSettingPatience));
    for (const absl::string_view given : JsonListAt(page, "Tags")) {
      if (absl::StartsWith(JsonTextAt(given, "Key"), "aws:")) continue;
      dynamodb::v1::Tag& tag = *settings.add_tags();
      tag.set_key(JsonTextAt(given, "Key"));
      tag.set_value(JsonTextAt(given, "Value"));
    }
    token = JsonTextAt(page, "NextToken");
  } while (!token.empty());
  return absl::OkStatus();
}

absl::StatusOr<std::string> SourceExpiry(CopySource& source) {
  ASSIGN_OR_RETURN(const std::string response,
                   source.CallTable("DescribeTimeToLive", "", kSettingPatience));
  const absl::string_view expiry = JsonAt(response, "TimeToLiveDescription");
  return absl::StartsWith(JsonTextAt(expiry, "TimeToLiveStatus"), "ENABL")
             ? JsonTextAt(expiry, "AttributeName")
             : "";
}

// A table that has settings keeps them. One without may be left by a copy that was interrupted.
absl::Status StoreSettings(client::Connection& connection, const TableDescription& table,
                           const dynamodb::v1::TableSettings& settings) {
  if (settings.ByteSizeLong() == 0) return absl::OkStatus();
  coordinator::v1::TableRequest describe;
  describe.set_name(table.name);
  ASSIGN_OR_RETURN(const auto found, connection.Administer<coordinator::v1::TableResponse>(
                                         "DescribeTable", describe));
  if (!found.table().settings().empty()) return absl::OkStatus();
  coordinator::v1::UpdateTableRequest update;
  update.set_name(table.name);
  update.set_id(table.id);
  update.set_settings(settings.SerializeAsString());
  return connection.Administer<coordinator::v1::TableResponse>("UpdateTable", update).status();
}

void WarnOfDifferences(const TableOptions& wanted, const TableDescription& table,
                       const std::function<void(absl::string_view)>& warn) {
  const auto compare = [&](bool is_equal, absl::string_view setting) {
    if (!is_equal) {
      warn(absl::StrCat("table ", table.name, " already exists, and differs from the source in ",
                        setting, "; `ringctl table update` changes that"));
    }
  };
  compare(wanted.expiry_attribute == table.expiry_attribute, "its expiry attribute");
  compare(wanted.stream == table.stream, "its stream");
  compare(wanted.deletion_protection == table.deletion_protection, "its deletion protection");
  for (const IndexDefinition& index : wanted.indexes) {
    const auto is_it = [&index](const auto& own) { return own.definition.name == index.name; };
    compare(std::ranges::any_of(table.indexes, is_it), "the index " + index.name);
  }
}

void WarnOfUncopied(CopySource& source, absl::string_view table, const std::string& name,
                    const std::function<void(absl::string_view)>& warn) {
  if (!JsonListAt(table, "Replicas").empty()) warn("the replicas of a global table are not copied");
  if (!JsonAt(table, "SSEDescription").empty())
    warn("the source's KMS key is not used; a cluster with master keys encrypts all its tables");
  const std::string arn = JsonTextMember("ResourceArn", JsonTextAt(table, "TableArn"));
  if (!JsonAt(source.Call("GetResourcePolicy", arn, kWarningPatience).value_or(""), "Policy")
           .empty()) {
    warn(
        "the source's resource policy is not copied, so its denials do not apply here; "
        "`aws dynamodb put-resource-policy` sets one");
  }
  const std::string kinesis =
      source.CallTable("DescribeKinesisStreamingDestination", "", kWarningPatience).value_or("");
  if (!JsonListAt(kinesis, "KinesisDataStreamDestinations").empty())
    warn(
        "Kinesis destinations are not copied; "
        "`aws dynamodb enable-kinesis-streaming-destination` adds one");
  const std::string backups =
      source.CallTable("DescribeContinuousBackups", "", kWarningPatience).value_or("");
  if (JsonTextAt(
          JsonAt(JsonAt(backups, "ContinuousBackupsDescription"), "PointInTimeRecoveryDescription"),
          "PointInTimeRecoveryStatus") == "ENABLED") {
    warn(absl::StrCat("the source has point-in-time recovery; `ringctl backup continuous ", name,
                      " on` turns it on here"));
  }
}

}  // namespace

absl::StatusOr<TablePlan> PlanOfDescribed(absl::string_view described) {
  const std::string refusal = "the source does not describe a DynamoDB table";
  if (JsonListAt(described, "KeySchema").empty()) return MakeError(ErrorKind::kValidation, refusal);
  ASSIGN_OR_RETURN(const YAML::Node request, RequestOfDescribed(described));
  absl::StatusOr<TemplateTable> table = TableOfRequest(request, [](absl::string_view) {});
  if (!table.ok())
    return MakeError(ErrorKind::kValidation, absl::StrCat(refusal, ": ", table.status().message()));
  table->plan.settings = SettingsIn(described);
  return table->plan;
}

absl::Status CheckExpiryOfTarget(const TableDescription& target, const std::string& source_expiry) {
  if (target.expiry_attribute.empty() || target.expiry_attribute == source_expiry)
    return absl::OkStatus();
  return MakeError(
      ErrorKind::kValidation,
      absl::StrCat("table ", target.name, " exists, and would delete the copied items by their ",
                   "attribute ", target.expiry_attribute, ", which the source does not; run ",
                   "`ringctl table update ", target.name, " --no-expiry` first"));
}

absl::StatusOr<TableDescription> CreateLikeSource(
    CopySource& source, absl::string_view described, client::Connection& connection,
    const std::string& name, const std::function<void(absl::string_view)>& warn) {
  ASSIGN_OR_RETURN(TablePlan plan, PlanOfDescribed(described));
  const absl::StatusOr<std::string> expiry = SourceExpiry(source);
  if (!expiry.ok())
    warn(absl::StrCat("the time to live is not copied: ", expiry.status().message()));
  plan.options.expiry_attribute = expiry.value_or("");
  if (const absl::Status tags = AddSourceTags(source, described, plan.settings); !tags.ok())
    warn(absl::StrCat("the tags are not copied: ", tags.message()));
  ASSIGN_OR_RETURN(TableDescription table,
                   CreateUnlessPresent(connection, name, plan.key, plan.options));
  if (expiry.ok()) RETURN_IF_ERROR(CheckExpiryOfTarget(table, *expiry));
  RETURN_IF_ERROR(StoreSettings(connection, table, plan.settings));
  WarnOfDifferences(plan.options, table, warn);
  WarnOfUncopied(source, described, name, warn);
  return table;
}

}  // namespace ringleader::ctl
