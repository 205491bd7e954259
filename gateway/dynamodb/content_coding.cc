#include "gateway/dynamodb/content_coding.h"

#define ZLIB_CONST
#include <zlib.h>

#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "model/error.h"

namespace ringleader::dynamodb {
namespace {

constexpr int kGzipWindowBits = 16 + MAX_WBITS;  // 16 selects the gzip header
constexpr int kGzipMemoryLevel = 8;

void SetInput(absl::string_view bytes, z_stream& stream) {
  stream.next_in = reinterpret_cast<const Bytef*>(bytes.data());
  stream.avail_in = static_cast<uInt>(bytes.size());
}

}  // namespace

bool AcceptsGzip(absl::string_view header) {
  for (const absl::string_view entry : absl::StrSplit(header, ',')) {
    const std::pair<absl::string_view, absl::string_view> parts = absl::StrSplit(entry, ';');
    if (!absl::EqualsIgnoreCase(absl::StripAsciiWhitespace(parts.first), "gzip")) continue;
    absl::string_view parameter = absl::StripAsciiWhitespace(parts.second);
    double quality = 1;
    return !absl::ConsumePrefix(&parameter, "q=") ||
           (absl::SimpleAtod(parameter, &quality) && quality > 0);
  }
  return false;
}

std::optional<std::string> Gzip(absl::string_view bytes) {
  z_stream stream{};
  if (deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, kGzipWindowBits, kGzipMemoryLevel,
                   Z_DEFAULT_STRATEGY) != Z_OK) {
    return std::nullopt;
  }
  std::string packed(deflateBound(&stream, bytes.size()), '\0');
  SetInput(bytes, stream);
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  const int result = deflate(&stream, Z_FINISH);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  if (result != Z_STREAM_END) return std::nullopt;
  return packed;
}

absl::StatusOr<std::string> Gunzip(absl::string_view bytes, size_t bytes_max) {
  z_stream stream{};
  if (inflateInit2(&stream, kGzipWindowBits) != Z_OK)
    return absl::InternalError("zlib has no memory");
  SetInput(bytes, stream);
  std::string plain;
  std::array<char, 16 << 10> piece{};
  int result = Z_OK;
  while (result == Z_OK && stream.total_out <= bytes_max) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = piece.size();
    result = inflate(&stream, Z_NO_FLUSH);
    if (stream.total_out <= bytes_max) plain.append(piece.data(), piece.size() - stream.avail_out);
    // A gzip file may have several members. The reset would clear the total.
    if (result == Z_STREAM_END && stream.avail_in != 0) {
      const uLong total = stream.total_out;
      result = inflateReset(&stream);
      stream.total_out = total;
    }
  }
  const bool is_too_long = stream.total_out > bytes_max;
  inflateEnd(&stream);
  if (is_too_long) return absl::OutOfRangeError("the body is too long");
  if (result != Z_STREAM_END)
    return model::SerializationError("The request body is not valid gzip");
  return plain;
}

uint32_t BodyChecksum(absl::string_view bytes) {
  return static_cast<uint32_t>(
      crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

}  // namespace ringleader::dynamodb
