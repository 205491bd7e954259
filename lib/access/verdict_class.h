// A verdict class is a set of callers that the current policies cannot tell apart when they read
// items. The agent of the SDK cache keeps one cache for each class
// (docs/internals/sdk-cache-protocol.md).
//
// Invariant: if two callers had the same class, and one of them is still admitted and has that
// class, then so does the other, unless its credentials have expired. This holds because the id
// covers the origin of the credentials, and records which parts of an identity it leaves out.
#ifndef RINGLEADER_ACCESS_VERDICT_CLASS_H_
#define RINGLEADER_ACCESS_VERDICT_CLASS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "ringleader/access/v1/access.pb.h"

namespace ringleader::access {

class Caller;

// The action of Access.Call that describes the caller's own class. It needs no right.
inline constexpr absl::string_view kDescribeVerdictClass = "DescribeVerdictClass";

struct VerdictClass {
  static VerdictClass Of(const Caller& caller, int64_t now_s);
  // Returns nothing for an error, such as that of a build without the action.
  static std::optional<VerdictClass> Parse(const v1::CallResponse& response);
  v1::CallResponse AsResponse() const;

  std::string id;
  // Whoever may get a whole item may also get it in a batch, with a projection and with its
  // consumed capacity. The id covers this field.
  bool are_reads_alike = false;
  std::optional<int64_t> seconds_left = std::nullopt;  // of temporary credentials
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_VERDICT_CLASS_H_
