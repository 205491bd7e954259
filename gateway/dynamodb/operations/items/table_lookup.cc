#include "gateway/dynamodb/operations/items/table_lookup.h"

#include <memory>
#include <utility>
#include <vector>

#include "dynamodb/errors.h"

namespace ringleader::dynamodb {
namespace {

struct TableLookup {
  CallPtr call;
  std::vector<std::string> pending;
  std::function<absl::Status(const FoundTables&)> proceed;
  FoundTables found = {};
};

void FindNextTable(const std::shared_ptr<TableLookup>& lookup) {
  if (lookup->pending.empty()) {
    if (absl::Status status = lookup->proceed(lookup->found); !status.ok()) {
      lookup->call->reply(std::move(status));
    }
    return;
  }
  lookup->call->backend.FindTable(
      lookup->pending.back(), "", [lookup](const absl::StatusOr<const client::MapTable*>& table) {
        if (table.ok()) {
          lookup->found.emplace(lookup->pending.back(), **table);
        } else if (TypeOf(table.status()) == ErrorType::kResourceNotFound) {
          lookup->found.emplace(lookup->pending.back(), table.status());
        } else {
          return lookup->call->reply(table.status());
        }
        lookup->pending.pop_back();
        FindNextTable(lookup);
      });
}

}  // namespace

void WithTables(const CallPtr& call, const std::set<std::string>& names,
                std::function<absl::Status(const FoundTables&)> proceed) {
  FindNextTable(std::make_shared<TableLookup>(
      TableLookup{call, {names.begin(), names.end()}, std::move(proceed)}));
}

}  // namespace ringleader::dynamodb
