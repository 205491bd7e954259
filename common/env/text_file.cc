#include "common/env/text_file.h"

#include <iconv.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "common/base/status.h"

namespace ringleader {
namespace {

absl::StatusOr<std::string> DecodeText(std::string bytes, absl::string_view path) {
  if (const char* const encoding = Utf16EncodingOf(bytes)) {
    absl::StatusOr<std::string> text = ToUtf8(encoding, bytes);
    if (!text.ok() || !bytes.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ": the text cannot be read as ", encoding, "; save it as UTF-8"));
    }
    bytes = *std::move(text);
  }
  absl::StrReplaceAll({{"\r\r\n", "\n"}, {"\r\n", "\n"}, {"\r", "\n"}}, &bytes);
  // Concatenated files, such as a key and its certificate, have a mark each.
  return absl::StrReplaceAll(absl::StripPrefix(bytes, kUtf8Mark),
                             {{absl::StrCat("\n", kUtf8Mark), "\n"}});
}

}  // namespace

// Without a byte order mark, UTF-16 shows by the zero byte of its first character.
const char* Utf16EncodingOf(absl::string_view head) {
  if (head.size() < 2) return nullptr;
  if (absl::StartsWith(head, "\xff\xfe") || (head[0] != 0 && head[1] == 0)) return "UTF-16LE";
  if (absl::StartsWith(head, "\xfe\xff") || (head[0] == 0 && head[1] != 0)) return "UTF-16BE";
  return nullptr;
}

absl::StatusOr<std::string> ToUtf8(const char* encoding, std::string& text) {
  auto* const converter = iconv_open("UTF-8", encoding);
  if (reinterpret_cast<intptr_t>(converter) == -1)
    return absl::UnimplementedError(std::string("this system cannot convert ") + encoding);
  std::string out(3 * text.size(), '\0');
  char* from = text.data();
  char* to = out.data();
  size_t left = text.size();
  size_t room = out.size();
  const bool is_invalid =
      iconv(converter, &from, &left, &to, &room) == static_cast<size_t>(-1) && errno != EINVAL;
  iconv_close(converter);
  if (is_invalid) return absl::DataLossError(std::string("the text is not valid ") + encoding);
  text.erase(0, text.size() - left);
  out.resize(out.size() - room);
  return out;
}

std::string FromWindows1252(absl::string_view text) {
  std::string rest(text);
  return ToUtf8("WINDOWS-1252", rest).value_or(std::string(text));
}

absl::StatusOr<std::string> ReadTextFile(FileSystem& file_system, absl::string_view path,
                                         uint64_t bytes_max) {
  ASSIGN_OR_RETURN(std::string bytes, ReadFile(file_system, path, bytes_max));
  return DecodeText(std::move(bytes), path);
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
  return DecodeText(std::move(bytes), path);
}

}  // namespace ringleader
