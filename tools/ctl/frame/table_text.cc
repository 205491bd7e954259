#include "ctl/frame/table_text.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "ctl/frame/item_text.h"
#include "ctl/frame/output.h"

namespace ringleader::ctl {
namespace {

// In the order of VectorDistance.
constexpr absl::string_view kDistanceNames[] = {"cosine", "euclidean", "dot-product"};

absl::Status ParseVectorPart(absl::string_view part, VectorDefinition& vector) {
  if (absl::ConsumePrefix(&part, "vector=")) {
    vector.attribute = std::string(part);
  } else if (absl::ConsumePrefix(&part, "dimensions=")) {
    if (!absl::SimpleAtoi(part, &vector.dimensions))
      return absl::InvalidArgumentError("dimensions= takes a positive integer");
  } else if (absl::ConsumePrefix(&part, "distance=")) {
    const auto* const name = absl::c_find(kDistanceNames, part);
    if (name == std::end(kDistanceNames))
      return absl::InvalidArgumentError("distance= takes cosine, euclidean or dot-product");
    vector.distance = static_cast<VectorDistance>(name - kDistanceNames);
  } else if (absl::ConsumePrefix(&part, "filter=")) {
    ASSIGN_OR_RETURN(vector.filters.emplace_back(), ParseKeyAttribute(part));
  } else {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", part,
        "' is not vector=, dimensions=, distance=, key=, filter=, include= or keys-only"));
  }
  return absl::OkStatus();
}

// Completes `index`, which has its kind, and an empty `vector` if it is a vector index.
absl::StatusOr<IndexDefinition> ParseIndex(absl::string_view text, IndexDefinition index) {
  const IndexKind kind = index.kind;
  const bool is_vector = index.vector.has_value();
  const auto malformed = [&](absl::string_view cause) {
    const char* const example = is_vector ? "similar,vector=embedding,dimensions=768"
                                : kind == IndexKind::kGlobal ? "by_day,key=day:S,sort=total:N"
                                                             : "by_total,sort=total:N";
    return MakeError(ErrorKind::kValidation, absl::StrCat("index '", text, "': ", cause,
                                                          "; write, for example, ", example));
  };
  const std::vector<absl::string_view> parts = absl::StrSplit(text, ',');
  index.name = std::string(parts.front());
  for (size_t i = 1; i < parts.size(); ++i) {
    absl::string_view part = parts[i];
    if (absl::ConsumePrefix(&part, "key=")) {
      ASSIGN_OR_RETURN(index.partition_key.emplace_back(), ParseKeyAttribute(part));
    } else if (!is_vector && absl::ConsumePrefix(&part, "sort=")) {
      ASSIGN_OR_RETURN(index.sort_key.emplace_back(), ParseKeyAttribute(part));
    } else if (absl::ConsumePrefix(&part, "include=")) {
      index.non_key_attributes.emplace_back(part);
    } else if (part == "keys-only") {
      index.projection = ProjectionType::kKeysOnly;
    } else if (is_vector) {
      const absl::Status parsed = ParseVectorPart(part, *index.vector);
      if (!parsed.ok()) return malformed(parsed.message());
    } else {
      return malformed(absl::StrCat("'", part, "' is not key=, sort=, include= or keys-only"));
    }
  }
  if (is_vector && index.vector->attribute.empty()) return malformed("vector= is missing");
  if (is_vector && index.vector->dimensions == 0) return malformed("dimensions= is missing or 0");
  if (kind == IndexKind::kGlobal && !is_vector && index.partition_key.empty())
    return malformed("key= is missing");
  if (kind == IndexKind::kLocal && index.sort_key.empty()) return malformed("sort= is missing");
  if (index.non_key_attributes.empty()) return index;
  if (index.projection == ProjectionType::kKeysOnly)
    return malformed("include= contradicts keys-only");
  index.projection = ProjectionType::kInclude;
  return index;
}

std::string KeysText(const std::vector<model::KeyAttribute>& keys) {
  return absl::StrJoin(keys, ",", [](std::string* text, const model::KeyAttribute& key) {
    absl::StrAppend(text, key.name, ":", model::TypeName(key.type));
  });
}

std::string TableStateText(const TableDescription& table) {
  if (table.state == TableState::kCreating) return "being created";
  if (table.state == TableState::kDeleting) return "being deleted";
  return table.updating ? "being updated" : "active";
}

std::string IndexKindText(const IndexDefinition& index) {
  if (index.vector.has_value()) return "vector";
  return index.kind == IndexKind::kGlobal ? "global" : "local";
}

std::string IndexStateText(IndexState state) {
  if (state == IndexState::kActive) return "active";
  return state == IndexState::kBackfilling ? "backfilling" : "being deleted";
}

std::string ProjectionText(const IndexDefinition& index) {
  if (index.projection == ProjectionType::kAll) return "all";
  if (index.projection == ProjectionType::kKeysOnly) return "keys only";
  return absl::StrCat("keys and ", absl::StrJoin(index.non_key_attributes, ","));
}

std::string StreamText(StreamView view) {
  for (const auto& [name, each] : StreamViewNames()) {
    if (each == view) return name;
  }
  return "";
}

Table TableRow(const TableDescription& table) {
  Table row({"name", "id", "state", "partition key", "sort key", "items", "bytes",
             "expiry attribute", "protected", "stream"});
  row.Add({table.name, absl::StrCat(table.id), TableStateText(table),
           KeysText({table.key.partition}),
           table.key.sort.has_value() ? KeysText({*table.key.sort}) : "",
           absl::StrCat(table.size.items), absl::StrCat(table.size.bytes), table.expiry_attribute,
           table.deletion_protection ? "yes" : "no", StreamText(table.stream)});
  return row;
}

Table IndexRows(const TableDescription& table) {
  std::vector<std::string> columns = {"index",      "kind",  "state", "partition key", "sort key",
                                      "projection", "items", "bytes", "backfilled"};
  if (absl::c_any_of(table.indexes,
                     [](const auto& index) { return index.definition.vector.has_value(); }))
    columns.insert(columns.end(), {"vector", "dimensions", "distance", "filters"});
  Table rows(columns);
  for (const IndexDescription& index : table.indexes) {
    const IndexDefinition& definition = index.definition;
    const int percent = static_cast<int>(index.backfilled * 100);
    std::vector<std::string> cells = {
        definition.name,
        IndexKindText(definition),
        IndexStateText(index.state),
        KeysText(definition.partition_key),
        KeysText(definition.sort_key),
        ProjectionText(definition),
        absl::StrCat(index.size.items),
        absl::StrCat(index.size.bytes),
        index.state == IndexState::kBackfilling ? absl::StrCat(percent, "%") : "-"};
    if (const auto& vector = definition.vector; vector.has_value()) {
      cells.insert(cells.end(), {vector->attribute, absl::StrCat(vector->dimensions),
                                 std::string(kDistanceNames[static_cast<size_t>(vector->distance)]),
                                 KeysText(vector->filters)});
    }
    cells.resize(columns.size());
    rows.Add(std::move(cells));
  }
  return rows;
}

// Returns the text from which ParseIndex makes the index of a row.
std::string IndexTextOfRow(DescribedRow& row) {
  std::string text = row["index"];
  const auto add = [&text](const char* option, absl::string_view list) {
    for (const absl::string_view each : absl::StrSplit(list, ',', absl::SkipEmpty()))
      absl::StrAppend(&text, ",", option, "=", each);
  };
  add("key", row["partition key"]);
  add("sort", row["sort key"]);
  add("filter", row["filters"]);
  for (const char* const option : {"vector", "dimensions", "distance"}) add(option, row[option]);
  absl::string_view projection = row["projection"];
  if (absl::ConsumePrefix(&projection, "keys and ")) {
    add("include", projection);
  } else if (projection != "all") {
    absl::StrAppend(&text, ",", projection == "keys only" ? "keys-only" : projection);
  }
  return text;
}

}  // namespace

absl::StatusOr<std::vector<IndexDefinition>> ParseIndexes(const std::vector<std::string>& texts,
                                                          IndexKind kind) {
  std::vector<IndexDefinition> indexes;
  for (const std::string& text : texts) {
    ASSIGN_OR_RETURN(IndexDefinition index, ParseIndex(text, {.kind = kind}));
    indexes.push_back(std::move(index));
  }
  return indexes;
}

absl::Status AppendVectorIndexes(const std::vector<std::string>& texts,
                                 std::vector<IndexDefinition>& indexes) {
  for (const std::string& text : texts) {
    ASSIGN_OR_RETURN(IndexDefinition index,
                     ParseIndex(text, {.kind = IndexKind::kGlobal, .vector = VectorDefinition()}));
    indexes.push_back(std::move(index));
  }
  return absl::OkStatus();
}

absl::StatusOr<TableDescription> ParseDescription(DescribedRow table,
                                                  std::vector<DescribedRow> indexes) {
  TableDescription described{.name = table["name"], .key = {}};
  ASSIGN_OR_RETURN(described.key.partition, ParseKeyAttribute(table["partition key"]));
  if (!table["sort key"].empty()) {
    ASSIGN_OR_RETURN(described.key.sort, ParseKeyAttribute(table["sort key"]));
  }
  described.expiry_attribute = table["expiry attribute"];
  described.deletion_protection = table["protected"] == "yes";
  described.stream = StreamViewNames()[table["stream"]];
  if (StreamText(described.stream) != table["stream"])
    return MakeError(ErrorKind::kValidation, "no stream is named " + table["stream"]);
  for (DescribedRow& row : indexes) {
    IndexDefinition index{.kind = row["kind"] == "local" ? IndexKind::kLocal : IndexKind::kGlobal};
    if (row["kind"] == "vector") index.vector.emplace();
    IndexDescription& added = described.indexes.emplace_back();
    ASSIGN_OR_RETURN(added.definition, ParseIndex(IndexTextOfRow(row), std::move(index)));
    if (row["state"] == IndexStateText(IndexState::kDeleting)) added.state = IndexState::kDeleting;
  }
  return described;
}

std::map<std::string, StreamView> StreamViewNames() {
  return {{"keys-only", StreamView::kKeysOnly},
          {"new-image", StreamView::kNewImage},
          {"old-image", StreamView::kOldImage},
          {"new-and-old-images", StreamView::kNewAndOldImages}};
}

std::string DescriptionText(const TableDescription& table) {
  if (table.indexes.empty()) return TableRow(table).Text();
  return absl::StrCat(TableRow(table).Text(), "\n", IndexRows(table).Text());
}

std::string DescriptionJson(const TableDescription& table) {
  std::string json = TableRow(table).Json();
  const std::string indexes = IndexRows(table).Json();
  return json.insert(json.rfind('}'),
                     absl::StrCat(", \"indexes\": ", absl::StripSuffix(indexes, "\n")));
}

}  // namespace ringleader::ctl
