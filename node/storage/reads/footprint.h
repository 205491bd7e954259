// A Footprint names the records that a request is expected to read. It only decides which blocks
// are loaded beforehand, so a wrong one costs time and never changes an answer.
#ifndef RINGLEADER_NODE_STORAGE_READS_FOOTPRINT_H_
#define RINGLEADER_NODE_STORAGE_READS_FOOTPRINT_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "model/codec/key_codec.h"

namespace ringleader {

class SharedReader;

struct Footprint {
  std::vector<std::string> keys;
  bool is_blind = false;  // the request overwrites `keys` without reading them

  // A page has the first or the last records of a range, which may be empty.
  model::KeyRange page;
  bool backward = false;
  bool fills_cache = false;
  uint32_t records_max = 0;         // 0: only its bytes limit the page
  uint64_t bytes_max = 1280 << 10;  // 1 MiB of items takes somewhat more in the store
  // If set, it returns the key of the item that a record refers to. Any thread may call it.
  std::function<std::string(absl::string_view key, absl::string_view value)> referred_key;

  // If set, it makes the reads whose keys depend on stored data. Any thread may call it. Without a
  // page, it also runs in the check on the applier, and may then only get keys.
  std::function<void(SharedReader&)> read_more;
};

}  // namespace ringleader

#endif  // RINGLEADER_NODE_STORAGE_READS_FOOTPRINT_H_
