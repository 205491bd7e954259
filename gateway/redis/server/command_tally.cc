#include "gateway/redis/server/command_tally.h"

#include <algorithm>

#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

// Scripts can invent codes.
constexpr size_t kErrorCodesMax = 128;
constexpr size_t kErrorCodeBytesMax = 32;

absl::string_view TakeReplyLine(absl::string_view& replies) {
  const absl::string_view line = replies.substr(0, replies.find("\r\n"));
  replies = absl::ClippedSubstr(replies, line.size() + 2);
  return line;
}

// Consumes one reply, and returns its first line.
absl::string_view TakeReply(absl::string_view& replies) {
  const absl::string_view first = replies.substr(0, replies.find("\r\n"));
  for (int64_t left = 1; left > 0 && !replies.empty(); --left) {
    const absl::string_view line = TakeReplyLine(replies);
    const int64_t count = ParseInteger(absl::ClippedSubstr(line, 1)).value_or(-1);
    if (count < 0) continue;
    if (line[0] == '$' || line[0] == '=') replies = absl::ClippedSubstr(replies, count + 2);
    if (line[0] == '*' || line[0] == '~' || line[0] == '%')
      left += line[0] == '%' ? 2 * count : count;
  }
  return first;
}

}  // namespace

void ErrorCounts::Add(absl::string_view message) {
  ++total_;
  std::string code(message.substr(0, std::min(message.find(' '), kErrorCodeBytesMax)));
  std::ranges::replace_if(
      code, [](char each) { return each <= ' ' || each == ':'; }, '_');
  MutexLock lock(mutex_);
  if (by_code_.size() < kErrorCodesMax || by_code_.contains(code)) ++by_code_[code];
  ++lasting_[lasting_.size() < kErrorCodesMax || lasting_.contains(code) ? code : "(other)"];
}

void ErrorCounts::Reset() {
  total_ = 0;
  MutexLock lock(mutex_);
  by_code_.clear();
}

std::map<std::string, uint64_t> ErrorCounts::by_code() const {
  MutexLock lock(mutex_);
  return by_code_;
}

std::map<std::string, uint64_t> ErrorCounts::lasting() const {
  MutexLock lock(mutex_);
  return lasting_;
}

void CommandTally::Count(const Command& command, bool is_timed) {
  CountsOf(command).calls.Add();
  current_ = &command;
  has_run_ = true;
  if (is_timed) untimed_.push_back(&command);
}

void CommandTally::NoteError(absl::string_view message) {
  counters_.errors.Add(message);
  if (current_ == nullptr) return;
  CommandCounts& counts = CountsOf(*current_);
  ++(has_run_ ? counts.failed : counts.rejected);
  ++counts.errors;
}

void CommandTally::NoteErrorsOf(const Job& job) {
  absl::string_view replies = job.output;
  if (absl::StartsWith(replies, "-") && job.is_exec) {
    current_ = FindCommand("exec");
    return NoteError(TakeReplyLine(replies).substr(1));
  }
  const bool has_several = job.is_exec || job.requests.size() > 1;
  if (!absl::StartsWith(replies, "-") && !(has_several && absl::StrContains(replies, "\r\n-")))
    return;
  if (job.is_exec) TakeReplyLine(replies);
  for (const Request& request : job.requests) {
    const absl::string_view line = TakeReply(replies);
    if (!absl::StartsWith(line, "-")) continue;
    counters_.errors.Add(line.substr(1));
    ++CountsOf(*request.command).failed;
    ++CountsOf(*request.command).errors;
  }
}

void CommandTally::RecordLatency(Duration elapsed) {
  for (const Command* const command : untimed_) {
    counters_.latency.Observe(elapsed);
    CountsOf(*command).nanoseconds.Add(elapsed / std::chrono::nanoseconds(1) / untimed_.size());
  }
  untimed_.clear();
  // A long MULTI must not leave its memory behind.
  if (untimed_.capacity() > 1024) untimed_.shrink_to_fit();
}

}  // namespace ringleader::redis
