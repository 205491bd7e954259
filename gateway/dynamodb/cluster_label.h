// A cluster label tells the SDK cache which tables an endpoint serves to a caller, so that the
// agent never answers from others. Its format may not change
// (docs/internals/sdk-cache-protocol.md).
#ifndef RINGLEADER_GATEWAY_DYNAMODB_CLUSTER_LABEL_H_
#define RINGLEADER_GATEWAY_DYNAMODB_CLUSTER_LABEL_H_

#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace ringleader::dynamodb {

// A caching client sends this header with every request, and the response has the label in it.
inline constexpr absl::string_view kClusterLabelHeader = "x-ringleader-cluster";

// `table_prefix` is that of operations/isolation.h, or empty.
inline std::string ClusterLabel(uint64_t formation, bool is_secured,
                                absl::string_view table_prefix) {
  return absl::StrCat(absl::Hex(formation, absl::kZeroPad16), is_secured ? "/secured/" : "/open/",
                      table_prefix);
}

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_CLUSTER_LABEL_H_
