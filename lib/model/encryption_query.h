// The name under which Cluster.DescribeTable reports only the cluster's encryption at rest. No
// table can have it. The result is NOT_FOUND while the metadata leader does not know the state.
#ifndef RINGLEADER_MODEL_ENCRYPTION_QUERY_H_
#define RINGLEADER_MODEL_ENCRYPTION_QUERY_H_

#include "absl/strings/string_view.h"

namespace ringleader::model {

inline constexpr absl::string_view kEncryptionQuery = "ringleader:encryption";

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_ENCRYPTION_QUERY_H_
