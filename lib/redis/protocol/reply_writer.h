// ReplyWriter appends replies to a string in RESP2 or RESP3. A type that RESP2 lacks is written as
// Redis writes it there. Thread-compatible.
#ifndef RINGLEADER_REDIS_PROTOCOL_REPLY_WRITER_H_
#define RINGLEADER_REDIS_PROTOCOL_REPLY_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"

namespace ringleader::redis {

inline constexpr size_t kReplyBytesMax = 32 << 20;

class ReplyWriter {
 public:
  // `protocol` is 2 or 3. `output` outlives the writer.
  ReplyWriter(std::string& output, int protocol)
      : output_(output), start_(output.size()), protocol_(protocol) {}

  void Ok() { Simple("OK"); }
  // Both replace line breaks by spaces. An error begins with its code, such as "ERR".
  void Simple(absl::string_view text) { Line('+', text); }
  void Error(absl::string_view text) { Line('-', text); }
  void Integer(int64_t number) { Header(':', number); }
  void Count(size_t count) { Integer(static_cast<int64_t>(count)); }
  void Bulk(absl::string_view bytes);
  void BulkOrNull(const std::string* bytes) { bytes == nullptr ? Null() : Bulk(*bytes); }
  // Writes text for people, such as the reply to INFO.
  // `format` has three characters.
  void Verbatim(absl::string_view text, absl::string_view format = "txt");
  void BigNumber(absl::string_view digits) { is_resp3() ? Line('(', digits) : Bulk(digits); }
  void Double(double number);
  void DoubleText(absl::string_view text) { is_resp3() ? Line(',', text) : Bulk(text); }
  void Boolean(bool value);
  void Null() { output_ += is_resp3() ? "_\r\n" : "$-1\r\n"; }
  void NullArray() { output_ += is_resp3() ? "_\r\n" : "*-1\r\n"; }

  // The caller writes the elements after each of these.
  void Array(size_t count) { Header('*', static_cast<int64_t>(count)); }
  void Set(size_t count) { Header(is_resp3() ? '~' : '*', static_cast<int64_t>(count)); }
  void Push(size_t count) { Header(is_resp3() ? '>' : '*', static_cast<int64_t>(count)); }
  void Map(size_t pairs);
  // Begins an array of pairs, which is flat in RESP2. Pair precedes each of them.
  void Pairs(size_t pairs) { Array(is_resp3() ? pairs : 2 * pairs); }
  void Pair();

  bool is_resp3() const { return protocol_ == 3; }
  // Returns true if more than kReplyBytesMax were written. The output is then incomplete.
  bool has_overflowed() const { return output_.size() - start_ > kReplyBytesMax; }
  // Discards everything that this writer has written.
  void Reset() { output_.resize(start_); }

 private:
  void Header(char type, int64_t number);
  void Line(char type, absl::string_view text);

  std::string& output_;
  const size_t start_;
  const int protocol_;
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_PROTOCOL_REPLY_WRITER_H_
