#include "ctl/tables/row_text.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "ctl/frame/item_text.h"
#include "model/json.h"

namespace ringleader::ctl {
namespace {

// Together these bound the padding of a table. A wider cell pushes the rest of its row to the
// right.
constexpr size_t kRowColumnsMax = 100;
constexpr size_t kColumnWidthMax = 60;

// Control characters would break the table, or act on the terminal.
std::string PrintableText(const std::string& text) {
  const auto is_control = [](unsigned char c) { return absl::ascii_iscntrl(c); };
  if (!text.empty() && std::none_of(text.begin(), text.end(), is_control)) return text;
  std::string quoted;
  model::AppendJsonString(text, &quoted);
  return quoted;
}

std::string CellOf(const model::AttributeValue* value) {
  if (value == nullptr) return "";
  if (value->is_string()) return PrintableText(value->string());
  model::Item wrapper;
  wrapper.Set("v", *value);
  const std::string json = ItemText(wrapper, /*is_dynamodb_json=*/false);
  const size_t begin = json.find_first_not_of(' ', json.find(':') + 1);
  return json.substr(begin, json.size() - begin - 1);
}

size_t CharactersOf(const std::string& text) {
  return static_cast<size_t>(
      std::count_if(text.begin(), text.end(), [](char c) { return (c & 0xc0) != 0x80; }));
}

std::string AlignedText(const std::vector<std::vector<std::string>>& lines) {
  std::vector<size_t> widths(lines.front().size());
  for (const auto& cells : lines) {
    for (size_t i = 0; i < cells.size(); ++i) {
      widths[i] = std::max(widths[i], std::min(CharactersOf(cells[i]), kColumnWidthMax));
    }
  }
  std::string text;
  for (const auto& cells : lines) {
    size_t padding = 0;
    for (size_t i = 0; i < cells.size(); ++i) {
      if (!cells[i].empty()) text.append(std::exchange(padding, 0), ' ').append(cells[i]);
      padding += widths[i] - std::min(CharactersOf(cells[i]), widths[i]) + 2;
    }
    text.push_back('\n');
  }
  return text;
}

}  // namespace

std::string RowsText(const std::vector<model::Item>& rows,
                     const std::vector<std::string>& leading) {
  std::set<std::string> names;
  for (const model::Item& row : rows) {
    for (const model::Attribute& attribute : row) names.insert(attribute.name);
  }
  if (names.empty()) return "";
  if (names.size() > kRowColumnsMax) {
    std::string text;
    for (const model::Item& row : rows) absl::StrAppend(&text, ItemText(row, false), "\n");
    return text;
  }
  std::vector<std::string> columns;
  for (const std::string& name : leading) {
    if (names.erase(name) > 0) columns.push_back(name);
  }
  columns.insert(columns.end(), names.begin(), names.end());
  std::vector<std::vector<std::string>> lines(rows.size() + 1);
  for (const std::string& column : columns) {
    lines.front().push_back(PrintableText(column));
    for (size_t i = 0; i < rows.size(); ++i) lines[i + 1].push_back(CellOf(rows[i].Find(column)));
  }
  return AlignedText(lines);
}

}  // namespace ringleader::ctl
