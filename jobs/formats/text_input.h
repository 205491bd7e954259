// TextInput presents a file as UTF-8 text, whatever its compression and line ends. It reads only as
// far as it is asked to, so it works on a pipe and on a file of any size. Not thread-safe.
#ifndef RINGLEADER_JOBS_FORMATS_TEXT_INPUT_H_
#define RINGLEADER_JOBS_FORMATS_TEXT_INPUT_H_

#include <cstdint>
#include <string>

#include "jobs/formats/compression.h"

namespace ringleader::records {

class TextInput {
 public:
  // Reads the first bytes, by which it recognizes gzip, Zstandard and a byte order mark. The text
  // ends with INVALID_ARGUMENT before the first bytes that are not in `encoding`.
  TextInput(ReadBytes input, const std::string& encoding);

  // Returns the text that is buffered and not consumed. Fill and Skip invalidate it.
  absl::string_view text() const { return absl::string_view(buffer_).substr(used_); }
  // Buffers more text. Returns false at the end of the input and after an error.
  bool Fill();
  // Returns the offset in text() of the first line end from `from` on, or the size of text() if the
  // input ends before. Stops buffering once the offset exceeds `limit`.
  size_t FindLineEnd(size_t from, size_t limit);
  void Skip(size_t bytes);
  // Consumes the rest of the line and its end, without buffering it.
  void SkipLine();
  // Consumes white space. Returns false if nothing follows.
  bool SkipSpace();

  // Returns the number of the line in which text() begins, from 1.
  uint64_t line() const { return line_; }
  // Returns the error that has ended the input, if any.
  const absl::Status& status() const { return status_; }
  bool has_byte_order_mark() const { return has_byte_order_mark_; }
  // Returns the first four bytes of the decompressed file, which need not be text.
  const std::string& head() const { return head_; }

 private:
  // Returns the first bytes, and makes `input_` yield them again.
  std::string PeekHead();

  ReadBytes input_;
  std::string head_;
  std::string buffer_;
  size_t used_ = 0;
  uint64_t line_ = 1;
  bool has_byte_order_mark_ = false;
  bool is_at_end_ = false;
  absl::Status status_;
};

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_TEXT_INPUT_H_
