// PrefixBacklog is what one client of a watched prefix has not been sent. It holds keys and no
// values, and at most about as many as the prefix has, so a slow client costs bounded memory and
// gets the newest state. Thread-compatible.
#ifndef RINGLEADER_GATEWAY_KEY_VALUE_PREFIX_BACKLOG_H_
#define RINGLEADER_GATEWAY_KEY_VALUE_PREFIX_BACKLOG_H_

#include <optional>
#include <set>
#include <string>

#include "client/key_value/watches/prefix_state.h"
#include "ringleader/kv/v1/kv.pb.h"

namespace ringleader::gateway {

class PrefixBacklog {
 public:
  // Must be called after each commit of the state.
  void Add(const key_value::PrefixState& state);
  bool empty() const { return !unsent_from_.has_value() && changed_.empty(); }
  // Returns the next message, which ends with the first key beyond 128 KiB.
  kv::v1::WatchPrefixResponse Take(const key_value::PrefixState& state);

 private:
  // All keys from this one on are unsent. No key is empty, so an empty one begins with a reset.
  std::optional<std::string> unsent_from_ = "";
  std::set<std::string> changed_;
};

}  // namespace ringleader::gateway

#endif  // RINGLEADER_GATEWAY_KEY_VALUE_PREFIX_BACKLOG_H_
