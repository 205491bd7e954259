#include "common/env/text_file.h"

#include <iconv.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"

namespace ringleader {
namespace {

// UTF-16 of Latin letters is also valid UTF-8, but no text begins with a zero among these bytes.
constexpr size_t kNonZeroBytes = 4;

absl::StatusOr<std::string> DecodeText(absl::string_view bytes, absl::string_view path) {
  TextDecoder decoder;
  std::string text = decoder.Decode(bytes);
  text += decoder.Decode("");
  if (!decoder.status().ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, ": ", decoder.status().message(), "; save the file as UTF-8"));
  }
  absl::StrReplaceAll({{"\r\r\n", "\n"}, {"\r\n", "\n"}, {"\r", "\n"}}, &text);
  // Concatenated files, such as a key and its certificate, have a mark each.
  return absl::StrReplaceAll(absl::StripPrefix(text, kUtf8Mark),
                             {{absl::StrCat("\n", kUtf8Mark), "\n"}});
}

}  // namespace

TextDecoder::TextDecoder(std::string encoding) : encoding_(std::move(encoding)) {
  auto* const converter = iconv_open("UTF-8", encoding_.c_str());
  if (reinterpret_cast<intptr_t>(converter) != -1) converter_.reset(converter, iconv_close);
  // An empty name would select the encoding of the locale.
  if (converter_ != nullptr && !encoding_.empty()) return;
  status_ = absl::NotFoundError(
      absl::StrCat("this system has no encoding '", encoding_, "'; `iconv --list` shows them"));
}

void TextDecoder::Fail() {
  status_ = absl::InvalidArgumentError(absl::StrCat(
      "line ", 1 + std::max(line_feeds_, carriage_returns_), " is not ", encoding_, " text"));
}

std::string TextDecoder::Decode(absl::string_view bytes) {
  if (!status_.ok()) return "";
  rest_.append(bytes.data(), bytes.size());
  char* from = rest_.data();
  size_t left = rest_.size();
  std::string text;
  int error = E2BIG;
  while (error == E2BIG) {
    size_t room = left + 64;
    text.resize(text.size() + room);
    char* to = text.data() + text.size() - room;
    // Without input, iconv releases a character that it has held back for a combining one.
    const size_t result =
        iconv(converter_.get(), bytes.empty() ? nullptr : &from, &left, &to, &room);
    error = result == static_cast<size_t>(-1) ? errno : 0;
    text.resize(text.size() - room);
  }
  rest_.erase(0, rest_.size() - left);
  const size_t zero = decoded_bytes_ < kNonZeroBytes ? text.find('\0') : std::string::npos;
  const bool begins_with_zero = zero != std::string::npos && decoded_bytes_ + zero < kNonZeroBytes;
  if (begins_with_zero) text.clear();
  decoded_bytes_ += text.size();
  line_feeds_ += std::ranges::count(text, '\n');
  carriage_returns_ += std::ranges::count(text, '\r');
  if (error == EILSEQ || begins_with_zero || (bytes.empty() && !rest_.empty())) Fail();
  return text;
}

absl::StatusOr<std::string> ReadTextFile(FileSystem& file_system, absl::string_view path,
                                         uint64_t bytes_max) {
  ASSIGN_OR_RETURN(const std::string bytes, ReadFile(file_system, path, bytes_max));
  return DecodeText(bytes, path);
}

absl::StatusOr<std::string> ReadTextStream(const std::string& path, uint64_t bytes_max) {
  std::string bytes(bytes_max + 1, '\0');
  std::ifstream file(path);
  file.read(bytes.data(), std::ssize(bytes));
  if (!file.is_open() || file.bad())
    return absl::NotFoundError(absl::StrCat(path, ": can't be read: ", std::strerror(errno)));
  bytes.resize(static_cast<size_t>(file.gcount()));
  if (bytes.size() > bytes_max)
    return absl::OutOfRangeError(absl::StrCat(path, ": the file exceeds ", bytes_max, " bytes"));
  return DecodeText(bytes, path);
}

}  // namespace ringleader
