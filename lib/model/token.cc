#include "model/token.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace ringleader::model {

uint64_t Xxh64(absl::string_view bytes, uint64_t seed) {
  return XXH64(bytes.data(), bytes.size(), seed);
}

}  // namespace ringleader::model
