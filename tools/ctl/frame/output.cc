#include "ctl/frame/output.h"

#include <algorithm>
#include <cstdio>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "common/base/check.h"
#include "google/protobuf/util/json_util.h"
#include "model/json/writer.h"

namespace ringleader::ctl {

void Table::Add(std::vector<std::string> cells) {
  CHECK_EQ(cells.size(), columns_.size());
  rows_.push_back(std::move(cells));
}

void Table::SetHeading(absl::string_view column, absl::string_view heading) {
  const auto found = std::find(columns_.begin(), columns_.end(), column);
  CHECK(found != columns_.end());
  headings_[static_cast<size_t>(found - columns_.begin())] = std::string(heading);
}

void Table::DropIfEmpty(absl::string_view column) {
  const auto found = std::find(columns_.begin(), columns_.end(), column);
  CHECK(found != columns_.end());
  const auto place = found - columns_.begin();
  if (!std::ranges::all_of(rows_, [place](const auto& row) { return row.begin()[place].empty(); }))
    return;
  columns_.erase(found);
  headings_.erase(headings_.begin() + place);
  for (auto& row : rows_) row.erase(row.begin() + place);
}

std::string Table::Text() const {
  std::vector<size_t> widths;
  for (const std::string& heading : headings_) widths.push_back(heading.size());
  for (const auto& row : rows_) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  const auto append = [&](const std::vector<std::string>& cells, bool is_header) {
    for (size_t i = 0; i < cells.size(); ++i) {
      const std::string cell = is_header ? absl::AsciiStrToUpper(cells[i]) : cells[i];
      text.append(cell);
      if (i + 1 < cells.size()) text.append(widths[i] - cell.size() + 2, ' ');
    }
    text.push_back('\n');
  };
  append(headings_, true);
  for (const auto& row : rows_) append(row, false);
  return text;
}

std::string Table::Json() const {
  std::string text = "[";
  for (size_t r = 0; r < rows_.size(); ++r) {
    auto row = model::JsonWriter::Spaced();
    for (size_t i = 0; i < columns_.size(); ++i) row.Text(columns_[i], rows_[r][i]);
    text.append(r == 0 ? "\n " : ",\n ").append(row.Finish());
  }
  text.append(rows_.empty() ? "]\n" : "\n]\n");
  return text;
}

std::string MessageJson(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = true;
#else
  options.always_print_primitive_fields = true;
#endif
  options.preserve_proto_field_names = true;
  std::string text;
  CHECK(google::protobuf::util::MessageToJsonString(message, &text, options).ok());
  text.push_back('\n');
  return text;
}

std::string ErrorJson(absl::string_view kind, absl::string_view message) {
  return model::JsonWriter::Spaced().Text("error", kind).Text("message", message).Line();
}

std::string MillisecondTimeText(int64_t time_us) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMicros(time_us),
                          absl::UTCTimeZone());
}

void Print(absl::string_view text) { std::fwrite(text.data(), 1, text.size(), stdout); }

}  // namespace ringleader::ctl
