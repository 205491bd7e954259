// The word for the reason of a split, in the log and in `ringctl partition list`.
#ifndef RINGLEADER_CLIENT_PROTOCOL_SPLIT_REASON_H_
#define RINGLEADER_CLIENT_PROTOCOL_SPLIT_REASON_H_

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "ringleader/coordinator/v1/map.pb.h"

namespace ringleader::client {

// Returns an empty text if there is no reason, or one that this build does not know.
inline std::string SplitReasonText(coordinator::v1::SplitReason reason) {
  if (reason == coordinator::v1::SPLIT_REASON_NONE) return "";
  return absl::AsciiStrToLower(absl::StrReplaceAll(coordinator::v1::SplitReason_Name(reason),
                                                   {{"SPLIT_REASON_", ""}, {"_", " "}}));
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_PROTOCOL_SPLIT_REASON_H_
