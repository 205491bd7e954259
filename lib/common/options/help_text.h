// Formats the --help output of every program: wrapped paragraphs and two-column lists.
#ifndef RINGLEADER_COMMON_OPTIONS_HELP_TEXT_H_
#define RINGLEADER_COMMON_OPTIONS_HELP_TEXT_H_

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader {

inline constexpr size_t kHelpColumns = 80;

// Returns `text` with exactly one full stop at its end. An empty text stays empty.
std::string Sentence(absl::string_view text);

// Breaks `text` at spaces into lines of at most kHelpColumns that start with `indent` spaces. Every
// line ends with a newline. A word that is longer than a line is not broken.
std::string WrapText(absl::string_view text, size_t indent);

// Returns one entry of a list of commands or options: `term`, and `text` wrapped in a second
// column. The text starts on the next line if the term is too long for the first column.
std::string HelpEntry(absl::string_view term, absl::string_view text);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_OPTIONS_HELP_TEXT_H_
