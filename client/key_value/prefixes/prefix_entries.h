// Reads the live values of a prefix as one state, from the cache or from the cluster.
#ifndef RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_ENTRIES_H_
#define RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_ENTRIES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "client/key_value/opened_table.h"
#include "client/key_value/prefixes/bucket_prefix.h"

namespace ringleader::key_value {

struct PrefixEntries {
  std::map<std::string, std::string> values;
  // How long all of them are certain to stay live, if any has a lifetime.
  std::optional<Duration> certain_for = std::nullopt;
};

// Gets the memory of the entries so far. Its error ends the read.
using EntriesSizeCheck = std::function<absl::Status(uint64_t bytes)>;
// Returns the error for a prefix that exceeds a limit, such as "256 MiB".
absl::Status EntriesExceed(absl::string_view limit);

// Returns nothing unless the sender's cache has all pages of all parts. Any thread may call it.
std::optional<PrefixEntries> EntriesFromCache(const OpenedTable& bucket,
                                              const BucketPrefix& prefix);

// Reads through that cache, and so fills it. Only the executor may call it.
void ReadEntries(const OpenedTable& bucket, const BucketPrefix& prefix, EntriesSizeCheck may_hold,
                 Callback<PrefixEntries> done);

}  // namespace ringleader::key_value

#endif  // RINGLEADER_CLIENT_KEY_VALUE_PREFIXES_PREFIX_ENTRIES_H_
