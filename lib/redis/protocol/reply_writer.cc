#include "redis/protocol/reply_writer.h"

#include <algorithm>
#include <charconv>

#include "absl/strings/str_cat.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {

void ReplyWriter::Header(char type, int64_t number) {
  char text[24] = {type};
  char* end = std::to_chars(text + 1, text + sizeof(text) - 2, number).ptr;
  *end++ = '\r';
  *end++ = '\n';
  output_.append(text, static_cast<size_t>(end - text));
}

void ReplyWriter::Line(char type, absl::string_view text) {
  if (has_overflowed()) return;
  output_.push_back(type);
  for (const char byte : text) output_.push_back(byte == '\r' || byte == '\n' ? ' ' : byte);
  output_ += "\r\n";
}

void ReplyWriter::Bulk(absl::string_view bytes) {
  if (has_overflowed()) return;
  Header('$', static_cast<int64_t>(bytes.size()));
  // Without this, the line's end would make the string copy a large value once more.
  if (const size_t size = output_.size() + bytes.size() + 2; size > output_.capacity())
    output_.reserve(std::max(size, 2 * output_.capacity()));
  output_.append(bytes.data(), bytes.size());
  output_ += "\r\n";
}

void ReplyWriter::Verbatim(absl::string_view text, absl::string_view format) {
  if (!is_resp3()) return Bulk(text);
  absl::StrAppend(&output_, "=", text.size() + 4, "\r\n", format, ":", text, "\r\n");
}

void ReplyWriter::Double(double number) { DoubleText(FormatDouble(number)); }

void ReplyWriter::Boolean(bool value) {
  is_resp3() ? Line('#', value ? "t" : "f") : Integer(value ? 1 : 0);
}

void ReplyWriter::Map(size_t pairs) {
  is_resp3() ? Header('%', static_cast<int64_t>(pairs)) : Array(2 * pairs);
}

void ReplyWriter::Pair() {
  if (is_resp3()) Array(2);
}

}  // namespace ringleader::redis
