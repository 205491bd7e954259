// Marks the addresses that servers had before their cluster moved (common/net/address.h).
#ifndef RINGLEADER_COORDINATOR_METADATA_FORMER_ADDRESSES_H_
#define RINGLEADER_COORDINATOR_METADATA_FORMER_ADDRESSES_H_

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/net/address.h"

namespace ringleader::coordinator {

// Ends each refusal of a copy.
inline constexpr absl::string_view kCopyAdvice =
    "To add a server, start it with an empty directory. For a second cluster, start empty servers "
    "and run `ringctl backup restore --all` there";

inline bool IsMarkedAsFormer(absl::string_view address) {
  return absl::StartsWith(address, kFormerAddressMark);
}

inline std::string WithoutFormerMark(absl::string_view address) {
  return std::string(absl::StripPrefix(address, kFormerAddressMark));
}

inline std::string MarkedAsFormer(absl::string_view address) {
  return absl::StrCat(kFormerAddressMark, WithoutFormerMark(address));
}

}  // namespace ringleader::coordinator

#endif  // RINGLEADER_COORDINATOR_METADATA_FORMER_ADDRESSES_H_
