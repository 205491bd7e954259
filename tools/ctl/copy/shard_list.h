// Lists the shards of the stream that a copy follows.
#ifndef RINGLEADER_CTL_COPY_SHARD_LIST_H_
#define RINGLEADER_CTL_COPY_SHARD_LIST_H_

#include <map>
#include <string>

#include "ctl/copy/source.h"

namespace ringleader::ctl {

struct ShardList {
  struct Entry {
    std::string parent;
    bool is_closed = false;
  };

  std::map<std::string, Entry> shards;  // by id
  bool is_disabled = false;
  double created_at = 0;  // of the stream, in seconds by the source's clock
  double asked_at = 0;
};

// Returns the shards whose ids follow `after`. Waits while the stream is being enabled.
absl::StatusOr<ShardList> ListShards(CopySource& source, const std::string& stream_arn,
                                     const std::string& after = "");

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_SHARD_LIST_H_
