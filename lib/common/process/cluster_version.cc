#include "common/process/cluster_version.h"

#include "absl/strings/str_cat.h"

#ifdef RINGLEADER_CLAIMED_VERSIONS
#include <cstdio>
#include <cstdlib>
#endif

namespace ringleader {

std::string VersionRange::Text() const { return absl::StrCat(oldest, " to ", newest); }

std::string OldClusterAdvice(uint32_t oldest) {
  return absl::StrCat("the cluster runs below version ", oldest,
                      ", which this release does not support. ", "Either upgrade it to release 0.",
                      oldest, ".0 and run `ringctl cluster version --raise --to ", oldest,
                      "`, or stop all servers and then start them with this release");
}

#ifdef RINGLEADER_CLAIMED_VERSIONS

VersionRange BuildVersions() {
  VersionRange claimed;
  const char* const text = std::getenv("RINGLEADER_CLAIMED_VERSIONS");
  if (text == nullptr) return claimed;
  if (std::sscanf(text, "%u-%u", &claimed.oldest, &claimed.newest) != 2 || claimed.oldest == 0 ||
      claimed.oldest > claimed.newest) {
    std::fprintf(stderr, "RINGLEADER_CLAIMED_VERSIONS=%s is no range such as 1-2\n", text);
    std::exit(2);
  }
  return claimed;
}

#else

VersionRange BuildVersions() { return {}; }

#endif

}  // namespace ringleader
