#include "jobs/formats/json_records.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"
#include "jobs/formats/json_item.h"
#include "jobs/formats/json_outline.h"
#include "jobs/formats/key_exports.h"

namespace ringleader::records {
namespace {

constexpr int kProbedLinesMax = 1000;
constexpr size_t kProbedListBytes = 4096;
constexpr size_t kNestedListsMax = 3;
constexpr int kKeyWarningsMax = 10;

bool IsWriteRequestList(absl::string_view value) {
  if (!absl::ConsumePrefix(&value, "[")) return false;
  const std::vector<JsonMember> first = JsonMembers(value.substr(0, kProbedListBytes));
  return !first.empty() && (first[0].name == "PutRequest" || first[0].name == "DeleteRequest");
}

bool HoldsItems(const JsonMember& member, const ReadOptions& options) {
  if (member.name == kEtcdListName && TakesExportedKeys(options) &&
      absl::StartsWith(member.value, "["))
    return true;
  if (member.name == "RequestItems") return absl::StartsWith(member.value, "{");
  return (member.name == "Items" && absl::StartsWith(member.value, "[")) ||
         IsWriteRequestList(member.value);
}

// An object with the table's key is an item, whatever else it holds.
bool IsListEnvelope(absl::string_view text, const ReadOptions& options) {
  const std::vector<JsonMember> members = JsonMembers(text);
  return FindMember(members, options.partition_key).empty() &&
         std::ranges::any_of(
             members, [&options](const JsonMember& member) { return HoldsItems(member, options); });
}

// Takes an item out of the envelopes of DynamoDB's exports and write requests.
class JsonRecordParser {
 public:
  explicit JsonRecordParser(ReadOptions options) : options_(std::move(options)) {}

  // Returns nothing for a record that is left out.
  std::optional<Record> Parse(uint64_t line, absl::string_view json) {
    if (auto key = TakesExportedKeys(options_) ? ParseExportedKey(json) : std::nullopt) {
      if (!key->warning.empty() && ++key_warnings_ <= kKeyWarningsMax) {
        options_.warn(line, key->warning + (key_warnings_ == kKeyWarningsMax
                                                ? "; further such keys are not named"
                                                : ""));
      }
      if (key->is_left_out) return std::nullopt;
      return Record{.line = line, .item = std::move(key->item), .consul_value = key->consul_value};
    }
    Record record{.line = line, .item = model::Item()};
    bool is_mixed = false;
    record.item = ParseJsonItem(Unwrap(json, record.deletes), options_.notation, &is_mixed);
    if (TakesExportedKeys(options_) && record.item.ok()) CheckPlainKey(json, record);
    if (is_mixed && !std::exchange(has_warned_, true)) {
      options_.warn(line,
                    "an attribute looks like DynamoDB JSON, but the item is plain JSON, so it is "
                    "stored as a map; "
                    "`--notation dynamodb` or `--notation plain` forces either reading");
    }
    return record;
  }

  const ReadOptions& options() const { return options_; }

 private:
  void CheckPlainKey(absl::string_view json, Record& record) {
    if (record.item->Find("header") != nullptr && IsEmptyEtcdExport(json)) {
      record.item = absl::InvalidArgumentError(
          "this export of etcd has no keys; check the prefix that `etcdctl get` was given");
    } else if (!has_warned_of_base64_ && MayBeExportedKey(*record.item) &&
               absl::StartsWith(FindMember(JsonMembers(json), "value"), "\"")) {
      has_warned_of_base64_ = true;
      options_.warn(record.line,
                    "the value is stored as text, but `consul kv import` would decode it as "
                    "Base64. To decode it, add \"flags\": 0 to each record; to keep the text "
                    "without this warning, add `--notation plain`");
    }
  }

  absl::string_view Unwrap(absl::string_view json, bool& deletes) const {
    if (!absl::StrContains(json, "\"Item\"") && !absl::StrContains(json, "\"Key")) return json;
    const std::vector<JsonMember> members = JsonMembers(json);
    if (!FindMember(members, options_.partition_key).empty() ||
        JsonValueLength(json) != json.size())
      return json;
    const auto inner = [&members](absl::string_view outer, absl::string_view name) {
      return FindMember(JsonMembers(FindMember(members, outer)), name);
    };
    for (const absl::string_view item :
         {FindMember(members, "Item"), FindMember(members, "NewImage"),
          inner("PutRequest", "Item")}) {
      if (!item.empty()) return item;
    }
    for (const absl::string_view key :
         {FindMember(members, "Keys"), inner("DeleteRequest", "Key")}) {
      deletes = !key.empty();
      if (deletes) return key;
    }
    return json;
  }

  const ReadOptions options_;
  bool has_warned_ = false;
  bool has_warned_of_base64_ = false;
  int64_t key_warnings_ = 0;
};

class JsonLinesReader : public RecordReader {
 public:
  JsonLinesReader(TextInput text, ReadOptions options)
      : text_(std::move(text)), parser_(std::move(options)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    while (text_.SkipSpace()) {
      ASSIGN_OR_RETURN(std::optional<Record> record, TakeRecord());
      if (record.has_value()) return record;
    }
    RETURN_IF_ERROR(text_.status());
    return std::nullopt;
  }

 private:
  // Returns nothing if the record is left out, or has to be read again.
  absl::StatusOr<std::optional<Record>> TakeRecord() {
    const size_t bytes_max = parser_.options().record_bytes_max;
    if (const size_t length = shares_lines_ ? SharedLineRecord() : 0; length > 0) {
      std::optional<Record> first = parser_.Parse(text_.line(), text_.text().substr(0, length));
      text_.Skip(length);
      return first;
    }
    const size_t end = text_.FindLineEnd(0, bytes_max);
    if (end == text_.text().size()) RETURN_IF_ERROR(text_.status());
    std::optional<Record> record =
        end <= bytes_max
            ? parser_.Parse(text_.line(),
                            absl::StripTrailingAsciiWhitespace(text_.text().substr(0, end)))
            : Record{text_.line(), absl::InvalidArgumentError(absl::StrCat(
                                       "a line exceeds the limit of ", bytes_max, " bytes"))};
    if (record.has_value() && !record->item.ok() && !std::exchange(shares_lines_, true))
      return std::nullopt;
    text_.SkipLine();
    return record;
  }

  // Returns the length of the next object if another follows on its line, and otherwise 0.
  size_t SharedLineRecord() {
    const size_t bytes_max = parser_.options().record_bytes_max;
    for (size_t window = kProbedListBytes; text_.text()[0] == '{'; window *= 2) {
      while (text_.text().size() < window && !absl::StrContains(text_.text(), '\n') &&
             text_.Fill()) {
      }
      absl::string_view line = text_.text().substr(0, window);
      line = line.substr(0, line.find('\n'));
      const size_t length = JsonValueLength(line).value_or(line.size());
      const absl::string_view rest = absl::StripLeadingAsciiWhitespace(line.substr(length));
      if (!rest.empty()) return rest[0] == '{' && length <= bytes_max ? length : 0;
      if (line.size() < window || window >= bytes_max) break;
    }
    return 0;
  }

  TextInput text_;
  JsonRecordParser parser_;
  bool shares_lines_ = false;  // a line has not been one item, so lines may hold several
};

class JsonDocumentReader : public RecordReader {
 public:
  JsonDocumentReader(TextInput text, ReadOptions options)
      : text_(std::move(text)), parser_(std::move(options)) {}

  absl::StatusOr<std::optional<Record>> Next() override {
    while (text_.SkipSpace()) {
      const char next = text_.text()[0];
      if (!closers_.empty() && (next == ',' || next == closers_.back())) {
        if (next != ',') closers_.pop_back();
        text_.Skip(1);
      } else if (closers_.ends_with('}')) {
        RETURN_IF_ERROR(EnterOrSkipMember());
      } else if (closers_.empty() && next == '[') {
        Enter();
      } else {
        const std::optional<size_t> length = BufferValue(text_, parser_.options().record_bytes_max);
        if (closers_.empty() && IsListEnvelope(text_.text(), parser_.options())) {
          Enter();
          continue;
        }
        if (!length.has_value()) return Malformed();
        std::optional<Record> record = parser_.Parse(text_.line(), text_.text().substr(0, *length));
        text_.Skip(*length);
        if (record.has_value()) return record;
      }
    }
    if (!closers_.empty()) return Malformed();
    RETURN_IF_ERROR(text_.status());
    return std::nullopt;
  }

 private:
  void Enter() {
    closers_ += text_.text()[0] == '[' ? ']' : '}';
    text_.Skip(1);
  }

  absl::Status Malformed() const {
    RETURN_IF_ERROR(text_.status());
    return absl::InvalidArgumentError(absl::StrCat("the JSON at line ", text_.line(),
                                                   " is truncated, malformed, or longer than ",
                                                   parser_.options().record_bytes_max, " bytes"));
  }

  absl::Status EnterOrSkipMember() {
    std::optional<size_t> length = BufferValue(text_, kProbedListBytes);
    if (!length.has_value() || text_.text()[0] != '"') return Malformed();
    const std::string name(text_.text().substr(1, *length - 2));
    text_.Skip(*length);
    if (!text_.SkipSpace() || text_.text()[0] != ':') return Malformed();
    text_.Skip(1);
    text_.SkipSpace();
    while (text_.text().size() < kProbedListBytes && text_.Fill()) {
    }
    if (closers_.size() < kNestedListsMax && HoldsItems({name, text_.text()}, parser_.options())) {
      if (IsWriteRequestList(text_.text()) && !table_.empty() && table_ != name) {
        return absl::InvalidArgumentError(
            absl::StrCat("it also has requests for another table, at line ", text_.line()));
      }
      if (IsWriteRequestList(text_.text())) table_ = name;
      Enter();
      return absl::OkStatus();
    }
    length = BufferValue(text_, parser_.options().record_bytes_max);
    if (!length.has_value()) return Malformed();
    const absl::string_view value = text_.text().substr(0, *length);
    const bool has_more =
        ((name == "LastEvaluatedKey" || name == "NextToken") && value != "null") ||
        (name == "more" && value == "true" && TakesExportedKeys(parser_.options()));
    if (has_more && !parser_.options().has_next_page) {
      parser_.options().warn(text_.line(),
                             "this is one page of a scan; the source table may have more items");
    }
    text_.Skip(*length);
    return absl::OkStatus();
  }

  TextInput text_;
  JsonRecordParser parser_;
  std::string closers_;  // of the open lists and envelopes
  std::string table_;    // that the write requests name
};

}  // namespace

std::optional<size_t> BufferValue(TextInput& text, size_t bytes_max) {
  for (;;) {
    const std::optional<size_t> length = JsonValueLength(text.text());
    const size_t size = text.text().size();
    if (length.has_value()) return *length <= bytes_max ? length : std::nullopt;
    if (size > bytes_max || !text.Fill()) return std::nullopt;
    // Long values are rescanned only a few times.
    while (size > 64 * kProbedListBytes && text.text().size() < std::min(2 * size, bytes_max) &&
           text.Fill()) {
    }
  }
}

bool StartsJsonDocument(TextInput& text, const ReadOptions& options) {
  if (text.text()[0] == '[') {
    while (text.text().size() < kProbedListBytes && text.Fill()) {
    }
    const absl::string_view rest = absl::StripLeadingAsciiWhitespace(text.text().substr(1));
    return absl::StartsWith(rest, "{") || absl::StartsWith(rest, "]");
  }
  if (text.text()[0] != '{') return false;
  const std::optional<size_t> length = BufferValue(text, options.record_bytes_max);
  if (IsListEnvelope(text.text(), options)) return true;
  const absl::string_view first = text.text().substr(0, length.value_or(0));
  return absl::StrContains(first, '\n') && model::ItemFromPlainJson(first).ok();
}

std::unique_ptr<RecordReader> NewJsonDocumentReader(TextInput text, ReadOptions options) {
  return std::make_unique<JsonDocumentReader>(std::move(text), std::move(options));
}

bool HasJsonLines(TextInput& text, const ReadOptions& options) {
  size_t start = 0;
  for (int line = 0; line < kProbedLinesMax && start <= options.record_bytes_max; ++line) {
    const size_t end = text.FindLineEnd(start, options.record_bytes_max);
    if (absl::StartsWith(text.text().substr(start, end - start), "{")) return true;
    if (end == text.text().size()) break;
    start = end + 1;
  }
  return false;
}

std::unique_ptr<RecordReader> NewJsonLinesReader(TextInput text, ReadOptions options) {
  return std::make_unique<JsonLinesReader>(std::move(text), std::move(options));
}

}  // namespace ringleader::records
