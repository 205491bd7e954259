// RequestParser reads Redis requests, both arrays of bulk strings and inline commands, from a byte
// stream that may be cut anywhere. It allocates only for bytes that have arrived.
// Thread-compatible.
#ifndef RINGLEADER_REDIS_PROTOCOL_REQUEST_PARSER_H_
#define RINGLEADER_REDIS_PROTOCOL_REQUEST_PARSER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::redis {

// A command's name and its arguments.
using Arguments = std::vector<std::string>;

// Each argument counts for this many bytes besides its own.
inline constexpr size_t kArgumentOverheadBytes = sizeof(std::string);

size_t BytesOf(const Arguments& arguments);

class RequestParser {
 public:
  static constexpr size_t kLineBytesMax = 64 << 10;

  explicit RequestParser(size_t request_bytes_max) : request_bytes_max_(request_bytes_max) {}

  // Consumes `input` up to the end of the next request, and returns that request. Returns no
  // arguments if `input` ends first. After an error, whose message is the reply for the client, the
  // parser must not be used again. The exception is OUT_OF_RANGE: the request is too large, and the
  // parser discards the rest of it.
  absl::StatusOr<Arguments> Next(absl::string_view& input);

  void set_request_bytes_max(size_t bytes) { request_bytes_max_ = bytes; }
  // Lets DEL and UNLINK exceed that limit, up to this one.
  void set_delete_bytes_max(size_t bytes) { delete_bytes_max_ = bytes; }
  // Returns the memory held by the incomplete request.
  size_t buffered_bytes() const { return line_.size() + request_bytes_; }
  // Returns the bytes that the current argument has announced, and that the parser will keep.
  size_t awaited_bytes() const { return is_discarding_ ? 0 : bulk_bytes_left_; }

 private:
  absl::Status TakeLine(absl::string_view line);
  absl::Status TakeBulk(absl::string_view& input);
  absl::Status TooLarge() const;
  bool Fits(size_t bytes) const;

  size_t request_bytes_max_;
  size_t delete_bytes_max_ = 0;
  std::string line_;  // the part of a line that came with earlier input
  Arguments arguments_;
  size_t request_bytes_ = 0;
  int64_t arguments_left_ = 0;
  bool is_discarding_ = false;
  size_t bulk_bytes_left_ = 0;  // including the line ending
};

}  // namespace ringleader::redis

#endif  // RINGLEADER_REDIS_PROTOCOL_REQUEST_PARSER_H_
