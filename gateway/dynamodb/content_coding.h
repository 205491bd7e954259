// The gzip coding and the checksum of HTTP bodies. Thread-safe.
#ifndef RINGLEADER_GATEWAY_DYNAMODB_CONTENT_CODING_H_
#define RINGLEADER_GATEWAY_DYNAMODB_CONTENT_CODING_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ringleader::dynamodb {

// Returns whether an Accept-Encoding header allows gzip.
bool AcceptsGzip(absl::string_view header);

// Returns a SerializationException for damaged input, and OUT_OF_RANGE as soon as the result
// exceeds `bytes_max`.
absl::StatusOr<std::string> Gunzip(absl::string_view bytes, size_t bytes_max);

// Returns the value of x-amz-crc32: the CRC-32 of IEEE 802.3, not the CRC-32C of the log.
uint32_t BodyChecksum(absl::string_view bytes);

}  // namespace ringleader::dynamodb

#endif  // RINGLEADER_GATEWAY_DYNAMODB_CONTENT_CODING_H_
