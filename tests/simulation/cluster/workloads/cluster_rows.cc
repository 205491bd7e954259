#include "tests/simulation/cluster/workloads/cluster_rows.h"

#include "absl/strings/str_cat.h"

namespace ringleader::simulation {
namespace {

constexpr Duration kRowsApart = std::chrono::milliseconds(5);

}  // namespace

bool ClusterRows::CreateTable(std::string* why_not) {
  const KeySchema key{.partition = {"id", AttributeType::kString}};
  *why_not = world_.administration().CreateTable(kRowsTable, key).status().ToString();
  const auto table = world_.administration().DescribeTable(kRowsTable);
  has_table_ = table.ok() && table->state == TableState::kActive;
  return has_table_;
}

void ClusterRows::Start() {
  if (!has_table_ || is_stopped_) return;
  const std::string id = absl::StrCat(kRowPrefix, ++last_row_);
  Item row;
  row.Set("id", AttributeValue::String(id));
  if (padding_bytes_ > 0)
    row.Set("padding", AttributeValue::String(std::string(padding_bytes_, 'r')));
  possible_.insert(id);
  const auto take = [this, id](const absl::StatusOr<WriteResult>& written) {
    const ErrorKind kind = KindOf(written.status());
    if (written.ok()) {
      acknowledged_.insert(id);
    } else if (IsRefusalOfAFault(kind)) {
      possible_.erase(id);
    } else if (kind != ErrorKind::kUnknownOutcome) {
      world_.Violation(
          absl::StrCat("an error that no fault explains: ", written.status().ToString()));
    }
    if (!is_stopped_) world_.simulation().At(kRowsApart, [this] { Start(); });
  };
  world_.administration().PutAsync(kRowsTable, row, {}, take);
}

bool ClusterRows::Check(std::string* why_not) {
  if (!has_table_) return true;
  std::set<std::string> missing = acknowledged_;
  QueryOptions options;
  do {
    const auto page = world_.administration().Scan(kRowsTable, options);
    *why_not = page.status().ToString();
    if (!page.ok()) return false;
    for (const Item& row : page->items) {
      const std::string id(row.Find("id")->string());
      if (!possible_.contains(id))
        world_.Violation(absl::StrCat("rows: ", id, " was refused, and is there"));
      missing.erase(id);
    }
    options.start_key = page->last_key;
  } while (!options.start_key.empty());
  if (!missing.empty()) {
    world_.Violation(absl::StrCat("rows: ", *missing.begin(), " was acknowledged, and is lost"));
  }
  read_back_ = acknowledged_.size();
  return world_.ReplicasAgree(kRowsTable, why_not);
}

}  // namespace ringleader::simulation
