#include "common/net/grpc_errors.h"

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace ringleader {
namespace {

// Returns the first known cause that `dump` mentions, in lower case, or else `otherwise`.
std::string CauseIn(absl::string_view dump, absl::string_view otherwise) {
  for (const absl::string_view cause :
       {"Connection refused", "Connection reset", "Connection timed out", "No route to host",
        "Network is unreachable", "Address already in use", "Cannot assign requested address",
        "Permission denied", "Too many open files"}) {
    if (absl::StrContains(dump, cause)) return absl::AsciiStrToLower(cause);
  }
  return std::string(otherwise);
}

}  // namespace

absl::Status ShortenCallError(absl::string_view address, const absl::Status& status) {
  if (!absl::IsUnavailable(status)) return status;
  if (absl::StartsWith(status.message(), "DNS resolution failed")) {
    return absl::UnavailableError(absl::StrCat("cannot resolve the host name of ", address));
  }
  if (!absl::StartsWith(status.message(), "failed to connect to all addresses")) return status;
  std::string cause = CauseIn(status.message(), "no gRPC server responded");
  if (absl::StrContains(status.message(), "is not in peer certificate")) {
    cause = "its certificate names another role";
  } else if (absl::StrContains(status.message(), "andshake failed")) {
    cause = "the TLS handshake failed. Check that it is secured, and by the same authority";
  } else if (cause == "connection reset" || absl::StrContains(status.message(), "Socket closed")) {
    cause.append(" (a secured server needs a valid certificate and an allowed network)");
  }
  return absl::UnavailableError(absl::StrCat("cannot connect to ", address, ": ", cause));
}

absl::Status ListenError(absl::string_view address, absl::string_view logged) {
  return absl::FailedPreconditionError(absl::StrCat(
      "can't listen on ", address, ": ", CauseIn(logged, "it is not a host:port of this machine")));
}

}  // namespace ringleader
