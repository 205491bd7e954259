// NameCache resolves host names in the background, and keeps the last good addresses of each. A
// running process therefore needs no name server while the addresses stay the same.
//
// Threads: any thread may call any method, and none waits for a lookup. Each lookup has a detached
// thread, because the system's resolver cannot be interrupted.
#ifndef RINGLEADER_COMMON_NET_NAME_CACHE_H_
#define RINGLEADER_COMMON_NET_NAME_CACHE_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/clock.h"

namespace ringleader {

using HostAddresses = absl::StatusOr<std::vector<std::string>>;  // numeric, and never empty

// Asks the system's resolver, and blocks. Unlike gRPC's, it follows all options of resolv.conf.
HostAddresses ResolveHost(const std::string& host);

struct NameCacheOptions {
  Duration retry = std::chrono::seconds(1);     // between the lookups of a name that is in doubt
  Duration refresh = std::chrono::seconds(30);  // between those of any other name that is in use
  bool logs = false;
  std::function<HostAddresses(const std::string&)> resolve = ResolveHost;  // may outlive the cache
};

class NameCache {
 public:
  explicit NameCache(NameCacheOptions options);
  ~NameCache();

  // Returns the last good addresses, or else why there are none. Starts a lookup if one is due.
  // `is_doubted` means that the caller has no connection to the host, which may have moved.
  HostAddresses Find(const std::string& host, bool is_doubted, const Instant& now);
  // Runs `done` once the host's first lookup has ended, unless the cache is destroyed before. It
  // runs under the cache's lock.
  void AfterFirstLookup(const std::string& host, std::function<void()> done);

 private:
  struct Entry;
  struct Shared;

  const NameCacheOptions options_;
  const std::shared_ptr<Shared> shared_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_NET_NAME_CACHE_H_
