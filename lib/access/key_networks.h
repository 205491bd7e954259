// KeyNetworks remembers the networks from which each access key was used since the process started.
// A network is a /24 for IPv4 and a /48 for IPv6. Thread-safe.
#ifndef RINGLEADER_ACCESS_KEY_NETWORKS_H_
#define RINGLEADER_ACCESS_KEY_NETWORKS_H_

#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "common/base/mutex.h"

namespace ringleader::access {

class KeyNetworks {
 public:
  // Returns true if the key was used before, but not recently from the network of `ip`.
  bool NoteUse(const std::string& key_id, absl::string_view ip);

 private:
  Mutex mutex_;
  absl::flat_hash_map<std::string, std::vector<std::string>> networks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace ringleader::access

#endif  // RINGLEADER_ACCESS_KEY_NETWORKS_H_
