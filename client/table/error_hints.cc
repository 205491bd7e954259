#include "client/table/error_hints.h"

#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ringleader::client {

absl::Status WithErrorMessage(const absl::Status& error, absl::string_view message) {
  absl::Status changed(error.code(), message);
  error.ForEachPayload([&changed](absl::string_view type, const absl::Cord& payload) {
    changed.SetPayload(type, payload);
  });
  return changed;
}

absl::Status WithLiteralHint(const absl::Status& error) {
  for (const auto& [cause, hint] :
       {std::pair{"a string is not valid UTF-8", "Store bytes as ringleader::Binary."},
        std::pair{"has exceeded the maximum allowed size",
                  "The limit is 400 KB. A std::vector<uint8_t> becomes a list of numbers; store "
                  "bytes as ringleader::Binary."},
        std::pair{"reserved keyword: ", "Write a #placeholder, and define it in `names`."}}) {
    if (absl::StrContains(error.message(), cause))
      return WithErrorMessage(error, absl::StrCat(error.message(), ". ", hint));
  }
  return error;
}

}  // namespace ringleader::client
