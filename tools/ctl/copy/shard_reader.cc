#include "ctl/copy/shard_reader.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"

namespace ringleader::ctl {
namespace {

constexpr int kIteratorAttemptsMax = 4;
// An empty page is taken to cover at least this much of a shard's time. Otherwise a consumer that
// polls at this interval could never keep up.
constexpr double kSecondsPerEmptyPage = 5;
// Every call is billed, so an idle shard is polled less and less often.
constexpr double kPollSecondsMin = 0.25;
constexpr double kPollSecondsMax = 2;
static_assert(kPollSecondsMax < kSecondsPerEmptyPage);

// Ringleader's iterators have the form STREAM|SHARD|SEQUENCE|TIME, where SEQUENCE has 21 digits.
// Returns an empty text for any other.
std::string PositionInIterator(absl::string_view iterator, const std::string& shard) {
  const std::vector<std::string> parts = absl::StrSplit(iterator, '|');
  return parts.size() == 4 && parts[1] == shard && parts[2].size() == 21 ? parts[2] : "";
}

}  // namespace

absl::StatusOr<std::string> ShardReader::NewIterator(absl::string_view type,
                                                     const std::string& after) {
  const std::string request =
      absl::StrCat(JsonTextMember("StreamArn", stream_arn_), ",", JsonTextMember("ShardId", id_),
                   ",", JsonTextMember("ShardIteratorType", type),
                   after.empty() ? "" : "," + JsonTextMember("SequenceNumber", after));
  ASSIGN_OR_RETURN(const std::string response, source_.Call("GetShardIterator", request));
  std::string iterator = JsonTextAt(response, "ShardIterator");
  is_exact_ = !PositionInIterator(iterator, id_).empty();
  return iterator;
}

absl::Status ShardReader::SkipToLatest() {
  const double now = source_.Now();
  ASSIGN_OR_RETURN(iterator_, NewIterator("LATEST"));
  if (iterator_.empty()) return absl::OkStatus();  // the shard has just closed
  is_anchored_ = true;
  opened_at_ = read_through_ = now;
  return absl::OkStatus();
}

absl::Status ShardReader::Probe() {
  ASSIGN_OR_RETURN(const std::string iterator, NewIterator("LATEST"));
  if (iterator.empty()) return absl::OkStatus();
  const absl::Status read =
      source_.Call("GetRecords", JsonTextMember("ShardIterator", iterator)).status();
  const bool is_allowed =
      IsRefusal(read, "ExpiredIteratorException") || IsRefusal(read, "TrimmedDataAccessException");
  return is_allowed ? absl::OkStatus() : read;
}

void ShardReader::BeganAfter(double time) {
  if (opened_at_ != 0 || !position_.after.empty() || time == 0) return;
  is_anchored_ = true;
  read_through_ = time;
  unproven_pages_ = kConfirmingEmptyPages;
}

// Trimmed records are older than the backlog that the follower allows, so they are not needed.
absl::StatusOr<std::string> ShardReader::NextPage() {
  std::string after = position_.after;
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<std::string> response = iterator_;
    if (iterator_.empty()) {
      response = NewIterator(after.empty() ? "TRIM_HORIZON" : "AFTER_SEQUENCE_NUMBER", after);
      iterator_ = response.value_or("");
      // The new iterator is back at the last record, however long ago that was.
      if (std::exchange(opened_at_, source_.Now()) != 0) is_anchored_ = false;
      empty_pages_ = 0;
    }
    if (response.ok())
      response = source_.Call("GetRecords", JsonTextMember("ShardIterator", iterator_));
    const bool is_trimmed = IsRefusal(response.status(), "TrimmedDataAccessException");
    const bool may_pass = is_trimmed || IsRefusal(response.status(), "ExpiredIteratorException") ||
                          IsRefusal(response.status(), "ResourceNotFoundException");
    if (!may_pass || attempt == kIteratorAttemptsMax) return response;
    iterator_.clear();
    if (is_trimmed) after.clear();
    WaitBeforeAttempt(attempt);
  }
}

absl::Status ShardReader::TakeEmptyPage(double asked_at) {
  ++empty_pages_;
  if (is_exact_) {
    ASSIGN_OR_RETURN(const std::string latest, NewIterator("LATEST"));
    is_anchored_ = true;
    is_at_end_ = PositionInIterator(latest, id_) == PositionInIterator(iterator_, id_);
    if (is_at_end_) read_through_ = asked_at;
  } else if (is_anchored_ && --unproven_pages_ < 0) {
    is_at_end_ = read_through_ + kSecondsPerEmptyPage >= asked_at;
    read_through_ = std::min(read_through_ + kSecondsPerEmptyPage, asked_at);
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> ShardReader::ReadPage(ChangeWriter& changes) {
  polled_at_ = source_.Now();
  is_at_end_ = false;
  ASSIGN_OR_RETURN(const std::string response, NextPage());
  if (JsonAt(response, "Records").empty())
    return MakeError(ErrorKind::kInternal, "the source has sent a page without Records");
  const std::vector<absl::string_view> records = JsonListAt(response, "Records");
  ASSIGN_OR_RETURN(const uint64_t count, changes.Apply(records));
  iterator_ = JsonTextAt(response, "NextShardIterator");
  position_.is_done = iterator_.empty();
  if (records.empty()) {
    if (!position_.is_done) RETURN_IF_ERROR(TakeEmptyPage(polled_at_));
    return count;
  }
  const absl::string_view last = JsonAt(records.back(), "dynamodb");
  const double time = JsonNumberAt(last, "ApproximateCreationDateTime");
  position_.after = JsonTextAt(last, "SequenceNumber");
  read_through_ = std::min(time, polled_at_);
  const int64_t gap = std::exchange(empty_pages_, 0);
  if (!is_anchored_) longest_gap_ = std::max(longest_gap_, gap);
  if (time > opened_at_) {
    is_anchored_ = true;
    unproven_pages_ = 0;
  }
  return count;
}

bool ShardReader::MayHaveMore(int64_t empty_pages_min) const {
  if (is_exact_) return !is_at_end_;
  return empty_pages_ < empty_pages_min || (is_anchored_ && !is_at_end_);
}

bool ShardReader::IsDue() const {
  const double pause =
      std::clamp(static_cast<double>(empty_pages_) / 20, kPollSecondsMin, kPollSecondsMax);
  return std::abs(source_.Now() - polled_at_) >= pause;
}

}  // namespace ringleader::ctl
