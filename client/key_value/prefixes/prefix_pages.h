// Reads a prefix in pages, in the order of its keys. A page asks every part for its next keys, and
// merges them. Its cursor is a key, so it survives a split and works at any server. Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_PAGES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_PAGES_H_

#include <string>
#include <vector>

#include "client/key_value/opened_table.h"
#include "ringleader/bucket.h"

namespace ringleader::key_value {

Future<absl::StatusOr<BucketPage>> ReadBucketPage(const OpenedTable& bucket,
                                                  absl::string_view prefix,
                                                  const BucketPageOptions& options);

struct ListedKeys {
  std::vector<std::string> keys;  // a page before the last may have none
  std::string next_token;         // empty on the last page
};

// Returns the keys that follow a token, or the first ones. A hashed bucket whose keys are not
// sorted yet is scanned instead, in no order, so that each page takes a bounded time.
Future<absl::StatusOr<ListedKeys>> ListKeys(const OpenedTable& bucket, absl::string_view prefix,
                                            absl::string_view token);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_PAGES_H_
