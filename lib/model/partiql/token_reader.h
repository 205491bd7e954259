// TokenReader splits PartiQL text into tokens and holds the parser's position among them.
// Thread-compatible.
#ifndef RINGLEADER_MODEL_PARTIQL_TOKEN_READER_H_
#define RINGLEADER_MODEL_PARTIQL_TOKEN_READER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace ringleader::model::partiql {

class TokenReader {
 public:
  enum class Kind : uint8_t {
    kWord,        // a keyword or a name without quotes
    kQuotedName,  // "name"
    kString,      // 'text'
    kNumber,
    kSymbol,
    kUnclosed,  // a quote or a comment that does not end
    kEnd,
  };

  // `text` outlives the reader.
  explicit TokenReader(absl::string_view text) : text_(text) { Advance(); }

  Kind kind() const { return kind_; }
  // Returns the offset just behind the current token.
  size_t end() const { return end_; }
  // Returns whether the current token is this symbol, or this keyword in any case.
  bool Is(absl::string_view spelling) const;
  // Consumes the current token if Is(spelling).
  bool Accept(absl::string_view spelling);
  absl::Status Expect(absl::string_view spelling);
  // Consumes the current token and returns its text without quotes.
  std::string Take();
  // Returns a syntax error that names the current token and its position.
  absl::Status Expected(absl::string_view wanted) const;
  // Returns the same, with DynamoDB's own `detail` for this kind of mistake.
  absl::Status Unexpected(absl::string_view detail, absl::string_view wanted) const;
  // Returns the current token's "line:column:length", as DynamoDB's messages have it.
  std::string Place() const;

 private:
  absl::string_view token() const { return text_.substr(begin_, end_ - begin_); }
  char At(size_t offset) const { return offset < text_.size() ? text_[offset] : '\0'; }
  std::string Explanation(absl::string_view wanted) const;
  void Advance();
  // Returns false at a comment that does not end.
  bool SkipSpace();
  Kind ScanQuoted(char quote);
  void ScanNumber();

  absl::string_view text_;
  Kind kind_ = Kind::kEnd;
  size_t begin_ = 0;
  size_t end_ = 0;
  size_t line_ = 1;  // of begin_
  size_t column_ = 1;
};

// Returns the length of the first statement of a script, including its semicolon. Returns nothing
// if there is no semicolon outside quotes and comments.
std::optional<size_t> FirstStatementLength(absl::string_view script);

// Returns whether `text` has nothing but space, comments and semicolons.
bool IsBlank(absl::string_view text);

}  // namespace ringleader::model::partiql

#endif  // RINGLEADER_MODEL_PARTIQL_TOKEN_READER_H_
