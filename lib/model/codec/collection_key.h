// An item collection is all items, or all entries of a global index, with one partition key. Its
// key for cache leases is the part of their storage keys that ends with the token. Every item's key
// is longer, so the two kinds never collide. Partition keys with equal tokens share one lease.
//
// The key may not change, because eras record its bucket in the log.
#ifndef RINGLEADER_MODEL_CODEC_COLLECTION_KEY_H_
#define RINGLEADER_MODEL_CODEC_COLLECTION_KEY_H_

#include "absl/strings/string_view.h"
#include "model/codec/key_codec.h"

namespace ringleader::model {

inline absl::string_view CollectionOf(absl::string_view item_key) {
  return item_key.substr(0, kKeyPrefixBytes);
}

inline bool IsCollectionKey(absl::string_view key) { return key.size() == kKeyPrefixBytes; }

}  // namespace ringleader::model

#endif  // RINGLEADER_MODEL_CODEC_COLLECTION_KEY_H_
