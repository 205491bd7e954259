// The form in which a client's name is stored and shown, as a lock's holder or as a caching client.
#ifndef RINGLEADER_CLIENT_PROTOCOL_PRINTABLE_NAME_H_
#define RINGLEADER_CLIENT_PROTOCOL_PRINTABLE_NAME_H_

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "model/item_codec.h"

namespace ringleader::client {

// Returns whether a character can act on a terminal, break a line of a log, reorder the text around
// it, or hide in it. `character` is one valid character of UTF-8.
inline bool IsControlCharacter(absl::string_view character) {
  // UTF-8 sorts as its code points do.
  static constexpr std::array<std::pair<absl::string_view, absl::string_view>, 11> kRanges = {{
      {"", "\x1f"},
      {"\x7f", "\u00a0"},
      {"\u00ad", "\u00ad"},
      {"\u061c", "\u061c"},
      {"\u180e", "\u180e"},
      {"\u2000", "\u200f"},
      {"\u2028", "\u202f"},
      {"\u205f", "\u206f"},
      {"\ufeff", "\ufeff"},
      {"\ufff9", "\ufffb"},
      {"\U000e0000", "\U000e0fff"},
  }};
  return std::ranges::any_of(kRanges, [character](const auto& range) {
    return range.first <= character && character <= range.second;
  });
}

// Returns the name as valid UTF-8 of at most `bytes_max` bytes that is harmless in terminals and
// logs. Each control character, and each byte that is not UTF-8, becomes a question mark.
inline std::string PrintableName(absl::string_view given, size_t bytes_max) {
  std::string name;
  while (!given.empty()) {
    const int size = std::max(1, std::countl_one(static_cast<unsigned char>(given.front())));
    const absl::string_view character = given.substr(0, size);
    const bool is_valid = model::IsUtf8(character);
    const absl::string_view shown = is_valid && !IsControlCharacter(character) ? character : "?";
    if (name.size() + shown.size() > bytes_max) break;
    name.append(shown.data(), shown.size());
    given.remove_prefix(is_valid ? character.size() : 1);
  }
  return name;
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_PRINTABLE_NAME_H_
