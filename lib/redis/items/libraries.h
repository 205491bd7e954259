// The libraries of Redis functions, and their stored encoding (redis/format.md). The encoding
// belongs to cluster version 8 and may not change. Thread-compatible.
#ifndef RINGLEADER_REDIS_ITEMS_LIBRARIES_H_
#define RINGLEADER_REDIS_ITEMS_LIBRARIES_H_

#include <map>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader::redis {

struct Library {
  struct Function {
    std::string description;  // empty: none
    std::string flags;        // separated by commas
  };

  std::string code;
  std::map<std::string, Function> functions;  // by name
};
using Libraries = std::map<std::string, Library>;  // by name

std::string EncodeLibraries(const Libraries& libraries);
// Returns nothing if the bytes are malformed.
std::optional<Libraries> DecodeLibraries(absl::string_view bytes);

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_ITEMS_LIBRARIES_H_
