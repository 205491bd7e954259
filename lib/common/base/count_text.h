// Writes a number with the singular or the plural of the words that follow it.
#ifndef RINGLEADER_COMMON_BASE_COUNT_TEXT_H_
#define RINGLEADER_COMMON_BASE_COUNT_TEXT_H_

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace ringleader {

// Returns "1 node is" or "2 nodes are" for the words "node is" and "nodes are".
inline std::string CountText(uint64_t count, absl::string_view one, absl::string_view several) {
  return absl::StrCat(count, " ", count == 1 ? one : several);
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_BASE_COUNT_TEXT_H_
