// gzip and Zstandard, for files of items and HTTP bodies.
#ifndef RINGLEADER_JOBS_FORMATS_COMPRESSION_H_
#define RINGLEADER_JOBS_FORMATS_COMPRESSION_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::records {

// Returns the next bytes of an input, or an empty string at its end. It may block.
using ReadBytes = std::function<absl::StatusOr<std::string>()>;

// Returns `input` decompressed if `head`, its first bytes, are those of gzip or Zstandard, and
// otherwise `input` itself. Each read returns at most 256 KiB. Damaged or truncated data is
// DATA_LOSS.
ReadBytes Decompressed(absl::string_view head, ReadBytes input);

// Returns one gzip member. Members may be concatenated.
std::string Gzip(absl::string_view text);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_COMPRESSION_H_
