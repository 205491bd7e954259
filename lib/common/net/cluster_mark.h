// A router marks each of its calls with the id of its map's cluster, and a server refuses a call
// that is meant for another cluster. Requests name tables and partitions by ids, which a new
// cluster at the same addresses gives to other things. Older builds neither send nor read the mark.
#ifndef RINGLEADER_COMMON_NET_CLUSTER_MARK_H_
#define RINGLEADER_COMMON_NET_CLUSTER_MARK_H_

#include <cstdint>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/net/network.h"

namespace ringleader {

// Its value is the cluster's id in decimal digits.
inline constexpr absl::string_view kClusterMetadata = "ringleader-cluster";
inline constexpr absl::string_view kOtherClusterText = "this server belongs to another cluster";

// `own` is the id of the server's cluster, or 0 while the server does not know it.
inline absl::Status CheckClusterMark(const IncomingCall& incoming, uint64_t own) {
  for (const auto& [key, value] : incoming.metadata) {
    if (key != kClusterMetadata || value == std::to_string(own)) continue;
    if (own == 0) return absl::UnavailableError("this server does not know its cluster yet");
    return absl::FailedPreconditionError(
        absl::StrCat(kOtherClusterText, ", ", own,
                     ", than the caller's map. If the cluster was replaced, connect again"));
  }
  return absl::OkStatus();
}

// Returns whether CheckClusterMark has refused a call, which has then had no effect.
inline bool IsOfOtherCluster(const absl::Status& ended) {
  return absl::IsFailedPrecondition(ended) && absl::StartsWith(ended.message(), kOtherClusterText);
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_CLUSTER_MARK_H_
