#include "dynamodb/request/stream_names.h"

#include <optional>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "dynamodb/errors.h"
#include "dynamodb/request/arn.h"
#include "dynamodb/stream_json.h"

namespace ringleader::dynamodb {
namespace {

constexpr absl::string_view kStreamInfix = "/stream/";

}  // namespace

StreamName StreamName::Of(absl::string_view table, int64_t created_ms) {
  return {.label = absl::FormatTime("%Y-%m-%dT%H:%M:%E3S", absl::FromUnixMillis(created_ms),
                                    absl::UTCTimeZone()),
          .table = std::string(table)};
}

absl::StatusOr<StreamName> StreamName::FromArn(absl::string_view arn) {
  // A table may be named "stream", and a label has no slash.
  const size_t infix = arn.rfind(kStreamInfix);
  const std::optional<absl::string_view> table = TableOfArn(arn.substr(0, infix));
  if (infix == absl::string_view::npos || !table.has_value() || table->empty()) {
    return ValidationError("Invalid StreamArn");
  }
  return StreamName{.label = std::string(arn.substr(infix + kStreamInfix.size())),
                    .table = std::string(*table)};
}

std::string StreamName::Arn(absl::string_view region) const {
  return absl::StrCat(TableArn(region, table), kStreamInfix, label);
}

std::optional<ShardName> ShardName::Parse(absl::string_view text) {
  constexpr size_t kNumberAt = 8, kTokenAt = 29, kTagAt = 45;
  ShardName name;
  if (text.size() < kTagAt || !absl::SimpleAtoi(text.substr(kNumberAt, 20), &name.number) ||
      !absl::SimpleHexAtoi(text.substr(kTokenAt, 16), &name.first_token) ||
      (text.size() > kTagAt && !absl::SimpleHexAtoi(text.substr(kTagAt), &name.tag.emplace())) ||
      name.Text() != text)
    return std::nullopt;
  return name;
}

std::string ShardName::Text() const {
  std::string text = absl::StrCat("shardId-", absl::Dec(number, absl::kZeroPad20), "-",
                                  absl::Hex(first_token, absl::kZeroPad16));
  if (tag.has_value()) absl::StrAppend(&text, absl::Hex(*tag, absl::kZeroPad16));
  return text;
}

std::string SequenceNumber(uint64_t sequence) { return SequenceNumberText(sequence); }

absl::StatusOr<uint64_t> ParseSequenceNumber(absl::string_view text) {
  absl::string_view digits = absl::ClippedSubstr(text, 1);
  uint64_t sequence = 0;
  if (absl::SimpleAtoi(digits, &sequence) && SequenceNumber(sequence) == text) return sequence;
  return ValidationError("Invalid SequenceNumber for the shard");
}

absl::StatusOr<ShardIterator> ShardIterator::Parse(absl::string_view text) {
  const std::vector<absl::string_view> parts = absl::StrSplit(text, absl::MaxSplits('|', 3));
  const absl::Status invalid = ValidationError("Invalid ShardIterator");
  if (parts.size() != 4) return invalid;
  const absl::StatusOr<StreamName> stream = StreamName::FromArn(parts[0]);
  const absl::StatusOr<uint64_t> sequence = ParseSequenceNumber(parts[2]);
  int64_t issued_ms = 0;
  if (!stream.ok() || !sequence.ok() || !absl::SimpleAtoi(parts[3], &issued_ms)) return invalid;
  return ShardIterator{*stream, std::string(parts[1]), *sequence, issued_ms};
}

std::string ShardIterator::Text(absl::string_view region) const {
  return absl::StrCat(stream.Arn(region), "|", shard_id, "|", SequenceNumber(sequence), "|",
                      issued_ms);
}

}  // namespace ringleader::dynamodb
