#include "jobs/formats/text_input.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "common/env/text_file.h"

namespace ringleader::records {
namespace {

constexpr size_t kHeadBytes = 4;

ReadBytes Decoded(const std::string& encoding, ReadBytes input) {
  return [input = std::move(input), decoder = TextDecoder(encoding),
          has_ended = false]() mutable -> absl::StatusOr<std::string> {
    while (decoder.status().ok() && !has_ended) {
      ASSIGN_OR_RETURN(const std::string bytes, input());
      has_ended = bytes.empty();
      if (std::string text = decoder.Decode(bytes); !text.empty()) return text;
    }
    if (decoder.status().ok()) return std::string();
    return absl::InvalidArgumentError(
        absl::StrCat(decoder.status().message(),
                     "; save the file as UTF-8, or name its encoding with `ringctl import "
                     "--encoding NAME`, such as utf-16, windows-1252 or cp932"));
  };
}

// If the first line ends in a lone carriage return, as on an old Mac, every line end becomes a line
// feed. In other files a carriage return may be data.
class LineEndConverter {
 public:
  explicit LineEndConverter(ReadBytes input) : input_(std::move(input)) {}

  absl::StatusOr<std::string> operator()() {
    RETURN_IF_ERROR(failure_);
    ASSIGN_OR_RETURN(std::string text, input_());
    if (converts_ == false) return text;
    // The next byte shows whether a carriage return stands alone.
    for (size_t size = 0;
         text.size() > size && text.back() == '\r' && text.size() < kRunBytesMax;) {
      size = text.size();
      const absl::StatusOr<std::string> more = input_();
      failure_ = more.status();
      text += more.value_or("");
    }
    const size_t end = text.find_first_of("\r\n");
    if (!converts_.has_value() && end != std::string::npos) {
      const size_t after = text.find_first_not_of('\r', end);
      converts_ = after == std::string::npos || text[after] != '\n';
    }
    return converts_ == true ? absl::StrReplaceAll(text, {{"\r\n", "\n"}, {"\r", "\n"}}) : text;
  }

 private:
  static constexpr size_t kRunBytesMax = 16 << 20;

  ReadBytes input_;
  std::optional<bool> converts_;
  absl::Status failure_;  // follows the text that was read before it
};

}  // namespace

TextInput::TextInput(ReadBytes input, const std::string& encoding) : input_(std::move(input)) {
  head_ = PeekHead();
  input_ = Decompressed(head_, std::move(input_));
  head_ = PeekHead();
  input_ = LineEndConverter(Decoded(encoding, std::move(input_)));
  has_byte_order_mark_ = absl::StartsWith(PeekHead(), kUtf8Mark);
  if (has_byte_order_mark_ && Fill()) Skip(kUtf8Mark.size());
}

std::string TextInput::PeekHead() {
  while (buffer_.size() < kHeadBytes && Fill()) {
  }
  std::string head = buffer_.substr(0, kHeadBytes);
  input_ = [first = std::exchange(buffer_, {}), has_ended = std::exchange(is_at_end_, false),
            status = std::exchange(status_, {}),
            rest = std::move(input_)]() mutable -> absl::StatusOr<std::string> {
    if (!first.empty()) return std::exchange(first, {});
    RETURN_IF_ERROR(status);
    return has_ended ? std::string() : rest();
  };
  return head;
}

bool TextInput::Fill() {
  if (is_at_end_) return false;
  const absl::StatusOr<std::string> more = input_();
  status_ = more.status();
  is_at_end_ = !more.ok() || more->empty();
  if (is_at_end_) return false;
  buffer_.erase(0, std::exchange(used_, 0));
  buffer_ += *more;
  return true;
}

size_t TextInput::FindLineEnd(size_t from, size_t limit) {
  for (;;) {
    if (const size_t end = text().find('\n', from); end != std::string::npos) return end;
    from = text().size();
    if (from > limit || !Fill()) return from;
  }
}

void TextInput::Skip(size_t bytes) {
  const absl::string_view skipped = text().substr(0, bytes);
  line_ += std::count(skipped.begin(), skipped.end(), '\n');
  used_ += skipped.size();
}

void TextInput::SkipLine() {
  const uint64_t current = line_;
  do {
    Skip(std::min(text().find('\n'), text().size()) + 1);
  } while (line_ == current && Fill());
}

bool TextInput::SkipSpace() {
  do {
    Skip(text().size() - absl::StripLeadingAsciiWhitespace(text()).size());
  } while (text().empty() && Fill());
  return !text().empty();
}

}  // namespace ringleader::records
