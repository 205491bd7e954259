#include "tests/simulation/cluster/workloads/cluster_indexes.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "model/json.h"
#include "tests/simulation/cluster/workloads/cluster_pages.h"

namespace ringleader::simulation {
namespace {

namespace catalog = ::ringleader::coordinator::v1;

constexpr absl::string_view kIndexedTable = "indexed";
constexpr const char* kChangingIndex = "by-weight";
constexpr int kIndexedLanes = 3;
constexpr Duration kIndexedWritesApart = std::chrono::milliseconds(40);
// The simulation starts at 1,700,000,000. Both times are further from it than all clock jumps of a
// run together.
constexpr int64_t kLongExpired = 1'690'000'000;
constexpr int64_t kFarAhead = 1'710'000'000;

AttributeValue WholeNumber(int64_t value) { return AttributeValue::Number(model::Decimal(value)); }

Item IndexedKey(const std::string& id, int64_t n) {
  Item key;
  key.Set("id", AttributeValue::String(id));
  key.Set("n", WholeNumber(n));
  return key;
}

// Derives an index's entries without the product's code.
std::vector<Item> ExpectedEntries(const IndexDefinition& index, const std::vector<Item>& items) {
  std::vector<model::KeyAttribute> keys = index.partition_key;
  keys.insert(keys.end(), index.sort_key.begin(), index.sort_key.end());
  std::set<std::string> kept(index.non_key_attributes.begin(), index.non_key_attributes.end());
  kept.insert({"id", "n"});
  for (const model::KeyAttribute& key : keys) kept.insert(key.name);
  std::vector<Item> entries;
  for (const Item& item : items) {
    const auto is_present = [&item](const model::KeyAttribute& key) {
      return item.Find(key.name) != nullptr && item.Find(key.name)->type() == key.type;
    };
    if (!std::ranges::all_of(keys, is_present)) continue;
    Item& entry = entries.emplace_back();
    for (const auto& [name, value] : item) {
      if (index.projection == ProjectionType::kAll || kept.contains(name)) entry.Set(name, value);
    }
  }
  return entries;
}

// Returns a description of one entry in which the two differ, or an empty string.
std::string FirstDifference(const std::vector<Item>& expected, const std::vector<Item>& found) {
  std::map<std::string, int> balance;
  const auto count = [&balance](const std::vector<Item>& items, int sign) {
    for (const Item& item : items) {
      std::string text;
      model::AppendJson(item, &text);
      balance[text] += sign;
    }
  };
  count(expected, 1);
  count(found, -1);
  for (const auto& [text, difference] : balance) {
    if (difference != 0) return absl::StrCat(difference > 0 ? "lacks " : "has the phantom ", text);
  }
  return "";
}

}  // namespace

bool IndexedTable::CreateTable(std::string* why_not) {
  const KeySchema key{.partition = {"id"}, .sort = {{"n", AttributeType::kNumber}}};
  TableOptions options{.expiry_attribute = "until"};
  options.indexes.push_back({.name = "local",
                             .kind = IndexKind::kLocal,
                             .sort_key = {{"color"}},
                             .projection = ProjectionType::kInclude,
                             .non_key_attributes = {"weight"}});
  options.indexes.push_back({.name = "by-color",
                             .partition_key = {{"color"}},
                             .sort_key = {{"size", AttributeType::kNumber}}});
  *why_not = world_.administration()
                 .CreateTableWithOptions(kIndexedTable, key, options)
                 .status()
                 .ToString();
  const auto table = world_.administration().DescribeTable(kIndexedTable);
  has_table_ = table.ok() && table->state == TableState::kActive && searched_.CreateTable(why_not);
  return has_table_;
}

void IndexedTable::Start() {
  if (!has_table_) return;
  for (int lane = 0; lane < kIndexedLanes; ++lane) WriteRandomItem();
  WriteExpiringItem();
  searched_.Start();
}

bool IndexedTable::Finished(const absl::Status& status, void (IndexedTable::*next)()) {
  --under_way_;
  const ErrorKind kind = KindOf(status);
  if (!status.ok() && !IsRefusalOfAFault(kind) && kind != ErrorKind::kUnknownOutcome) {
    world_.Violation(absl::StrCat("indexes: an error that no fault explains: ", status.ToString()));
  }
  if (status.ok()) ++counts_["indexes: item written"];
  if (!is_stopped_) world_.simulation().At(kIndexedWritesApart, [this, next] { (this->*next)(); });
  return status.ok();
}

// Most writes go to a few keys, so that they race with delivery and backfill. The other keys are
// rarely written again, so that a lost change stays visible.
void IndexedTable::WriteRandomItem() {
  if (is_stopped_) return;
  ++under_way_;
  const auto done = [this](const absl::StatusOr<WriteResult>& result) {
    Finished(result.status(), &IndexedTable::WriteRandomItem);
  };
  const std::string id = absl::StrCat("item-", random_.Below(8));
  Item item = IndexedKey(id, random_.Between(1, random_.Chance(0.6) ? 3 : 40));
  const AttributeValue color = AttributeValue::String(absl::StrCat("color-", random_.Below(6)));
  client::Connection& client = world_.administration();
  const uint64_t kind = random_.Below(10);
  if (kind < 2) return client.RemoveAsync(kIndexedTable, item, {}, done);
  if (kind < 5) {
    WriteOptions options;
    options.values.Set(":color", color);
    return client.UpdateAsync(kIndexedTable, item, "SET color = :color", options, done);
  }
  if (random_.Chance(0.8)) item.Set("color", color);
  if (random_.Chance(0.8)) item.Set("size", WholeNumber(random_.Between(1, 3)));
  if (random_.Chance(0.9)) item.Set("weight", WholeNumber(random_.Between(1, 1000)));
  client.PutAsync(kIndexedTable, item, {}, done);
}

void IndexedTable::CacheRandomPage() {
  const int reader = static_cast<int>(random_.Below(world_.options().clients));
  if (!world_.ClientRuns(reader)) return;
  const QueryOptions queries[] = {
      QueryWhere("id", "expiring"),
      QueryWhere("id", absl::StrCat("item-", random_.Below(8)), "local"),
      QueryWhere("color", absl::StrCat("color-", random_.Below(6)), "by-color")};
  QueryOptions query = queries[random_.Below(std::size(queries))];
  query.limit = 3;
  CachePage(world_.connection(reader), kIndexedTable, query);
}

// Puts an item that has expired. Most are then put again with a time far ahead, which races with
// their deletion.
void IndexedTable::WriteExpiringItem() {
  if (is_stopped_) return;
  ++under_way_;
  CacheRandomPage();
  const int64_t n = ++last_expiring_;
  Item item = IndexedKey("expiring", n);
  item.Set("color", AttributeValue::String("grey"));
  item.Set("until", WholeNumber(kLongExpired));
  world_.administration().PutAsync(
      kIndexedTable, item, {}, [this, n, item](const absl::StatusOr<WriteResult>& put) mutable {
        if (!put.ok() || random_.Chance(0.2)) {
          Finished(put.status(), &IndexedTable::WriteExpiringItem);
          return;
        }
        item.Set("until", WholeNumber(kFarAhead));
        world_.administration().PutAsync(
            kIndexedTable, item, {}, [this, n](const absl::StatusOr<WriteResult>& extended) {
              if (Finished(extended.status(), &IndexedTable::WriteExpiringItem))
                extended_.insert(n);
            });
      });
}

void IndexedTable::ChangeIndex() {
  const auto table = world_.administration().DescribeTable(kIndexedTable);
  if (!table.ok()) return;
  const bool exists = std::ranges::any_of(table->indexes, [](const IndexDescription& index) {
    return index.definition.name == kChangingIndex;
  });
  if (exists && random_.Chance(0.6)) return;
  catalog::UpdateTableRequest request;
  request.set_name(std::string(kIndexedTable));
  if (exists) {
    request.add_delete_indexes(kChangingIndex);
  } else {
    catalog::Index& index = *request.add_create_indexes();
    index.set_name(kChangingIndex);
    index.set_global(true);
    catalog::KeyAttribute& key = *index.add_partition_key();
    key.set_name("weight");
    key.set_type(catalog::KEY_TYPE_NUMBER);
    index.set_projection(catalog::PROJECTION_KEYS_ONLY);
  }
  if (world_.administration().Administer<catalog::TableResponse>("UpdateTable", request).ok()) {
    ++counts_[exists ? "indexes: index dropped" : "indexes: index added"];
  }
}

absl::StatusOr<std::vector<Item>> IndexedTable::ScanAll(const std::string& index) {
  std::vector<Item> items;
  QueryOptions options{.limit = 200, .index = index};
  do {
    ASSIGN_OR_RETURN(const QueryPage page, world_.administration().Scan(kIndexedTable, options));
    items.insert(items.end(), page.items.begin(), page.items.end());
    options.start_key = page.last_key;
  } while (!options.start_key.empty());
  return items;
}

bool IndexedTable::CheckExpiry(const std::vector<Item>& items, std::string* why_not) {
  std::set<int64_t> missing = extended_;
  size_t expired = 0;
  for (const Item& item : items) {
    const AttributeValue* until = item.Find("until");
    int64_t n = 0;
    if (until == nullptr || !item.Find("n")->number().ToInt64(&n)) continue;
    missing.erase(n);
    if (*until == WholeNumber(kLongExpired)) ++expired;
  }
  if (!missing.empty())
    world_.Violation(absl::StrCat("expiry: item ", *missing.begin(), " was extended, and is gone"));
  *why_not = absl::StrCat(expired, " expired items remain");
  return expired == 0;
}

bool IndexedTable::Check(std::string* why_not) {
  if (!has_table_) return true;
  *why_not = "writes are under way";
  if (under_way_ > 0) return false;
  const auto table = world_.administration().DescribeTable(kIndexedTable);
  const auto items = ScanAll("");
  *why_not = absl::StrCat(table.status().ToString(), "; ", items.status().ToString());
  if (!table.ok() || !items.ok() || !CheckExpiry(*items, why_not)) return false;
  for (const IndexDescription& index : table->indexes) {
    const std::string& name = index.definition.name;
    *why_not = absl::StrCat("index ", name, " is not active");
    if (index.state != IndexState::kActive) return false;
    const auto entries = ScanAll(name);
    const std::string difference =
        entries.ok() ? FirstDifference(ExpectedEntries(index.definition, *items), *entries)
                     : entries.status().ToString();
    *why_not = absl::StrCat("index ", name, ": ", difference);
    if (!difference.empty()) return false;
    counts_["indexes: entry compared"] += entries->size();
  }
  return searched_.Check(why_not);
}

}  // namespace ringleader::simulation
