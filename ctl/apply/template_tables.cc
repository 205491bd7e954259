#include "ctl/apply/template_tables.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "ctl/apply/template_values.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

constexpr uint64_t kTemplateBytesMax = 4 << 20;

using Warn = std::function<void(absl::string_view)>;

// Templates may quote numbers and truth values, so the name of the member decides the type.
std::string JsonOfNode(const YAML::Node& node, absl::string_view name = "") {
  std::vector<std::string> parts;
  if (node.IsMap() || node.IsSequence()) {
    for (const auto& each : node) {
      parts.push_back(node.IsMap() ? absl::StrCat(JsonOfNode(each.first), ":",
                                                  JsonOfNode(each.second, each.first.Scalar()))
                                   : JsonOfNode(each));
    }
    return absl::StrCat(node.IsMap() ? "{" : "[", absl::StrJoin(parts, ","),
                        node.IsMap() ? "}" : "]");
  }
  int64_t number = 0;
  if (absl::EndsWith(name, "Units") && absl::SimpleAtoi(node.Scalar(), &number))
    return absl::StrCat(number);
  if (absl::EndsWith(name, "Enabled")) return node.as<bool>(false) ? "true" : "false";
  std::string json;
  model::AppendJsonString(node.Scalar(), &json);
  return json;
}

void AddKeyOfTemplate(const std::string& name, const std::string& type, const char* role,
                      YAML::Node owner, YAML::Node table) {
  if (name.empty()) return;
  YAML::Node element;
  element["AttributeName"] = name;
  element["AttributeType"] = type;
  element["KeyType"] = role;
  owner["KeySchema"].push_back(element);
  table["AttributeDefinitions"].push_back(element);
}

// The plan would take an undefined key attribute for a string, and an unknown choice for a default.
absl::Status CheckKeysOfTemplate(const YAML::Node& owner, const YAML::Node& table) {
  std::set<std::string> defined;
  for (const auto& each : MemberOf(table, "AttributeDefinitions")) {
    const std::string type = MemberOf(each, "AttributeType").Scalar();
    if (type == "S" || type == "N" || type == "B")
      defined.insert(MemberOf(each, "AttributeName").Scalar());
  }
  int partition_keys = 0;
  for (const auto& each : MemberOf(owner, "KeySchema")) {
    const std::string name = MemberOf(each, "AttributeName").Scalar();
    const std::string role = MemberOf(each, "KeyType").Scalar();
    if (role != "HASH" && role != "RANGE")
      return absl::InvalidArgumentError("a KeyType must be HASH or RANGE");
    if (!defined.contains(name))
      return absl::InvalidArgumentError("the key attribute " + name + " needs a type of S, N or B");
    partition_keys += role == "HASH";
  }
  const std::string projection = MemberOf(MemberOf(owner, "Projection"), "ProjectionType").Scalar();
  if (!std::set<std::string>{"", "ALL", "KEYS_ONLY", "INCLUDE"}.contains(projection))
    return absl::InvalidArgumentError("a ProjectionType must be ALL, KEYS_ONLY or INCLUDE");
  if (partition_keys == 0) return absl::InvalidArgumentError("a KeySchema needs a HASH key");
  return absl::OkStatus();
}

absl::StatusOr<TemplateTable> TableOfProperties(YAML::Node table, const std::string& fallback) {
  const std::string name = MemberOf(table, "TableName").Scalar();
  RETURN_IF_ERROR(CheckKeysOfTemplate(table, table));
  for (const char* const kind : {"LocalSecondaryIndexes", "GlobalSecondaryIndexes"}) {
    for (const auto& index : MemberOf(table, kind))
      RETURN_IF_ERROR(CheckKeysOfTemplate(index, table));
  }
  const bool has_stream = MemberOf(table, "StreamSpecification").IsMap();
  if (has_stream) table["StreamSpecification"]["StreamEnabled"] = "true";
  table["BillingModeSummary"]["BillingMode"] = MemberOf(table, "BillingMode").Scalar();
  table["TableClassSummary"]["TableClass"] = MemberOf(table, "TableClass").Scalar();
  ASSIGN_OR_RETURN(TablePlan plan, PlanOfDescribed(JsonOfNode(table)));
  if (has_stream && plan.options.stream == StreamView::kNone)
    return absl::InvalidArgumentError("the StreamViewType is missing or unknown");
  const YAML::Node expiry = MemberOf(table, "TimeToLiveSpecification");
  if (MemberOf(expiry, "Enabled").as<bool>(false))
    plan.options.expiry_attribute = MemberOf(expiry, "AttributeName").Scalar();
  const YAML::Node tags = MemberOf(table, "Tags");
  for (const auto& each : tags) {
    dynamodb::v1::Tag& tag = *plan.settings.add_tags();
    tag.set_key((tags.IsMap() ? each.first : MemberOf(each, "Key")).Scalar());
    tag.set_value((tags.IsMap() ? each.second : MemberOf(each, "Value")).Scalar());
  }
  return TemplateTable{name.empty() ? fallback : name, std::move(plan)};
}

absl::StatusOr<TemplateTable> TableOfResource(const std::string& id, const YAML::Node& resource,
                                              TemplateValues& values, const Warn& warn) {
  const std::set<std::string> used = {"TableName",
                                      "KeySchema",
                                      "AttributeDefinitions",
                                      "LocalSecondaryIndexes",
                                      "GlobalSecondaryIndexes",
                                      "BillingMode",
                                      "ProvisionedThroughput",
                                      "OnDemandThroughput",
                                      "StreamSpecification",
                                      "TimeToLiveSpecification",
                                      "TableClass",
                                      "DeletionProtectionEnabled",
                                      "PrimaryKey",
                                      "Tags"};
  YAML::Node table(YAML::NodeType::Map);
  for (const auto& property : MemberOf(resource, "Properties")) {
    const std::string name = property.first.Scalar();
    if (!used.contains(name)) {
      warn(absl::StrCat(id, ": ", name, " is not applied"));
      continue;
    }
    const absl::StatusOr<YAML::Node> value = values.Resolve(property.second);
    if (!value.ok() && name != "Tags") return Annotate(value.status(), name);
    if (!value.ok()) warn(absl::StrCat(id, ": Tags is not applied: ", value.status().message()));
    if (value.ok() && !value->IsNull()) table[name] = *value;
  }
  if (MemberOf(resource, "Type").Scalar() == "AWS::Serverless::SimpleTable") {
    const YAML::Node key = MemberOf(table, "PrimaryKey");
    AddKeyOfTemplate(key.IsNull() ? "id" : MemberOf(key, "Name").Scalar(),
                     key.IsNull() ? "S" : MemberOf(key, "Type").Scalar().substr(0, 1), "HASH",
                     table, table);
  }
  return TableOfProperties(table, id);
}

absl::StatusOr<TemplateTable> TableOfModel(const YAML::Node& model, TemplateValues& values) {
  YAML::Node table(YAML::NodeType::Map);
  for (const char* const name : {"TableName", "KeyAttributes", "GlobalSecondaryIndexes"}) {
    ASSIGN_OR_RETURN(const YAML::Node value, values.Resolve(MemberOf(model, name)));
    if (!value.IsNull()) table[name] = value;
  }
  const auto add_keys = [&table](const YAML::Node& owner) {
    for (const auto& [member, role] : {std::pair("PartitionKey", "HASH"), {"SortKey", "RANGE"}}) {
      const YAML::Node key = MemberOf(MemberOf(owner, "KeyAttributes"), member);
      AddKeyOfTemplate(MemberOf(key, "AttributeName").Scalar(),
                       MemberOf(key, "AttributeType").Scalar(), role, owner, table);
    }
  };
  add_keys(table);
  for (const auto& index : MemberOf(table, "GlobalSecondaryIndexes")) add_keys(index);
  return TableOfProperties(table, "");
}

absl::StatusOr<std::vector<TemplateTable>> TablesOfTemplate(const YAML::Node& root,
                                                            TemplateValues values,
                                                            const Warn& warn) {
  const std::set<std::string> types = {"AWS::DynamoDB::Table", "AWS::DynamoDB::GlobalTable",
                                       "AWS::Serverless::SimpleTable"};
  std::vector<TemplateTable> tables;
  const auto add = [&tables](absl::StatusOr<TemplateTable> table, const std::string& id) {
    if (!table.ok()) return Annotate(table.status(), id);
    if (std::ranges::count(tables, table->name, &TemplateTable::name) > 0)
      return absl::InvalidArgumentError("two tables are named " + table->name);
    tables.push_back(*std::move(table));
    return absl::OkStatus();
  };
  for (const auto& model : MemberOf(root, "DataModel"))
    RETURN_IF_ERROR(add(TableOfModel(model, values), MemberOf(model, "TableName").Scalar()));
  for (const auto& resource : MemberOf(root, "Resources")) {
    const std::string id = resource.first.Scalar();
    const std::string type = MemberOf(resource.second, "Type").Scalar();
    if (type == "AWS::CloudFormation::Stack" || type == "AWS::Serverless::Application")
      warn(id + ": a nested stack is not read; give its template too");
    if (!types.contains(type)) continue;
    const std::string condition = MemberOf(resource.second, "Condition").Scalar();
    const absl::StatusOr<bool> is_wanted = condition.empty() ? true : values.Condition(condition);
    if (!is_wanted.ok()) return Annotate(is_wanted.status(), id);
    if (*is_wanted) RETURN_IF_ERROR(add(TableOfResource(id, resource.second, values, warn), id));
  }
  if (!tables.empty()) return tables;
  return absl::InvalidArgumentError(
      "it defines no table. Give a CloudFormation or SAM template, or a NoSQL Workbench model");
}

}  // namespace

absl::StatusOr<std::vector<TemplateTable>> ReadTemplateTables(
    const std::string& path, const std::map<std::string, std::string>& parameters,
    const std::function<void(absl::string_view)>& warn) {
  const auto read = [&]() -> absl::StatusOr<std::vector<TemplateTable>> {
    ASSIGN_OR_RETURN(const std::string text, ReadFile(PosixFileSystem(), path, kTemplateBytesMax));
    ASSIGN_OR_RETURN(const YAML::Node root, ParseTemplate(text));
    for (const auto& [name, value] : parameters) {
      if (!absl::StartsWith(name, "AWS::") && MemberOf(MemberOf(root, "Parameters"), name).IsNull())
        warn(absl::StrCat(path, " declares no parameter ", name));
    }
    try {
      return TablesOfTemplate(root, TemplateValues(root, parameters), warn);
    } catch (const YAML::Exception&) {
      return absl::InvalidArgumentError("a list and a map are mixed up in a table's definition");
    }
  };
  absl::StatusOr<std::vector<TemplateTable>> tables = read();
  if (tables.ok()) return tables;
  return MakeError(ErrorKind::kValidation, absl::StrCat(path, ": ", tables.status().message()));
}

}  // namespace ringleader::ctl
