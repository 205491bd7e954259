// ringctl table empty and ringctl kv empty.
#include <memory>

#include "common/base/status.h"
#include "ctl/repair/bulk_change.h"
#include "ringleader/bucket.h"

namespace ringleader::ctl {
namespace {

struct EmptyArguments {
  std::string name;
  BulkArguments bulk;
};

absl::Status RunEmpty(const Context& context, const EmptyArguments& arguments, bool is_bucket) {
  ASSIGN_OR_RETURN(const auto connection, context.ConnectToData());
  if (is_bucket) RETURN_IF_ERROR(connection->OpenExistingBucket(arguments.name).status());
  model::partiql::Statement statement;
  statement.kind = model::partiql::Statement::Kind::kDelete;
  statement.table = arguments.name;
  return RunBulkChange(context, *connection, arguments.bulk, statement);
}

}  // namespace

void AddEmptyCommands(CLI::App& app, Context& context) {
  for (const bool is_bucket : {false, true}) {
    CLI::App* command =
        app.get_subcommand(is_bucket ? "kv" : "table")
            ->add_subcommand("empty", is_bucket
                                          ? "Delete all keys of a bucket. Its watches go on"
                                          : "Delete all items of a table, and keep the table");
    const auto arguments = std::make_shared<EmptyArguments>();
    command
        ->add_option(is_bucket ? "bucket" : "name", arguments->name,
                     is_bucket ? "The bucket's name" : "The table's name")
        ->required();
    AddBulkOptions(*command, arguments->bulk, /*needed=*/nullptr);
    command->callback([&context, arguments, is_bucket] {
      context.run = [&context, arguments, is_bucket] {
        return RunEmpty(context, *arguments, is_bucket);
      };
    });
  }
}

}  // namespace ringleader::ctl
