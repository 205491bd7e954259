#include "ctl/key_value/value_output.h"

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "ctl/frame/output.h"
#include "model/item_codec.h"

namespace ringleader::ctl {

absl::Status PrintNow(absl::string_view text) {
  Print(text);
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return absl::OkStatus();
  return MakeError(ErrorKind::kInternal,
                   absl::StrCat("cannot write to standard output: ", std::strerror(errno)));
}

absl::Status PrintCount(const Context& context, absl::string_view name, uint64_t count) {
  return PrintNow(
      context.is_json()
          ? model::JsonWriter::Spaced().Integer(name, static_cast<int64_t>(count)).Line()
          : absl::StrCat(count, "\n"));
}

// Abseil's functions would also escape the quotes of a JSON value.
std::string OnOneLine(absl::string_view bytes) {
  const bool is_text = model::IsUtf8(bytes);
  std::string line;
  for (const char& byte : bytes) {
    const bool is_plain = absl::ascii_isprint(byte) || (is_text && !absl::ascii_isascii(byte));
    is_plain&& byte != '\\' ? line.append(1, byte) : line.append(absl::CHexEscape({&byte, 1}));
  }
  return line;
}

model::JsonWriter& AddValue(model::JsonWriter& json, absl::string_view bytes,
                            absl::string_view name) {
  return model::IsUtf8(bytes) ? json.Text(name, bytes)
                              : json.Text(absl::StrCat(name, "_base64"), absl::Base64Escape(bytes));
}

}  // namespace ringleader::ctl
