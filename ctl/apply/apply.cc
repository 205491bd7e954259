#include "ctl/apply/apply.h"

#include <algorithm>
#include <iostream>
#include <memory>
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

absl::StatusOr<std::string> ApplyTable(client::Connection& connection,
                                       const TemplateTable& wanted) {
  const absl::Status found = connection.DescribeTable(wanted.name).status();
  if (KindOf(found) != ErrorKind::kTableNotFound) RETURN_IF_ERROR(found);
  ASSIGN_OR_RETURN(const TableDescription table,
                   CreateAsPlanned(connection, wanted.name, wanted.plan));
  const std::optional<TableUpdate> update = AdditionsTo(table, wanted.plan.options);
  if (update.has_value()) RETURN_IF_ERROR(connection.UpdateTable(wanted.name, *update).status());
  // A backfill may take hours, so the wait has no deadline. It ends if no coordinator responds.
  for (;;) {
    ASSIGN_OR_RETURN(const bool is_ready, AwaitApplied(connection, wanted.name));
    if (is_ready) return !found.ok() ? "created" : update ? "updated" : "unchanged";
  }
}

}  // namespace

absl::Status ApplyTemplates(const Context& context, const std::vector<std::string>& paths,
                            const std::vector<std::string>& parameters, Table& outcomes) {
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
      "apply", "Create the tables of a CloudFormation template or a NoSQL Workbench model");
  const auto paths = std::make_shared<std::vector<std::string>>();
  const auto parameters = std::make_shared<std::vector<std::string>>();
  command->add_option("file", *paths, "Templates in JSON or YAML")->required();
  command
      ->add_option("--parameter", *parameters,
                   "A parameter of the templates as NAME=VALUE; may be repeated")
      ->allow_extra_args(false);
  command->callback([&context, paths, parameters] {
    context.run = [&context, paths, parameters] {
      Table outcomes({"table", "result"});
      absl::Status applied = ApplyTemplates(context, *paths, *parameters, outcomes);
      if (applied.ok()) Print(context.is_json() ? outcomes.Json() : outcomes.Text());
      return applied;
    };
  });
}

}  // namespace ringleader::ctl
