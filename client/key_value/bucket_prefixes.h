// Lists, reads and deletes the keys of a bucket that start with a prefix. Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_BUCKET_PREFIXES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_BUCKET_PREFIXES_H_

#include <cstdint>
#include <functional>
#include <string>

#include "ringleader/bucket.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::key_value {

struct PrefixPage {
  BucketHandle::Pairs entries;
  std::string last_key;  // empty on the last page
};

// Reads the page that follows the key `after`, or the first one if that is empty.
void ReadPrefixPage(const BucketHandle& bucket, absl::string_view prefix, bool keys_only,
                    absl::string_view after, Callback<PrefixPage> done);

// Reads all pages of an ordered bucket's prefix as one state. `may_hold` gets the size so far after
// each page, and its error ends the read.
Future<absl::StatusOr<BucketEntries>> ReadWholePrefix(
    BucketHandle bucket, std::string prefix, std::function<absl::Status(uint64_t bytes)> may_hold);

// Returns the query that a watch of the prefix follows.
absl::StatusOr<data::v1::Request> WatchedPrefix(const BucketHandle& bucket,
                                                absl::string_view prefix);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_PREFIXES_H_
