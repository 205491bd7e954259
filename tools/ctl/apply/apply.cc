#include "ctl/apply/apply.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "ctl/apply/template_tables.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

constexpr Duration kAppliedCheckPeriod = std::chrono::seconds(5);

void WarnOfTemplate(absl::string_view warning) {
  std::cerr << "warning: " << model::Readable(warning) << "\n";
}

// Returns nothing if the table lacks nothing that can be added.
std::optional<TableUpdate> AdditionsTo(const TableDescription& table, const TableOptions& wanted) {
  const auto keep = [&table](absl::string_view what) {
    WarnOfTemplate(absl::StrCat("table ", table.name, " differs from the template in ", what,
                                ", which is left as it is"));
  };
  TableUpdate update;
  for (const IndexDefinition& index : wanted.indexes) {
    const auto own = std::ranges::find(table.indexes, index.name,
                                       [](const auto& each) { return each.definition.name; });
    if (own == table.indexes.end() && index.kind == IndexKind::kGlobal) {
      update.create_indexes.push_back(index);
    } else if (own == table.indexes.end() || own->definition != index) {
      keep("the index " + index.name);
    }
  }
  // Turning expiry on would delete items.
  if (wanted.expiry_attribute != table.expiry_attribute) keep("its time to live");
  if (wanted.stream != table.stream && table.stream != StreamView::kNone) keep("its stream");
  if (wanted.stream != table.stream && table.stream == StreamView::kNone)
    update.stream = wanted.stream;
  if (wanted.deletion_protection && !table.deletion_protection) update.deletion_protection = true;
  if (update.create_indexes.empty() && !update.stream && !update.deletion_protection)
    return std::nullopt;
  return update;
}

// Returns false if the table is not ready after a few seconds.
absl::StatusOr<bool> AwaitApplied(client::Connection& connection, const std::string& name) {
  ASSIGN_OR_RETURN(const TableDescription table, connection.DescribeTable(name));
  const auto is_ready = [&table](const client::ClusterMap& map) {
    const client::MapTable* const found = map.FindTable(table.id);
    if (found == nullptr) return false;
    const auto& indexes = found->description.schema().indexes();
    return found->description.state() == coordinator::v1::TABLE_STATE_ACTIVE &&
           std::ssize(table.indexes) <= indexes.size() &&
           std::ranges::all_of(indexes, [](const coordinator::v1::Index& index) {
             return index.state() != coordinator::v1::INDEX_STATE_BACKFILLING;
           });
  };
  return connection.AwaitMapWhere(kAppliedCheckPeriod, is_ready);
}

absl::Status WarnOfOtherSettings(client::Connection& connection, const TemplateTable& wanted) {
  coordinator::v1::TableRequest request;
  request.set_name(wanted.name);
  ASSIGN_OR_RETURN(const auto found,
                   connection.Administer<coordinator::v1::TableResponse>("DescribeTable", request));
  const auto summary = [](const dynamodb::v1::TableSettings& settings) {
    std::map<std::string, std::string> tags;
    for (const auto& tag : settings.tags()) tags[tag.key()] = tag.value();
    return std::tuple(tags, settings.throughput().provisioned().SerializeAsString(),
                      settings.throughput().on_demand_max().SerializeAsString(),
                      settings.table_class());
  };
  dynamodb::v1::TableSettings own;
  if (!own.ParseFromString(found.table().settings()) ||
      summary(own) != summary(wanted.plan.settings))
    WarnOfTemplate(absl::StrCat(
        "table ", wanted.name,
        " differs from the template in its capacity, class or tags, which are left as they are"));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> ApplyTable(client::Connection& connection,
                                       const TemplateTable& wanted) {
  // One call creates the table with its tags, because a policy may demand them.
  const TablePlan& plan = wanted.plan;
  const absl::Status created = connection
                                   .CreateTableWithSettings(wanted.name, plan.key, plan.options,
                                                            plan.settings.SerializeAsString())
                                   .status();
  if (KindOf(created) != ErrorKind::kTableExists) RETURN_IF_ERROR(created);
  ASSIGN_OR_RETURN(const TableDescription table, connection.DescribeTable(wanted.name));
  if (table.key != plan.key)
    return MakeError(ErrorKind::kValidation,
                     "table " + wanted.name + " exists and has another key");
  if (!created.ok()) RETURN_IF_ERROR(WarnOfOtherSettings(connection, wanted));
  const std::optional<TableUpdate> update = AdditionsTo(table, wanted.plan.options);
  if (update.has_value()) RETURN_IF_ERROR(connection.UpdateTable(wanted.name, *update).status());
  // A backfill may take hours, so the wait has no deadline. It ends if no coordinator responds.
  for (;;) {
    ASSIGN_OR_RETURN(const bool is_ready, AwaitApplied(connection, wanted.name));
    if (is_ready) return created.ok() ? "created" : update ? "updated" : "unchanged";
  }
}

absl::StatusOr<std::vector<TemplateTable>> ReadTemplates(
    const std::vector<std::string>& paths, const std::vector<std::string>& parameters) {
  std::map<std::string, std::string> values;
  for (const std::string& parameter : parameters) {
    const size_t equals = parameter.find('=');
    if (equals == std::string::npos)
      return MakeError(ErrorKind::kValidation, "write a parameter as NAME=VALUE, not " + parameter);
    values[parameter.substr(0, equals)] = parameter.substr(equals + 1);
  }
  std::vector<TemplateTable> tables;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(const std::vector<TemplateTable> more,
                     ReadTemplateTables(path, values, WarnOfTemplate));
    tables.insert(tables.end(), more.begin(), more.end());
  }
  return tables;
}

absl::Status ApplyTables(const Context& context, const std::vector<TemplateTable>& tables,
                         Table& outcomes) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  for (const TemplateTable& table : tables) {
    const absl::StatusOr<std::string> outcome = ApplyTable(*connection, table);
    if (!outcome.ok()) {
      return MakeError(KindOf(outcome.status()),
                       absl::StrCat(model::Readable(table.name), ": ", outcome.status().message()));
    }
    outcomes.Add({table.name, *outcome});
  }
  return absl::OkStatus();
}

void AddApplyCommand(CLI::App& tables, Context& context) {
  CLI::App* command = tables.add_subcommand(
      "apply",
      "Create the tables of a CloudFormation template, a serverless.yml, a "
      "NoSQL Workbench model, or the JSON of CreateTable or `table describe`");
  const auto paths = std::make_shared<std::vector<std::string>>();
  const auto parameters = std::make_shared<std::vector<std::string>>();
  command->add_option("file", *paths, "Templates in JSON or YAML")->required();
  command
      ->add_option("--parameter", *parameters,
                   "A parameter of the templates as NAME=VALUE; may be repeated")
      ->allow_extra_args(false);
  const auto name = std::make_shared<std::string>();
  command->add_option("--name", *name, "Give the file's only table this name");
  command->callback([&context, paths, parameters, name] {
    context.run = [&context, paths, parameters, name]() -> absl::Status {
      ASSIGN_OR_RETURN(std::vector<TemplateTable> wanted, ReadTemplates(*paths, *parameters));
      if (!name->empty() && wanted.size() != 1) {
        return MakeError(
            ErrorKind::kValidation,
            absl::StrCat("--name needs one table, but the files have ", wanted.size()));
      }
      if (!name->empty()) wanted.front().name = *name;
      Table outcomes({"table", "result"});
      absl::Status applied = ApplyTables(context, wanted, outcomes);
      if (applied.ok()) Print(context.is_json() ? outcomes.Json() : outcomes.Text());
      return applied;
    };
  });
}

}  // namespace ringleader::ctl
