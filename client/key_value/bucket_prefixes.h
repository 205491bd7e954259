// Lists, reads and deletes the keys of a bucket that start with a prefix. Thread-safe.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_BUCKET_PREFIXES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_BUCKET_PREFIXES_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/key_value/bucket_lifetimes.h"
#include "client/key_value/opened_table.h"
#include "ringleader/bucket.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::key_value {

struct PrefixPage {
  BucketHandle::Pairs entries;
  std::string last_key;                           // empty on the last page
  std::optional<uint64_t> stamps = std::nullopt;  // see stamped_scan.h
};

// Leaves out the expired keys.
absl::StatusOr<PrefixPage> PrefixPageOf(absl::StatusOr<QueryPage> read, Lifetimes& lifetimes);
// Fails if one call may not return entries of this size.
absl::Status CheckEntriesBytes(uint64_t bytes);

// Reads the page that follows the key `after`, or the first one if that is empty.
void ReadPrefixPage(const OpenedTable& bucket, absl::string_view prefix, bool keys_only,
                    absl::string_view after, Callback<PrefixPage> done);

// Reads all pages of an ordered bucket's prefix as one state. `may_hold` gets the size so far after
// each page, and its error ends the read.
Future<absl::StatusOr<BucketEntries>> ReadWholePrefix(
    OpenedTable bucket, std::string prefix, std::function<absl::Status(uint64_t bytes)> may_hold);

Future<absl::StatusOr<uint64_t>> DeletePrefix(const OpenedTable& bucket, absl::string_view prefix);

// Returns the scan of a prefix of a hashed bucket.
absl::StatusOr<data::v1::Request> PrefixScan(const OpenedTable& bucket, absl::string_view prefix);
// Returns the query of a valid prefix of an ordered bucket.
data::v1::Request PrefixQuery(absl::string_view bucket, absl::string_view prefix);
// Returns that query, or the reason for which the prefix cannot be watched.
absl::StatusOr<data::v1::Request> WatchedPrefix(const OpenedTable& bucket,
                                                absl::string_view prefix);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_BUCKET_PREFIXES_H_
