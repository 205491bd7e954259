// PortClaims chooses the ports of one process, so that processes which start at the same moment get
// different ones. The claims last as long as the object. Not thread-safe.
#ifndef RINGLEADER_STANDALONE_PORT_CLAIMS_H_
#define RINGLEADER_STANDALONE_PORT_CLAIMS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace ringleader::standalone {

class PortClaims {
 public:
  PortClaims() = default;
  PortClaims(const PortClaims&) = delete;
  PortClaims& operator=(const PortClaims&) = delete;
  ~PortClaims();

  // Returns `address`, with a free port in place of port 0. FAILED_PRECONDITION: it is taken.
  absl::StatusOr<std::string> Claim(const std::string& address);

 private:
  std::vector<int> sockets_;
};

}  // namespace ringleader::standalone

#endif  // RINGLEADER_STANDALONE_PORT_CLAIMS_H_
