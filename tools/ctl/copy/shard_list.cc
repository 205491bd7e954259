#include "ctl/copy/shard_list.h"

#include "common/base/status.h"
#include "ringleader/error.h"

namespace ringleader::ctl {

absl::StatusOr<ShardList> ListShards(CopySource& source, const std::string& stream_arn,
                                     const std::string& after) {
  ShardList list{.shards = {}, .asked_at = source.Now()};
  const Instant began = SystemClock().Now();
  for (std::string start = after;;) {
    const std::string request =
        JsonTextMember("StreamArn", stream_arn) +
        (start.empty() ? "" : "," + JsonTextMember("ExclusiveStartShardId", start));
    ASSIGN_OR_RETURN(const std::string response, source.Call("DescribeStream", request));
    const absl::string_view stream = JsonAt(response, "StreamDescription");
    const std::string status = JsonTextAt(stream, "StreamStatus");
    if (status == "ENABLING") {
      if (WaiterElapsed(began, SystemClock().Now()) > kOutageMax)
        return MakeError(ErrorKind::kUnavailable, "the source's stream is still being enabled");
      BlockFor(std::chrono::milliseconds(500));
      continue;
    }
    for (const absl::string_view shard : JsonListAt(stream, "Shards")) {
      const absl::string_view range = JsonAt(shard, "SequenceNumberRange");
      list.shards[JsonTextAt(shard, "ShardId")] = {
          JsonTextAt(shard, "ParentShardId"), !JsonTextAt(range, "EndingSequenceNumber").empty()};
    }
    list.is_disabled = status.starts_with("DISABL");
    list.created_at = JsonNumberAt(stream, "CreationRequestDateTime");
    start = JsonTextAt(stream, "LastEvaluatedShardId");
    if (start.empty()) return list;
  }
}

}  // namespace ringleader::ctl
