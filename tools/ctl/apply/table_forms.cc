#include "ctl/apply/table_forms.h"

#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/status.h"

namespace ringleader::ctl {
namespace {

// Adds a key attribute to `owner`, which is `table` or one of its indexes.
void AddKeyOfTemplate(const std::string& name, const std::string& type, const char* role,
                      YAML::Node owner, YAML::Node table) {
  if (name.empty()) return;
  owner["KeySchema"].push_back(TemplateParameters{{"AttributeName", name}, {"KeyType", role}});
  for (const auto& known : MemberOf(table, "AttributeDefinitions")) {
    if (MemberOf(known, "AttributeName").Scalar() == name &&
        MemberOf(known, "AttributeType").Scalar() == type)
      return;
  }
  table["AttributeDefinitions"].push_back(
      TemplateParameters{{"AttributeName", name}, {"AttributeType", type}});
}

void DefaultToOnDemand(YAML::Node table) {
  if (MemberOf(table, "ProvisionedThroughput").IsNull() && MemberOf(table, "BillingMode").IsNull())
    table["BillingMode"] = "PAY_PER_REQUEST";
}

// Evaluates `properties` into `table`. A value that needs a deployed stack, such as the ARN of a
// KMS key, is an error only if applications depend on its property.
absl::Status AddProperties(const YAML::Node& properties, const std::string& skipped,
                           TemplateValues& values, YAML::Node table, const TemplateWarn& warn) {
  const std::set<std::string> essential = {"TableName",
                                           "KeySchema",
                                           "AttributeDefinitions",
                                           "LocalSecondaryIndexes",
                                           "GlobalSecondaryIndexes",
                                           "VectorIndexes",
                                           "BillingMode",
                                           "ProvisionedThroughput",
                                           "OnDemandThroughput",
                                           "StreamSpecification",
                                           "TimeToLiveSpecification",
                                           "TableClass",
                                           "DeletionProtectionEnabled",
                                           "PrimaryKey"};
  if (!properties.IsMap() && !properties.IsNull())
    return absl::InvalidArgumentError("Properties must be a map");
  for (const auto& property : properties) {
    const std::string name = property.first.Scalar();
    if (name == skipped) continue;
    YAML::Node given = property.second;
    // A stream's policy usually names roles of the stack.
    if (given.IsMap() && given.remove("ResourcePolicy")) given["ResourcePolicy"] = "";
    const absl::StatusOr<YAML::Node> value = values.Resolve(given);
    if (!value.ok() && (essential.contains(name) || absl::IsOutOfRange(value.status())))
      return Annotate(value.status(), name);
    if (!value.ok()) warn(absl::StrCat(name, " is not applied: ", value.status().message()));
    if (value.ok() && !value->IsNull()) table.force_insert(name, *value);
  }
  return absl::OkStatus();
}

// A global table has its tags, class and deletion protection in the replica of each region.
absl::Status AddOwnReplica(const YAML::Node& given, TemplateValues& values, YAML::Node table,
                           const TemplateWarn& warn) {
  if (given.IsNull()) return absl::OkStatus();
  const YAML::Node replicas = values.Resolve(given).value_or(given);
  ASSIGN_OR_RETURN(const std::string region, values.Text(YAML::Load("!Ref AWS::Region")));
  YAML::Node own = ElementOf(replicas, 0);
  for (size_t i = 0; i < replicas.size(); ++i) {
    if (values.Text(MemberOf(ElementOf(replicas, i), "Region")).value_or("") == region)
      own.reset(ElementOf(replicas, i));
  }
  if (!own.IsMap()) {
    warn("Replicas is not applied, because it cannot be evaluated");
    return absl::OkStatus();
  }
  if (replicas.size() > 1)
    warn("only one of the Replicas is created; `ringctl replica add` adds others");
  YAML::Node settings(YAML::NodeType::Map);
  RETURN_IF_ERROR(AddProperties(own, "Region", values, settings, warn));
  for (const auto& each : settings) {
    const std::string name = each.first.Scalar();
    if (name == "Tags" || name == "TableClass" || name == "DeletionProtectionEnabled") {
      table[name] = each.second;
    } else {
      warn(absl::StrCat("Replicas[].", name, " is not applied"));
    }
  }
  return absl::OkStatus();
}

// Removes the members of DescribeTable's output that are state and not settings.
void RemoveDescribedState(YAML::Node node) {
  for (const auto& each : node) RemoveDescribedState(node.IsMap() ? each.second : YAML::Node(each));
  if (!node.IsMap()) return;
  for (const char* const name :
       {"TableStatus", "CreationDateTime", "TableSizeBytes", "ItemCount", "TableArn", "TableId",
        "LatestStreamLabel", "LatestStreamArn", "IndexStatus", "IndexSizeBytes", "IndexArn",
        "Backfilling", "NumberOfDecreasesToday", "LastIncreaseDateTime", "LastDecreaseDateTime",
        "Status", "RestoreSummary", "BillingModeSummary", "TableClassSummary"})
    node.remove(name);
}

}  // namespace

absl::StatusOr<YAML::Node> RequestOfResource(const std::string& id, const YAML::Node& resource,
                                             TemplateValues& values, const TemplateWarn& warn) {
  const std::set<std::string> attributes = {
      "Type",     "Properties",     "Condition",           "DependsOn",
      "Metadata", "DeletionPolicy", "UpdateReplacePolicy", "Description"};
  for (const auto& each : resource) {
    if (!attributes.contains(each.first.Scalar()))
      warn(each.first.Scalar() + " is not applied, because it is outside of Properties");
  }
  YAML::Node table(YAML::NodeType::Map);
  ASSIGN_OR_RETURN(const YAML::Node properties, values.Outline(MemberOf(resource, "Properties")));
  RETURN_IF_ERROR(AddProperties(properties, "Replicas", values, table, warn));
  RETURN_IF_ERROR(AddOwnReplica(MemberOf(properties, "Replicas"), values, table, warn));
  if (const YAML::Node name = MemberOf(table, "TableName");
      name.size() == 0 && name.Scalar().empty())
    table["TableName"] = id;
  if (YAML::Node stream = MemberOf(table, "StreamSpecification");
      stream.IsMap() && MemberOf(stream, "StreamEnabled").IsNull())
    stream["StreamEnabled"] = true;
  if (const YAML::Node tags = MemberOf(table, "Tags"); tags.IsMap()) {
    table.remove("Tags");
    for (const auto& tag : tags)
      table["Tags"].push_back(
          TemplateParameters{{"Key", tag.first.Scalar()}, {"Value", tag.second.Scalar()}});
  }
  if (MemberOf(resource, "Type").Scalar() == "AWS::Serverless::SimpleTable") {
    const YAML::Node key = MemberOf(table, "PrimaryKey");
    AddKeyOfTemplate(key.IsNull() ? "id" : MemberOf(key, "Name").Scalar(),
                     key.IsNull() ? "S" : MemberOf(key, "Type").Scalar().substr(0, 1), "HASH",
                     table, table);
    table.remove("PrimaryKey");
    DefaultToOnDemand(table);
  }
  return table;
}

absl::StatusOr<YAML::Node> RequestOfModel(const YAML::Node& model, TemplateValues& values,
                                          const TemplateWarn& warn) {
  YAML::Node table(YAML::NodeType::Map);
  for (const char* const name : {"TableName", "KeyAttributes", "GlobalSecondaryIndexes"}) {
    ASSIGN_OR_RETURN(const YAML::Node value, values.Resolve(MemberOf(model, name)));
    if (!value.IsNull()) table[name] = value;
  }
  const auto add_keys = [&table](YAML::Node owner) {
    for (const auto& [member, role] : {std::pair("PartitionKey", "HASH"), {"SortKey", "RANGE"}}) {
      const YAML::Node keys = MemberOf(MemberOf(owner, "KeyAttributes"), member);
      for (size_t i = 0; i < (keys.IsSequence() ? keys.size() : 1); ++i) {
        const YAML::Node key = keys.IsSequence() ? keys[i] : keys;
        AddKeyOfTemplate(MemberOf(key, "AttributeName").Scalar(),
                         MemberOf(key, "AttributeType").Scalar(), role, owner, table);
      }
    }
    owner.remove("KeyAttributes");
  };
  add_keys(table);
  for (YAML::Node index : MemberOf(table, "GlobalSecondaryIndexes")) {
    add_keys(index);
    if (MemberOf(index, "Projection").IsNull()) index["Projection"]["ProjectionType"] = "ALL";
  }
  if (!MemberOf(model, "ProvisionedCapacitySettings").IsNull())
    warn("ProvisionedCapacitySettings is not applied; the table is on demand");
  DefaultToOnDemand(table);
  return table;
}

absl::StatusOr<YAML::Node> RequestOfApiTable(const YAML::Node& given, TemplateValues& values) {
  ASSIGN_OR_RETURN(YAML::Node table, values.Resolve(given));
  if (!table.IsMap()) return absl::InvalidArgumentError("a table must be a map");
  for (const std::string name : {"BillingMode", "TableClass"}) {
    const YAML::Node value = MemberOf(MemberOf(table, name + "Summary"), name);
    if (value.IsScalar()) table[name] = value.Scalar();
  }
  RemoveDescribedState(table);
  return table;
}

}  // namespace ringleader::ctl
