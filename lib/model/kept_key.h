// The attribute of a kept key, whose item the nodes delete when its owner stops renewing it
// (docs/key-value.md). It counts in a table with expiry that is not global. This is a stored
// format, of cluster version 12:
//
//   ringleader:kept   M
//       owner       N   a random number
//       term_ms     N
//       renewed_us  N   differs between renewals; nobody compares it with a clock
#ifndef RINGLEADER_MODEL_KEPT_KEY_H_
#define RINGLEADER_MODEL_KEPT_KEY_H_

#include <algorithm>
#include <chrono>
#include <optional>

#include "model/item.h"

namespace ringleader::model {

inline constexpr const char* kKeptAttribute = "ringleader:kept";
inline constexpr const char* kKeptOwner = "owner";
inline constexpr const char* kKeptTerm = "term_ms";
inline constexpr const char* kKeptRenewal = "renewed_us";
inline constexpr std::chrono::milliseconds kKeptTermMin = std::chrono::seconds(3);
inline constexpr std::chrono::milliseconds kKeptTermMax = std::chrono::hours(1);

// Returns nothing unless the item is kept.
inline std::optional<std::chrono::milliseconds> KeptTermOf(const Item& item) {
  const AttributeValue* const kept = item.Find(kKeptAttribute);
  const AttributeValue* const term =
      kept != nullptr && kept->is_map() ? kept->map().Find(kKeptTerm) : nullptr;
  if (term == nullptr || !term->is_number()) return std::nullopt;
  return std::chrono::milliseconds(static_cast<int64_t>(
      std::clamp(term->number().ToDouble(), static_cast<double>(kKeptTermMin.count()),
                 static_cast<double>(kKeptTermMax.count()))));
}

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_KEPT_KEY_H_
