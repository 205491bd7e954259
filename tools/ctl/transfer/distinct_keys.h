// DistinctKeys counts the different keys of an import by their hashes, in at most 16 MiB.
// Thread-compatible.
#ifndef RINGLEADER_CTL_TRANSFER_DISTINCT_KEYS_H_
#define RINGLEADER_CTL_TRANSFER_DISTINCT_KEYS_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/string_view.h"

namespace ringleader::ctl {

class DistinctKeys {
 public:
  void Add(absl::string_view key);

  // Returns nothing if it has given up, which it does not do below a million keys.
  std::optional<uint64_t> Count();

 private:
  std::vector<uint64_t> hashes_;
  bool has_given_up_ = false;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_DISTINCT_KEYS_H_
