#include "client/connection/stream_position.h"

#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "ringleader/error.h"

namespace ringleader::client {

absl::StatusOr<StreamPosition> StreamPosition::Parse(absl::string_view text) {
  const absl::Status malformed =
      MakeError(ErrorKind::kValidation,
                "the stream position is malformed: it must come from a stream reader");
  const std::vector<absl::string_view> parts = absl::StrSplit(text, absl::MaxSplits(':', 3));
  StreamPosition position;
  if (parts.size() != 4 || parts[0] != "1" || !absl::SimpleAtoi(parts[1], &position.formation) ||
      !absl::SimpleAtoi(parts[2], &position.stream)) {
    return malformed;
  }
  for (const absl::string_view entry : absl::StrSplit(parts[3], ',')) {
    const std::pair<absl::string_view, absl::string_view> numbers =
        absl::StrSplit(entry, absl::MaxSplits('=', 1));
    uint64_t shard = 0;
    uint64_t sequence = 0;
    if (!absl::SimpleAtoi(numbers.first, &shard) || !absl::SimpleAtoi(numbers.second, &sequence) ||
        !position.next.emplace(shard, sequence).second) {
      return malformed;
    }
  }
  return position;
}

std::string StreamPosition::Text() const {
  return absl::StrCat("1:", formation, ":", stream, ":",
                      absl::StrJoin(next, ",", absl::PairFormatter("=")));
}

}  // namespace ringleader::client
