#include "ctl/apply/template_tables.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "common/env/file_system.h"
#include "ctl/apply/table_forms.h"
#include "ctl/apply/table_request.h"
#include "ctl/frame/table_text.h"

namespace ringleader::ctl {
namespace {

constexpr int kTemplateResourcesMax = 10'000;  // CloudFormation allows 500
constexpr size_t kLogicalIdBytesMax = 255;
constexpr int kResourceNestingMax = 8;  // of loops and included files

// Finds the tables of one file.
class TemplateReader {
 public:
  TemplateReader(TemplateValues values, std::string folder, const TemplateWarn& warn)
      : values_(std::move(values)), folder_(std::move(folder)), warn_(warn) {}

  absl::StatusOr<std::vector<TemplateTable>> Read(const YAML::Node& root) {
    for (const auto& model : MemberOf(root, "DataModel")) {
      const std::string name = MemberOf(model, "TableName").Scalar();
      RETURN_IF_ERROR(Add(name, RequestOfModel(model, values_, WarnAbout(name))));
    }
    RETURN_IF_ERROR(AddResources(MemberOf(root, "Resources"), {}, 0));
    if (!MemberOf(MemberOf(root, "Globals"), "SimpleTable").IsNull())
      warn_("Globals.SimpleTable is not applied");
    if (!MemberOf(root, "Fn::Transform").IsNull())
      warn_("Fn::Transform is read only under Resources");
    for (const YAML::Node& list : {root, MemberOf(root, "tables"), MemberOf(root, "Tables")}) {
      for (size_t i = 0; list.IsSequence() && i < list.size(); ++i)
        RETURN_IF_ERROR(AddApiTable(list[i]));
    }
    if (!MemberOf(Unwrapped(root), "KeySchema").IsNull() || !MemberOf(root, "TableName").IsNull())
      RETURN_IF_ERROR(AddApiTable(root));
    if (!tables_.empty()) return std::move(tables_);
    return absl::InvalidArgumentError(
        "it defines no table. Give a CloudFormation or SAM template, a serverless.yml, a NoSQL "
        "Workbench model, or the JSON of CreateTable, DescribeTable or `ringctl table describe "
        "--output json`");
  }

 private:
  static YAML::Node Unwrapped(const YAML::Node& response) {
    for (const char* const name : {"Table", "TableDescription"}) {
      if (MemberOf(response, name).IsMap()) return MemberOf(response, name);
    }
    return response;
  }

  TemplateWarn WarnAbout(const std::string& id) const {
    return [this, id](absl::string_view warning) { warn_(absl::StrCat(id, ": ", warning)); };
  }

  absl::Status Add(const std::string& id, const absl::StatusOr<YAML::Node>& request) {
    RETURN_IF_ERROR(Annotate(request.status(), id));
    absl::StatusOr<TemplateTable> table = TableOfRequest(*request, WarnAbout(id));
    return Keep(id, std::move(table));
  }

  absl::Status Keep(const std::string& id, absl::StatusOr<TemplateTable> table) {
    RETURN_IF_ERROR(Annotate(table.status(), id));
    if (std::ranges::count(tables_, table->name, &TemplateTable::name) > 0)
      return absl::InvalidArgumentError("two tables are named " + table->name);
    tables_.push_back(*std::move(table));
    return absl::OkStatus();
  }

  // Reads an object of `ringctl table describe`.
  absl::Status AddDescribedTable(const YAML::Node& given) {
    const auto row_of = [](const YAML::Node& object) {
      DescribedRow row;
      for (const auto& member : object) row[member.first.Scalar()] = member.second.Scalar();
      return row;
    };
    std::vector<DescribedRow> indexes;
    for (const auto& index : MemberOf(given, "indexes")) indexes.push_back(row_of(index));
    const std::string name = MemberOf(given, "name").Scalar();
    const absl::StatusOr<TableDescription> table = ParseDescription(row_of(given), indexes);
    if (!table.ok()) return Keep(name, table.status());
    WarnAbout(name)(
        "the output of `ringctl table describe` has no capacity, tags, policy or point-in-time "
        "recovery, so none is applied; `ringctl copy --no-items` also copies the first two");
    return Keep(name, TemplateTable{name, PlanLike(*table)});
  }

  absl::Status AddApiTable(const YAML::Node& given) {
    if (MemberOf(given, "partition key").IsScalar()) return AddDescribedTable(given);
    const std::string name = MemberOf(Unwrapped(given), "TableName").Scalar();
    if (!MemberOf(Unwrapped(given), "TableStatus").IsNull() &&
        MemberOf(Unwrapped(given), "TimeToLiveSpecification").IsNull()) {
      WarnAbout(name)(
          "the output of DescribeTable has no time to live, tags, policy or point-in-time "
          "recovery, "
          "so none is applied; `ringctl table update --expiry` sets the time to live");
    }
    return Add(name.empty() ? absl::StrCat("table ", tables_.size() + 1) : name,
               RequestOfApiTable(Unwrapped(given), values_));
  }

  absl::Status AddResources(const YAML::Node& resources, const TemplateParameters& loop,
                            int depth) {
    if (!resources.IsMap() && !resources.IsNull())
      return absl::InvalidArgumentError("Resources must be a map");
    for (const auto& each : resources) {
      if (++resources_ > kTemplateResourcesMax || depth > kResourceNestingMax)
        return TemplateExpandsTooFar();
      if (each.first.Scalar().size() > kLogicalIdBytesMax)
        return absl::InvalidArgumentError("a logical id is longer than 255 characters");
      values_.SetLoopValues(loop);
      const std::string id = values_.KeyInLoop(each.first.Scalar());
      if (absl::StartsWith(id, "Fn::ForEach")) {
        RETURN_IF_ERROR(AddLoop(id, each.second, loop, depth));
      } else if (id == "Fn::Transform") {
        RETURN_IF_ERROR(AddIncluded(each.second, loop, depth));
      } else {
        RETURN_IF_ERROR(AddResource(id, each.second));
      }
    }
    return absl::OkStatus();
  }

  absl::Status AddLoop(const std::string& id, const YAML::Node& arguments, TemplateParameters loop,
                       int depth) {
    const absl::StatusOr<YAML::Node> list = values_.Resolve(ElementOf(arguments, 1));
    if (absl::IsOutOfRange(list.status())) return list.status();
    if (!list.ok() || !list->IsSequence()) {
      warn_(absl::StrCat(id,
                         " is not read: ", list.ok() ? "it has no list" : list.status().message()));
      return absl::OkStatus();
    }
    for (const auto& value : *list) {
      loop[ElementOf(arguments, 0).Scalar()] = value.Scalar();
      RETURN_IF_ERROR(AddResources(ElementOf(arguments, 2), loop, depth + 1));
    }
    return absl::OkStatus();
  }

  absl::Status AddIncluded(const YAML::Node& transform, const TemplateParameters& loop, int depth) {
    const std::string location =
        values_.Text(MemberOf(MemberOf(transform, "Parameters"), "Location")).value_or("");
    if (MemberOf(transform, "Name").Scalar() != "AWS::Include" || location.empty() ||
        absl::StrContains(location, "://")) {
      warn_("Fn::Transform is not read, because it is not an AWS::Include of a local file");
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const std::string text,
                     ReadTemplateText(location[0] == '/' ? location : JoinPath(folder_, location)));
    if ((included_bytes_ += text.size()) > kTemplateWorkMax) return TemplateExpandsTooFar();
    const absl::StatusOr<YAML::Node> included = ParseTemplate(text, warn_);
    return Annotate(included.ok() ? AddResources(*included, loop, depth + 1) : included.status(),
                    location);
  }

  absl::Status AddResource(const std::string& id, const YAML::Node& resource) {
    if (!IsTableResource(resource)) {
      WarnOfOtherResource(resource, WarnAbout(id));
      return absl::OkStatus();
    }
    const std::string condition =
        values_.KeyInLoop(MemberOf(resource, "Condition").Scalar().substr(0, kLogicalIdBytesMax));
    const absl::StatusOr<bool> is_wanted = condition.empty() ? true : values_.Condition(condition);
    RETURN_IF_ERROR(Annotate(is_wanted.status(), id));
    if (*is_wanted) return Add(id, RequestOfResource(id, resource, values_, WarnAbout(id)));
    warn_(absl::StrCat(id, " is not created, because its condition ", condition, " is false"));
    return absl::OkStatus();
  }

  static void WarnOfOtherResource(const YAML::Node& resource, const TemplateWarn& warn) {
    const std::string type = MemberOf(resource, "Type").Scalar();
    const YAML::Node properties = MemberOf(resource, "Properties");
    bool has_trigger = type == "AWS::Lambda::EventSourceMapping";
    if (const YAML::Node events = MemberOf(properties, "Events"); events.IsMap()) {
      for (const auto& event : events)
        has_trigger |= MemberOf(event.second, "Type").Scalar() == "DynamoDB";
    }
    if (type == "AWS::CloudFormation::Stack" || type == "AWS::Serverless::Application") {
      warn("a nested stack is not read; give its template too");
    } else if (has_trigger) {
      warn("an event source mapping is not applied; `ringctl trigger create` adds one");
    } else if (type.empty()) {
      warn("a resource without a Type is not read");
    } else if (absl::StrContains(absl::AsciiStrToLower(type), "dynamo") ||
               !MemberOf(properties, "KeySchema").IsNull()) {
      warn(absl::StrCat("the type ", type, " is not read; a table is an AWS::DynamoDB::Table"));
    }
  }

  TemplateValues values_;
  const std::string folder_;
  const TemplateWarn& warn_;
  std::vector<TemplateTable> tables_;
  int resources_ = 0;
  size_t included_bytes_ = 0;
};

// Returns the CloudFormation template under `resources`, which may be a list of parts.
absl::StatusOr<YAML::Node> TemplateOfService(const YAML::Node& service,
                                             ServerlessVariables& variables,
                                             const TemplateWarn& warn) {
  const auto expand = [&](const YAML::Node& node) {
    const absl::StatusOr<YAML::Node> value = variables.Expand(node);
    if (!value.ok()) warn(absl::StrCat(node.Scalar(), " is not read: ", value.status().message()));
    return value.value_or(YAML::Node());
  };
  YAML::Node merged(YAML::NodeType::Map);
  int entries = 0;
  ASSIGN_OR_RETURN(const YAML::Node parts, variables.Expand(MemberOf(service, "resources")));
  for (size_t i = 0; i < (parts.IsSequence() ? parts.size() : 1); ++i) {
    for (const auto& section : expand(parts.IsSequence() ? parts[i] : parts)) {
      const std::string name = section.first.Scalar();
      if (++entries > kTemplateResourcesMax) return TemplateExpandsTooFar();
      if (name == "extensions" || IsTableResource(section.second))
        warn(absl::StrCat("resources.", name,
                          " is not applied, because it is outside of Resources"));
      if (name != "Resources" && name != "Parameters" && name != "Conditions" && name != "Mappings")
        continue;
      YAML::Node part(YAML::NodeType::Map);
      for (const auto& entry : expand(section.second)) {
        if (++entries > kTemplateResourcesMax) return TemplateExpandsTooFar();
        part.force_insert(entry.first.Scalar(),
                          name == "Resources" ? expand(entry.second) : entry.second);
      }
      ASSIGN_OR_RETURN(merged[name], variables.Merge(MemberOf(merged, name), part));
    }
  }
  if (!MemberOf(MemberOf(service, "provider"), "stackTags").IsNull())
    warn("provider.stackTags is not applied");
  if (!MemberOf(service, "constructs").IsNull())
    warn("constructs is not read, because it needs a plugin");
  return merged;
}

absl::StatusOr<std::vector<TemplateTable>> TablesOfFile(const std::string& path,
                                                        const TemplateParameters& parameters,
                                                        const TemplateWarn& warn) {
  if (absl::EndsWith(path, ".ts") || absl::EndsWith(path, ".js"))
    return absl::InvalidArgumentError(
        "it is code, which is not run; give the output of `serverless print` or `cdk synth`");
  ASSIGN_OR_RETURN(const std::string text, ReadTemplateText(path));
  ASSIGN_OR_RETURN(const YAML::Node root, ParseTemplate(text, warn));
  const std::string folder(ParentPath(path));
  if (!MemberOf(root, "resources").IsNull()) {
    ServerlessVariables variables(root, folder, parameters, warn);
    ASSIGN_OR_RETURN(const YAML::Node inner, TemplateOfService(root, variables, warn));
    return TemplateReader({inner, parameters, &variables}, folder, warn).Read(inner);
  }
  for (const auto& [name, value] : parameters) {
    if (!absl::StartsWith(name, "AWS::") && MemberOf(MemberOf(root, "Parameters"), name).IsNull())
      warn(absl::StrCat(path, " declares no parameter ", name));
  }
  return TemplateReader({root, parameters}, folder, warn).Read(root);
}

}  // namespace

absl::StatusOr<std::vector<TemplateTable>> ReadTemplateTables(
    const std::string& path, const std::map<std::string, std::string>& parameters,
    const std::function<void(absl::string_view)>& warn) {
  absl::StatusOr<std::vector<TemplateTable>> tables;
  try {
    tables = TablesOfFile(path, parameters, warn);
  } catch (const YAML::Exception&) {
    tables = absl::InvalidArgumentError("a list and a map are mixed up in a table's definition");
  }
  if (tables.ok()) return tables;
  const std::string named = path + ": ";
  return MakeError(ErrorKind::kValidation,
                   absl::StrCat(named, absl::StripPrefix(tables.status().message(), named)));
}

}  // namespace ringleader::ctl
