#include "ctl/repair/matches.h"

#include <set>
#include <string>
#include <utility>

#include "common/base/status.h"
#include "ctl/frame/progress_bar.h"
#include "ctl/repair/plan_reader.h"
#include "ctl/transfer/patience.h"
#include "model/item_codec.h"

namespace ringleader::ctl {
namespace {

using model::partiql::Plan;
using model::partiql::Statement;

constexpr size_t kExamplesMax = 5;

struct Listing {
  size_t examples_max = 0;
  Duration patience{0};
  records::ScratchFile* keys = nullptr;
};

// An index returns all that it projects, because a SELECT may name no other column.
absl::StatusOr<Plan> PlanOfCandidates(const BulkCondition& condition,
                                      const model::TableSchema& schema, bool wants_whole_items) {
  Statement select;
  select.table = condition.statement().table;
  select.index = condition.statement().index;
  select.where = condition.Possible().where;
  std::set<std::string> names;
  if (condition.may_be_doubtful()) names = condition.Attributes();
  if (wants_whole_items || condition.needs_whole_items() ||
      (!select.index.empty() && !names.empty()))
    return model::partiql::PlanStatement(select, schema);
  names.insert(schema.key.partition.name);
  if (schema.key.sort.has_value()) names.insert(schema.key.sort->name);
  for (const std::string& name : names) select.columns.push_back({{.name = name}});
  return model::partiql::PlanStatement(select, schema);
}

// It reads whole items until it has enough examples.
absl::StatusOr<Matches> ListMatches(client::Connection& connection, BulkCondition& condition,
                                    const model::TableSchema& schema, const Listing& listing) {
  ASSIGN_OR_RETURN(const Plan narrow, PlanOfCandidates(condition, schema, false));
  ASSIGN_OR_RETURN(const Plan whole, PlanOfCandidates(condition, schema, true));
  const bool judges = condition.may_be_doubtful();
  ProgressBar bar(0, "items read");
  PlanReader reader(connection, narrow, schema.id, listing.patience);
  Matches matches;
  while (!reader.done()) {
    const auto lacks_examples = [&] { return matches.examples.size() < listing.examples_max; };
    ASSIGN_OR_RETURN(const std::vector<Item> rows, reader.Next(lacks_examples() ? whole : narrow));
    for (const Item& row : rows) {
      const Item key = schema.CopyKey(schema.KeyOf(row));
      const Verdict verdict = judges ? condition.Judge(row) : Verdict::kHolds;
      if (verdict == Verdict::kDoubtful) condition.NoteDoubt(row, key);
      if (verdict != Verdict::kHolds) continue;
      RETURN_IF_ERROR(condition.CheckSpelling(row, key));
      ++matches.count;
      if (lacks_examples()) matches.examples.push_back(row);
      if (listing.keys != nullptr) RETURN_IF_ERROR(listing.keys->Append(model::EncodeItem(key)));
    }
    if (!reader.done()) bar.Show(reader.scanned(), reader.scanned() << 10);
  }
  RETURN_IF_ERROR(condition.CheckNoDoubt(matches.count));
  matches.has_read_all = narrow.operation == Plan::Operation::kScan;
  matches.items_read = reader.scanned();
  return matches;
}

// Stops once it has counted more than `enough`.
absl::StatusOr<uint64_t> CountOfScan(client::Connection& connection, const Plan& plan,
                                     uint64_t table_id, uint64_t enough) {
  ProgressBar bar(0, "items read");
  PlanReader reader(connection, plan, table_id, /*patience=*/Duration(0));
  while (!reader.done() && reader.rows() <= enough) {
    RETURN_IF_ERROR(reader.Next(plan, /*counts_only=*/true).status());
    if (!reader.done()) bar.Show(reader.scanned(), reader.scanned() << 10);
  }
  return reader.rows();
}

}  // namespace

absl::StatusOr<Matches> FindMatches(client::Connection& connection, BulkCondition condition,
                                    const model::TableSchema& schema, records::ScratchFile* keys) {
  return ListMatches(connection, condition, schema, {kExamplesMax, kOutageMax, keys});
}

// Only the scan of a table has all its conditions in its filter.
absl::StatusOr<uint64_t> CountRows(client::Connection& connection, const Statement& select,
                                   const model::TableSchema& schema) {
  ASSIGN_OR_RETURN(const Plan plan, model::partiql::PlanStatement(select, schema));
  ASSIGN_OR_RETURN(BulkCondition condition, BulkCondition::Of(select));
  if (plan.operation == Plan::Operation::kScan && select.index.empty() &&
      !condition.may_be_doubtful() && !condition.needs_whole_items())
    return CountOfScan(connection, plan, schema.id, UINT64_MAX);
  ASSIGN_OR_RETURN(const Matches matches, ListMatches(connection, condition, schema, {}));
  return matches.count;
}

absl::StatusOr<bool> AreAllItems(client::Connection& connection, const Matches& matches,
                                 const model::TableSchema& schema) {
  if (matches.items_read > matches.count) return false;
  if (matches.has_read_all) return true;
  Statement select;
  select.table = schema.name;
  ASSIGN_OR_RETURN(const Plan plan, model::partiql::PlanStatement(select, schema));
  const absl::StatusOr<uint64_t> items = CountOfScan(connection, plan, schema.id, matches.count);
  if (KindOf(items.status()) == ErrorKind::kPermissionDenied) return false;
  RETURN_IF_ERROR(items.status());
  return *items <= matches.count;
}

}  // namespace ringleader::ctl
