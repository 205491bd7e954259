#include "gateway/dynamodb/content_coding.h"

#include <zlib.h>

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "jobs/formats/compression.h"
#include "model/error.h"

namespace ringleader::dynamodb {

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

absl::StatusOr<std::string> Gunzip(absl::string_view bytes, size_t bytes_max) {
  const records::ReadBytes read =
      records::Decompressed("\x1f\x8b", [&bytes] { return std::string(std::exchange(bytes, "")); });
  for (std::string plain;;) {
    const absl::StatusOr<std::string> piece = read();
    if (!piece.ok()) return model::SerializationError("The request body is not valid gzip");
    if (piece->empty()) return plain;
    if (plain.size() + piece->size() > bytes_max)
      return absl::OutOfRangeError("the body is too long");
    plain += *piece;
  }
}

uint32_t BodyChecksum(absl::string_view bytes) {
  return static_cast<uint32_t>(
      crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

}  // namespace ringleader::dynamodb
