#include "common/options/help_text.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace ringleader {
namespace {

constexpr size_t kHelpTextColumn = 24;

}  // namespace

std::string Sentence(absl::string_view text) {
  return text.empty() ? "" : absl::StrCat(absl::StripSuffix(text, "."), ".");
}

std::string WrapText(absl::string_view text, size_t indent) {
  std::string wrapped;
  size_t column = 0;
  for (const absl::string_view word : absl::StrSplit(text, ' ', absl::SkipEmpty())) {
    if (column > 0 && column + 1 + word.size() > kHelpColumns) {
      wrapped.push_back('\n');
      column = 0;
    }
    const size_t spaces = column == 0 ? indent : 1;
    absl::StrAppend(&wrapped, std::string(spaces, ' '), word);
    column += spaces + word.size();
  }
  if (column > 0) wrapped.push_back('\n');
  return wrapped;
}

std::string HelpEntry(absl::string_view term, absl::string_view text) {
  const std::string first = absl::StrCat("  ", term);
  std::string entry = WrapText(text, kHelpTextColumn);
  if (entry.empty() || first.size() + 2 > kHelpTextColumn) return absl::StrCat(first, "\n", entry);
  return entry.replace(0, first.size(), first);
}

}  // namespace ringleader
