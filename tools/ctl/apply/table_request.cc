#include "ctl/apply/table_request.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/calls/table_messages.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "dynamodb/request/inputs.h"
#include "dynamodb/request/parser.h"
#include "dynamodb/tables/table_definition.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

using dynamodb::Shape;

Shape ShapeOfTemplateTable() {
  const auto input = [](absl::string_view name) -> const Shape& {
    return *std::ranges::find(dynamodb::OperationInputs(), name, &Shape::name);
  };
  Shape shape = input("CreateTable");
  std::erase_if(shape.members, [](const Shape& member) {
    return member.kind == Shape::Kind::kRefused || member.name == "SSESpecification" ||
           member.name == "ResourcePolicy";
  });
  Shape& expiry =
      shape.members.emplace_back(*input("UpdateTimeToLive").Find("TimeToLiveSpecification"));
  expiry.is_required = false;
  return shape;
}

// Templates may quote numbers and truth values, so the shape decides the type.
absl::StatusOr<std::string> JsonOfScalar(const YAML::Node& node, const Shape& shape,
                                         const std::string& path) {
  if (!node.IsScalar()) return absl::InvalidArgumentError(path + " must be a single value");
  const std::string& text = node.Scalar();
  if (shape.kind == Shape::Kind::kBoolean) {
    if (bool truth = false; YAML::convert<bool>::decode(node, truth))
      return truth ? "true" : "false";
    return absl::InvalidArgumentError(absl::StrCat(path, " must be true or false, not ", text));
  }
  if (shape.kind == Shape::Kind::kInteger) {
    if (int64_t number = 0; absl::SimpleAtoi(absl::StripSuffix(text, ".0"), &number))
      return absl::StrCat(number);
    return absl::InvalidArgumentError(absl::StrCat(path, " must be a whole number, not ", text));
  }
  std::string json;
  model::AppendJsonString(text, &json);
  return json;
}

absl::StatusOr<std::string> JsonOfShape(const YAML::Node& node, const Shape& shape,
                                        const std::string& path, const TemplateWarn& warn) {
  std::vector<std::string> parts;
  if (shape.kind == Shape::Kind::kList) {
    if (!node.IsSequence()) return absl::InvalidArgumentError(path + " must be a list");
    for (const auto& each : node) {
      ASSIGN_OR_RETURN(parts.emplace_back(),
                       JsonOfShape(each, shape.members[0], path + "[]", warn));
    }
    return parts.empty() ? "null" : absl::StrCat("[", absl::StrJoin(parts, ","), "]");
  }
  if (shape.kind != Shape::Kind::kStructure) return JsonOfScalar(node, shape, path);
  if (!node.IsMap()) return absl::InvalidArgumentError(path + " must be a map");
  for (const auto& each : node) {
    const std::string& name = each.first.Scalar();
    const std::string place = path.empty() ? name : absl::StrCat(path, ".", name);
    const auto member = std::ranges::find_if(shape.members, [&name](const Shape& known) {
      return absl::EqualsIgnoreCase(known.name, name);
    });
    if (member == shape.members.end()) {
      warn(place + " is not applied");
      continue;
    }
    if (member->name != name)
      return absl::InvalidArgumentError(absl::StrCat(place, " must be spelled ", member->name));
    ASSIGN_OR_RETURN(const std::string value, JsonOfShape(each.second, *member, place, warn));
    parts.push_back(absl::StrCat("\"", name, "\":", value));
  }
  return absl::StrCat("{", absl::StrJoin(parts, ","), "}");
}

// Returns the table, followed by its indexes of these kinds.
std::vector<YAML::Node> TableAndIndexes(const YAML::Node& table,
                                        const std::vector<std::string>& kinds) {
  std::vector<YAML::Node> owners = {table};
  for (const std::string& kind : kinds) {
    for (const auto& index : MemberOf(table, kind)) owners.push_back(index);
  }
  return owners;
}

absl::Status DropUnusedDefinitions(YAML::Node table, const TemplateWarn& warn) {
  std::set<std::string> keys;
  for (const YAML::Node& owner : TableAndIndexes(
           table, {"GlobalSecondaryIndexes", "LocalSecondaryIndexes", "VectorIndexes"})) {
    for (const char* const schema : {"KeySchema", "SearchSchema"}) {
      for (const auto& key : MemberOf(owner, schema))
        keys.insert(MemberOf(key, "AttributeName").Scalar());
    }
  }
  if (keys.empty() || keys.contains("")) return absl::OkStatus();  // CreateTable names the cause
  std::set<std::string> undefined = keys;
  YAML::Node used(YAML::NodeType::Sequence);
  for (const auto& definition : MemberOf(table, "AttributeDefinitions")) {
    const std::string name = MemberOf(definition, "AttributeName").Scalar();
    undefined.erase(name);
    if (keys.contains(name)) {
      used.push_back(definition);
    } else {
      warn(absl::StrCat("no key uses the attribute definition ", name,
                        ", which DynamoDB would refuse"));
    }
  }
  table["AttributeDefinitions"] = used;
  if (undefined.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("the key attribute ", *undefined.begin(),
                                                 " needs a type in AttributeDefinitions"));
}

void ReconcileCapacity(YAML::Node table, const TemplateWarn& warn) {
  const std::string units = "ProvisionedThroughput";
  const std::string mode = MemberOf(table, "BillingMode").Scalar();
  if ((mode.empty() || mode == "PROVISIONED") && MemberOf(table, units).IsNull()) {
    warn("the table is created on demand, because it has no ProvisionedThroughput");
    table["BillingMode"] = "PAY_PER_REQUEST";
  }
  const bool is_on_demand = MemberOf(table, "BillingMode").Scalar() == "PAY_PER_REQUEST";
  for (YAML::Node& owner : TableAndIndexes(table, {"GlobalSecondaryIndexes"})) {
    const YAML::Node own = MemberOf(owner, units);
    if (is_on_demand && !own.IsNull()) {
      // DescribeTable and CloudFormation write zeros for a table on demand.
      if (MemberOf(own, "ReadCapacityUnits").Scalar() != "0")
        warn("ProvisionedThroughput is not applied, because the table is on demand");
      owner.remove(units);
    } else if (!is_on_demand && own.IsNull() && !MemberOf(table, units).IsNull()) {
      warn(absl::StrCat(
          "the index ", MemberOf(owner, "IndexName").Scalar(),
          " has no ProvisionedThroughput, which DynamoDB would refuse; it gets the table's"));
      owner[units] = YAML::Clone(MemberOf(table, units));
    }
  }
}

TablePlan PlanOfCreation(const coordinator::v1::CreateTableRequest& create) {
  coordinator::v1::Table table;
  *table.mutable_schema() = create.schema();
  TablePlan plan = PlanLike(client::DescriptionOf(table));
  plan.options.deletion_protection = create.deletion_protection();
  CHECK(plan.settings.ParseFromString(create.settings()));
  return plan;
}

}  // namespace

absl::StatusOr<TemplateTable> TableOfRequest(YAML::Node table, const TemplateWarn& warn) {
  static const Shape* const shape = new Shape(ShapeOfTemplateTable());
  // The first pass checks the types, on which the repairs rely.
  RETURN_IF_ERROR(JsonOfShape(table, *shape, "", warn).status());
  RETURN_IF_ERROR(DropUnusedDefinitions(table, warn));
  ReconcileCapacity(table, warn);
  if (!MemberOf(MemberOf(table, "TimeToLiveSpecification"), "Enabled").as<bool>(true))
    table.remove("TimeToLiveSpecification");
  ASSIGN_OR_RETURN(std::string json, JsonOfShape(table, *shape, "", [](absl::string_view) {}));
  ASSIGN_OR_RETURN(const dynamodb::Field request, dynamodb::ParseRequest(*shape, std::move(json)));
  ASSIGN_OR_RETURN(const auto create, dynamodb::PlanCreateTable(request));
  TemplateTable result{create.name(), PlanOfCreation(create)};
  result.plan.options.expiry_attribute = request["TimeToLiveSpecification"]["AttributeName"].text;
  return result;
}

}  // namespace ringleader::ctl
