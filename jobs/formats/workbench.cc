#include "jobs/formats/workbench.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "jobs/formats/json_outline.h"
#include "jobs/formats/json_records.h"
#include "model/item_codec.h"
#include "simdjson.h"

namespace ringleader::records {
namespace {

absl::StatusOr<absl::string_view> ChooseModelTable(absl::string_view model,
                                                   const std::string& name) {
  const std::vector<absl::string_view> tables =
      JsonElements(FindMember(JsonMembers(model), "DataModel"));
  std::vector<std::string> names;
  for (const absl::string_view table : tables) {
    names.emplace_back(FindMember(JsonMembers(table), "TableName"));
    if (tables.size() == 1 || names.back() == absl::StrCat("\"", name, "\"")) return table;
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "the Workbench model has the tables [",
      model::Readable(absl::StrJoin(names, ", ").substr(0, 300)), "], and none is named ", name));
}

// Workbench stores a map or a list as its user has typed it: also as plain JSON, or wrapped twice.
absl::StatusOr<model::AttributeValue> ValueOfModel(absl::string_view json) {
  absl::StatusOr<model::AttributeValue> value = model::ValueFromJson(json);
  const std::vector<JsonMember> members = JsonMembers(json);
  if (value.ok() || members.size() != 1) return value;
  const auto& [type, content] = members[0];
  if (type != "M" && type != "L") return value;
  absl::StatusOr<model::AttributeValue> inner = model::ValueFromJson(content);
  if (inner.ok() && model::TypeName(inner->type()) == type) return inner;
  ASSIGN_OR_RETURN(const model::Item plain, model::ItemFromPlainJson(json));
  return model::TypeName(plain.begin()->value.type()) == type ? plain.begin()->value : value;
}

absl::StatusOr<model::Item> ItemOfLooseModel(absl::string_view json) {
  std::string typed;
  for (const JsonMember& member : JsonMembers(json)) {
    ASSIGN_OR_RETURN(const model::AttributeValue value, ValueOfModel(member.value));
    absl::StrAppend(&typed, typed.empty() ? "{\"" : ",\"", member.name, "\":");
    model::AppendJson(value, &typed);
  }
  return model::ItemFromJson(typed + "}");
}

class WorkbenchReader : public RecordReader {
 public:
  explicit WorkbenchReader(TextInput text) : text_(std::move(text)), line_(text_.line()) {}

  absl::Status FindItems(const ReadOptions& options) {
    const std::optional<size_t> length = BufferValue(text_, options.record_bytes_max);
    if (!length.has_value()) {
      RETURN_IF_ERROR(text_.status());
      return absl::InvalidArgumentError(absl::StrCat(
          "the Workbench model is truncated or longer than ", options.record_bytes_max, " bytes"));
    }
    // The outline ends a list at a syntax error, which would drop the items after it.
    simdjson::dom::parser parser;
    if (const auto error = parser.parse(text_.text().data(), *length).error()) {
      return absl::InvalidArgumentError(
          absl::StrCat("the Workbench model is not valid JSON: ", simdjson::error_message(error)));
    }
    unskipped_ = *length;
    warn_ = options.warn;
    ASSIGN_OR_RETURN(const absl::string_view table, ChooseModelTable(text_.text(), options.table));
    for (const JsonMember& member : JsonMembers(table)) {
      if (member.name == "TableData") AddItems(member.value);
      if (member.name != "TableFacets") continue;
      for (const absl::string_view facet : JsonElements(member.value))
        AddItems(FindMember(JsonMembers(facet), "TableData"));
    }
    counted_to_ = text_.text().data();
    return absl::OkStatus();
  }

  absl::StatusOr<std::optional<Record>> Next() override {
    if (next_ == items_.size()) {
      text_.Skip(std::exchange(unskipped_, 0));
      if (text_.SkipSpace())
        return absl::InvalidArgumentError("other text follows the Workbench model");
      RETURN_IF_ERROR(text_.status());
      return std::nullopt;
    }
    const absl::string_view item = items_[next_++];
    line_ += std::count(std::exchange(counted_to_, item.data()), item.data(), '\n');
    absl::StatusOr<model::Item> typed = model::ItemFromJson(item);
    if (typed.ok()) return Record{line_, std::move(typed)};
    absl::StatusOr<model::Item> loose = ItemOfLooseModel(item);
    if (loose.ok() && !std::exchange(has_warned_, true))
      warn_(line_, "a map or a list that is not DynamoDB JSON is unwrapped or read as plain JSON");
    return Record{line_, std::move(loose.ok() ? loose : typed)};
  }

 private:
  void AddItems(absl::string_view list) {
    for (const absl::string_view item : JsonElements(list)) items_.push_back(item);
  }

  TextInput text_;
  decltype(ReadOptions::warn) warn_;
  bool has_warned_ = false;
  std::vector<absl::string_view> items_;  // in the order of the text
  size_t next_ = 0;
  size_t unskipped_ = 0;  // the bytes of the model that `text_` still buffers
  uint64_t line_;
  const char* counted_to_ = nullptr;
};

}  // namespace

bool StartsWorkbenchModel(TextInput& text, const ReadOptions& options) {
  if (text.text()[0] != '{') return false;
  BufferValue(text, options.record_bytes_max);
  const std::vector<JsonMember> members = JsonMembers(text.text());
  return FindMember(members, options.partition_key).empty() &&
         absl::StartsWith(FindMember(members, "DataModel"), "[");
}

absl::StatusOr<std::unique_ptr<RecordReader>> NewWorkbenchReader(TextInput text,
                                                                 const ReadOptions& options) {
  auto reader = std::make_unique<WorkbenchReader>(std::move(text));
  RETURN_IF_ERROR(reader->FindItems(options));
  return reader;
}

}  // namespace ringleader::records
