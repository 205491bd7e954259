#include "tests/simulation/cluster/workloads/cluster_vectors.h"

#include <algorithm>
#include <numeric>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/calls/table_messages.h"
#include "model/vector.h"

namespace ringleader::simulation {
namespace {

constexpr absl::string_view kSearchedTable = "searched";
constexpr int64_t kSearchedColors = 2;
// Products of small integers are exact.
constexpr std::array<float, 3> kSearchedVector = {1, -2, 3};

// The first two are created with the table. The others come and go.
IndexDefinition SearchedIndex(uint64_t number) {
  IndexDefinition index{.name = absl::StrCat("vectors-", number),
                        .vector = VectorDefinition{"embedding", 3, VectorDistance::kDotProduct}};
  (number % 2 == 0 ? index.vector->filters : index.partition_key)
      .push_back({"color", AttributeType::kNumber});
  return index;
}

struct SearchedVersion {
  SearchedVersion(int64_t id, int64_t version) {
    Random random(static_cast<uint64_t>(id << 32 | version));
    has_vector = version != 0 && random.Chance(0.8);
    color = random.Between(0, kSearchedColors - 1);
    for (float& value : vector) value = static_cast<float>(random.Between(0, 200) - 100);
  }

  bool IsSelectedBy(int64_t wanted) const { return has_vector && (wanted < 0 || wanted == color); }

  bool has_vector = false;
  int64_t color = 0;
  std::array<float, 3> vector{};
};

void SetSearchedNumber(absl::string_view name, int64_t number, Item& item) {
  item.Set(name, AttributeValue::Number(model::Decimal(number)));
}

int64_t SearchedNumber(const Item& item, absl::string_view name) {
  int64_t number = 0;
  item.Find(name)->number().ToInt64(&number);
  return number;
}

SearchOptions SearchOfColor(const std::string& index, int64_t color) {
  SearchOptions options{
      .index = index, .vector = {kSearchedVector.begin(), kSearchedVector.end()}, .top_k = 100};
  if (color < 0) return options;
  options.condition = "color = :color";
  SetSearchedNumber(":color", color, options.values);
  return options;
}

}  // namespace

bool SearchedTable::CreateTable(std::string* why_not) {
  client::Connection& client = world_.administration();
  const KeySchema key{.partition = {"id", AttributeType::kNumber}};
  const TableOptions options{.indexes = {SearchedIndex(0), SearchedIndex(1)}};
  *why_not = client.CreateTableWithOptions(kSearchedTable, key, options).status().ToString();
  const auto table = client.DescribeTable(kSearchedTable);
  return table.ok() && table->state == TableState::kActive;
}

void SearchedTable::Start() {
  for (int lane = 0; lane < 2; ++lane) {
    Write();
    Search();
  }
}

void SearchedTable::Finished(const absl::Status& status, void (SearchedTable::*next)()) {
  --under_way_;
  const ErrorKind kind = KindOf(status);
  if (!status.ok() && !IsRefusalOfAFault(kind) && kind != ErrorKind::kUnknownOutcome &&
      kind != ErrorKind::kConditionFailed) {
    world_.Violation(absl::StrCat("vectors: an error that no fault explains: ", status.ToString()));
  }
  if (!is_stopped_)
    world_.simulation().At(std::chrono::milliseconds(60), [this, next] { (this->*next)(); });
}

// The condition keeps a delayed write from replacing a later one.
void SearchedTable::Write() {
  if (is_stopped_) return;
  ++under_way_;
  const int64_t id = random_.Between(0, random_.Chance(0.3) ? 3 : kItems - 1);
  const int64_t version = ++sent_[id];
  const SearchedVersion content(id, version);
  Item item;
  SetSearchedNumber("id", id, item);
  SetSearchedNumber("version", version, item);
  SetSearchedNumber("color", content.color, item);
  if (content.has_vector) item.Set("embedding", model::ListOfFloats(content.vector));
  WriteOptions options{.condition = "NOT version > :version"};
  SetSearchedNumber(":version", version, options.values);
  world_.administration().PutAsync(kSearchedTable, item, options,
                                   [this, id, version](const absl::StatusOr<WriteResult>& put) {
                                     if (put.ok())
                                       acknowledged_[id] = std::max(acknowledged_[id], version);
                                     Finished(put.status(), &SearchedTable::Write);
                                   });
}

void SearchedTable::Search() {
  if (is_stopped_) return;
  ++under_way_;
  const uint64_t number = random_.Below(4);
  const IndexDefinition index = SearchedIndex(number);
  const bool has_hash = !index.partition_key.empty();
  const int64_t color =
      !has_hash && random_.Chance(0.5) ? -1 : random_.Between(0, kSearchedColors - 1);
  const Versions oldest = has_hash ? Versions{} : acknowledged_;
  const auto judge = [=, this](const absl::StatusOr<std::vector<SearchMatch>>& matches) {
    if (matches.ok()) {
      ++counts_["vectors: search checked"];
      const std::string fault = Judge(*matches, color, oldest, sent_);
      if (!fault.empty()) world_.Violation(absl::StrCat(index.name, ": ", fault));
    }
    const bool is_not_ready =
        number >= 2 && absl::EndsWith(matches.status().message(), "index: " + index.name);
    Finished(is_not_ready ? absl::OkStatus() : matches.status(), &SearchedTable::Search);
  };
  // Concurrent searches of a group share a scan, or run on several threads.
  if (random_.Chance(0.3))
    world_.administration().SearchAsync(kSearchedTable, SearchOfColor(index.name, color),
                                        [](const auto&) {});
  world_.administration().SearchAsync(kSearchedTable, SearchOfColor(index.name, color), judge);
}

std::string SearchedTable::Judge(const std::vector<SearchMatch>& matches, int64_t color,
                                 const Versions& oldest, const Versions& newest) {
  if (!std::ranges::is_sorted(matches, std::greater(), &SearchMatch::score))
    return "the matches are out of order";
  Versions found{};
  for (const SearchMatch& match : matches) {
    const int64_t id = SearchedNumber(match.item, "id");
    if (found[id] != 0) return absl::StrCat("item ", id, " is found twice");
    found[id] = SearchedNumber(match.item, "version");
    const SearchedVersion content(id, found[id]);
    if (found[id] < oldest[id] || found[id] > newest[id] || !content.IsSelectedBy(color))
      return absl::StrCat("item ", id, " is found in the wrong version ", found[id]);
    if (match.score != std::inner_product(kSearchedVector.begin(), kSearchedVector.end(),
                                          content.vector.begin(), 0.0))
      return absl::StrCat("item ", id, " has the wrong score ", match.score);
  }
  for (int64_t id = 0; id < kItems; ++id) {
    bool is_missing = found[id] == 0;
    for (int64_t version = oldest[id]; is_missing && version <= newest[id]; ++version)
      is_missing = SearchedVersion(id, version).IsSelectedBy(color);
    if (is_missing) return absl::StrCat("item ", id, " is missing");
  }
  return "";
}

void SearchedTable::ChangeIndex() {
  const auto table = world_.administration().DescribeTable(kSearchedTable);
  if (!table.ok()) return;
  const IndexDefinition index = SearchedIndex(2 + random_.Below(2));
  const bool exists = std::ranges::count(table->indexes, index, &IndexDescription::definition) > 0;
  const auto request = client::UpdateTableRequestOf(
      kSearchedTable, exists ? TableUpdate{.delete_indexes = {index.name}}
                             : TableUpdate{.create_indexes = {index}});
  if (world_.administration()
          .Administer<coordinator::v1::TableResponse>("UpdateTable", *request)
          .ok())
    ++counts_[exists ? "vectors: index dropped" : "vectors: index added"];
}

bool SearchedTable::Check(std::string* why_not) {
  *why_not = "vector writes or searches are under way";
  if (under_way_ > 0) return false;
  client::Connection& client = world_.administration();
  const auto table = client.DescribeTable(kSearchedTable);
  const auto page = client.Scan(kSearchedTable);
  *why_not = absl::StrCat(table.status().ToString(), "; ", page.status().ToString());
  if (!table.ok() || !page.ok()) return false;
  Versions stored{};
  for (const Item& item : page->items)
    stored[SearchedNumber(item, "id")] = SearchedNumber(item, "version");
  for (const IndexDescription& index : table->indexes) {
    for (int64_t color = 0; color < kSearchedColors; ++color) {
      const auto matches =
          client.Search(kSearchedTable, SearchOfColor(index.definition.name, color));
      const std::string fault =
          matches.ok() ? Judge(*matches, color, stored, stored) : matches.status().ToString();
      *why_not = absl::StrCat(index.definition.name, ": ", fault);
      if (!fault.empty()) return false;
      counts_["vectors: entry compared"] += matches->size();
    }
  }
  return true;
}

}  // namespace ringleader::simulation
