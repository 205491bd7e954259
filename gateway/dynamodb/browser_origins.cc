#include "gateway/dynamodb/browser_origins.h"

#include <arpa/inet.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/net/address.h"

namespace ringleader::dynamodb {

bool HasTrustedHost(const HttpRequest& request, const std::vector<std::string>& names) {
  const absl::string_view header = request.Header("host");
  absl::StatusOr<HostPort> address = ParseAddress(header);
  if (!address.ok()) address = ParseAddress(absl::StrCat(header, ":80"));
  if (!address.ok()) return false;
  const auto is_host = [&](absl::string_view name) {
    return absl::EqualsIgnoreCase(name, address->host);
  };
  in6_addr ignored{};
  return inet_pton(AF_INET, address->host.c_str(), &ignored) == 1 ||
         inet_pton(AF_INET6, address->host.c_str(), &ignored) == 1 || is_host("localhost") ||
         std::ranges::any_of(names, is_host);
}

// Browsers send Origin with every POST, and other clients send none. The scheme is not compared,
// because a proxy may have terminated TLS.
bool HasForeignOrigin(const HttpRequest& request, const std::vector<std::string>& names) {
  absl::string_view origin = request.Header("origin");
  if (origin.empty()) return false;
  if (!absl::ConsumePrefix(&origin, "http://") && !absl::ConsumePrefix(&origin, "https://"))
    return true;
  return origin != request.Header("host") || !HasTrustedHost(request, names);
}

}  // namespace ringleader::dynamodb
