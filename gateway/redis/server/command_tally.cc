#include "gateway/redis/server/command_tally.h"

#include <algorithm>
#include <array>

#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

// Scripts can invent codes.
constexpr size_t kErrorCodesMax = 128;
constexpr size_t kErrorCodeBytesMax = 32;
// These always have a series, which starts at 0.
constexpr std::array kOwnErrorCodes = {"BUSYGROUP",  "BUSYKEY",   "ERR",       "EXECABORT",
                                       "INVALIDOBJ", "NOAUTH",    "NOGROUP",   "NOPERM",
                                       "NOPROTO",    "NOSCRIPT",  "NOTBUSY",   "OOM",
                                       "TRYAGAIN",   "UNBLOCKED", "WRONGPASS", "WRONGTYPE"};

serving::TableResult ResultOfErrorReply(absl::string_view message) {
  if (absl::StartsWith(message, "OOM ")) return serving::TableResult::kThrottled;
  return absl::StartsWith(message, "TRYAGAIN ") ? serving::TableResult::kServerError
                                                : serving::TableResult::kClientError;
}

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

ErrorCounts::ErrorCounts() {
  for (const char* const code : kOwnErrorCodes) lasting_[code] = 0;
}

void ErrorCounts::Add(absl::string_view message) {
  ++total_;
  std::string code(message.substr(0, std::min(message.find(' '), kErrorCodeBytesMax)));
  std::ranges::replace_if(
      code, [](char each) { return each <= ' ' || each == ':'; }, '_');
  MutexLock lock(mutex_);
  if (by_code_.size() < kErrorCodesMax || by_code_.contains(code) ||
      std::ranges::count(kOwnErrorCodes, code) > 0)
    ++by_code_[code];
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
  uses_.push_back({&command, client_.database});
}

void CommandTally::Fail(serving::TableResult result) {
  if (uses_.empty() || !has_run_) uses_.push_back({current_, client_.database});
  uses_.back().result = result;
}

void CommandTally::NoteOutage() {
  if (current_ != nullptr) Fail(serving::TableResult::kServerError);
}

void CommandTally::NoteOutageOf(const Job& job) {
  // A blocked command has been counted before it began to wait.
  if (has_run_ && !uses_.empty() && uses_.back().command->Has(kBlocks)) uses_.pop_back();
  for (const Request& request : job.requests)
    uses_.push_back({request.command, client_.database, serving::TableResult::kServerError});
  current_ = nullptr;
}

void CommandTally::NoteError(absl::string_view message) {
  counters_.errors.Add(message);
  if (current_ == nullptr) return;
  CommandCounts& counts = CountsOf(*current_);
  ++(has_run_ ? counts.failed : counts.rejected);
  ++counts.errors;
  Fail(ResultOfErrorReply(message));
}

void CommandTally::NoteErrorsOf(const Job& job) {
  absl::string_view replies = job.output;
  auto use = uses_.end() - std::min(std::ssize(uses_), std::ssize(job.requests));
  if (absl::StartsWith(replies, "-") && job.is_exec) {
    for (; use != uses_.end(); ++use) use->result = ResultOfErrorReply(replies.substr(1));
    current_ = FindCommand("exec");
    return NoteError(TakeReplyLine(replies).substr(1));
  }
  const bool has_several = job.is_exec || job.requests.size() > 1;
  if (!absl::StartsWith(replies, "-") && !(has_several && absl::StrContains(replies, "\r\n-")))
    return;
  if (job.is_exec) TakeReplyLine(replies);
  for (const Request& request : job.requests) {
    const absl::string_view line = TakeReply(replies);
    Use* const own = use == uses_.end() ? nullptr : &*use++;
    if (!absl::StartsWith(line, "-")) continue;
    if (own != nullptr) own->result = ResultOfErrorReply(line.substr(1));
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
  for (const Use& use : uses_) {
    if (!HasKeys(*use.command)) continue;
    counters_.databases[use.database].Record(
        use.command->Has(kWrites) ? serving::TableAccess::kWrite : serving::TableAccess::kRead,
        use.result, elapsed);
  }
  untimed_.clear();
  uses_.clear();
  // A long MULTI must not leave its memory behind.
  if (untimed_.capacity() > 1024) untimed_.shrink_to_fit();
  if (uses_.capacity() > 1024) uses_.shrink_to_fit();
}

}  // namespace ringleader::redis
