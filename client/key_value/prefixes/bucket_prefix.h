// BucketPrefix names the keys of a bucket that start with a text, and builds the queries that read
// them. Each query reads one **part**: the keys that one partition holds (node/prefixes.md).
// All types are values.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_BUCKET_PREFIX_H_
#define RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_BUCKET_PREFIX_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/routing/map.h"
#include "ringleader/data/v1/data.pb.h"

namespace ringleader::key_value {

class OpenedTable;

// The memory of an entry beside its key and value.
inline constexpr uint64_t kBesideEntryBytes = 100;
// A read that meets a split starts again after this pause, which lets the map catch up.
inline constexpr Duration kSplitPause = std::chrono::milliseconds(50);

// The only part of an ordered bucket has all tokens.
struct PrefixPart {
  uint64_t first_token = 0;
  uint64_t last_token = UINT64_MAX;
};

struct BucketPrefix {
  // Fails if no key can start with the text.
  static absl::StatusOr<BucketPrefix> Of(const OpenedTable& bucket, absl::string_view text);

  std::vector<PrefixPart> Parts(const client::ClusterMap& map) const;
  // Returns the query of a part's first page.
  data::v1::Request Query(uint64_t first_token = 0) const;
  // Returns a query that takes the same lease, and reads at most one item.
  data::v1::Request Probe(uint64_t first_token) const;
  // Returns the scan that finds the keys of a hashed bucket which has not sorted them.
  data::v1::Request Scan() const;

  // Returns the error of a response to such a query.
  absl::Status StatusOf(const data::v1::Response& response, const client::ClusterMap& map) const;
  // Returns true if the page comes from a partition that holds less than the part.
  bool HasSplit(const PrefixPart& part, const data::v1::Page& page) const {
    return !is_ordered && page.last_token() != part.last_token;
  }

  std::string bucket;
  bool is_ordered = false;
  std::string text;
};

// Makes `query` continue after `page`. Returns false if that was the last one.
bool ContinueAfter(const data::v1::Page& page, data::v1::Request& query);
// Returns the page size that bounds the bytes of one page of each part by about `all_bytes`.
uint32_t PageBytesOfPart(uint64_t all_bytes, size_t parts);

// Fails with kValidation while the cluster's version is too old for `subjects`.
absl::Status RequirePrefixes(const client::ClusterMap& map, absl::string_view subjects);

// Runs `step` for each number below `count`, a bounded number at a time, and then calls `done`. A
// step calls its second argument when it has ended, which may be at once. It needs one thread.
using PartDone = std::function<void()>;
void ForEachPart(size_t count, std::function<void(size_t, PartDone)> step, PartDone done);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_BUCKET_PREFIX_H_
