// ScriptLibrary keeps the texts of scripts in a reserved table, so that every coordinator finds
// them. Each principal has scripts of its own, and cannot replace another's.
//
// Threads: everything runs on the gateway's executor. A callback may run before its function has
// returned.
#ifndef RINGLEADER_GATEWAY_REDIS_EXECUTION_SCRIPT_LIBRARY_H_
#define RINGLEADER_GATEWAY_REDIS_EXECUTION_SCRIPT_LIBRARY_H_

#include <optional>
#include <string>

#include "gateway/redis/storage/store.h"

namespace ringleader::redis {

inline constexpr size_t kScriptBytesMax = 1 << 20;

class ScriptLibrary {
 public:
  explicit ScriptLibrary(Store& store) : store_(store) {}

  // `name` is the script's digest, in either case.
  void Find(const std::string& principal, const std::string& name,
            Callback<std::optional<std::string>> done);
  // A script that is not `permanent` is removed after a day, so that a client which puts its data
  // into the texts of EVAL does not fill the disks.
  void Add(const std::string& principal, const std::string& text, bool permanent, Done done);

  // The keys of a principal's scripts in kScriptDatabase begin with this.
  static std::string PrefixOf(const std::string& principal) { return principal + ":"; }

 private:
  Store& store_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_EXECUTION_SCRIPT_LIBRARY_H_
