// The names by which people know nodes and coordinators. A name is only for display and for
// commands: the cluster identifies a server by its number, so names need not be unique.
#ifndef RINGLEADER_COMMON_PROCESS_SERVER_NAME_H_
#define RINGLEADER_COMMON_PROCESS_SERVER_NAME_H_

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/net/address.h"

namespace ringleader {

inline constexpr size_t kServerNameBytesMax = 253;
inline constexpr const char* kServerNameHelp =
    "The name in ringctl, alarms and alerts; by default the host name, or none on loopback";

// A valid name cannot be mistaken for a number or a host:port.
inline bool IsServerName(absl::string_view name) {
  const auto is_allowed = [](char letter) {
    return absl::ascii_isalnum(static_cast<unsigned char>(letter)) ||
           absl::StrContains("._-", letter);
  };
  return name.size() <= kServerNameBytesMax && std::ranges::all_of(name, is_allowed) &&
         !std::ranges::all_of(name, absl::ascii_isdigit);
}

inline absl::Status CheckNameOption(absl::string_view name) {
  if (name.empty() || IsServerName(name)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("--name may have at most ", kServerNameBytesMax,
                   " letters, digits, dots, hyphens and underscores, and must not be a number"));
}

// Returns `option`, or else the host name. Servers on loopback all have the same host, so they get
// no default. Docker makes up a hash as a container's host name, so the host of `address` replaces
// such a name.
inline std::string ServerNameOf(const std::string& option, absl::string_view address) {
  if (!option.empty() || IsLoopback(address)) return option;
  std::array<char, kServerNameBytesMax + 1> host = {};
  gethostname(host.data(), kServerNameBytesMax);
  absl::string_view name = host.data();
  if (name.size() == 12 && std::ranges::all_of(name, absl::ascii_isxdigit))
    name = address.substr(0, address.rfind(':'));
  return IsServerName(name) ? std::string(name) : "";
}

// Returns "node 2" without a name, and otherwise "node db3 (id 2)" or "node-1 (id 2)".
inline std::string ServerLabel(absl::string_view kind, uint64_t number, absl::string_view name) {
  if (name.empty()) return absl::StrCat(kind, " ", number);
  const std::string named = absl::StrCat(name, " (id ", number, ")");
  return absl::StartsWith(name, kind) ? named : absl::StrCat(kind, " ", named);
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_PROCESS_SERVER_NAME_H_
