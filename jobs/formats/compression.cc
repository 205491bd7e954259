#include "jobs/formats/compression.h"

#include <libdeflate.h>
#include <zlib.h>
#include <zstd.h>

#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "common/base/check.h"
#include "common/base/status.h"

namespace ringleader::records {
namespace {

constexpr size_t kInflatedChunkBytes = 256 << 10;
constexpr int kGzipWindowBits = 16 + MAX_WBITS;

class Inflater {
 public:
  Inflater(ReadBytes input, bool is_gzip)
      : input_(std::move(input)), zstd_(is_gzip ? nullptr : ZSTD_createDCtx()) {
    CHECK(inflateInit2(&gzip_, kGzipWindowBits) == Z_OK);
  }
  ~Inflater() {
    inflateEnd(&gzip_);
    ZSTD_freeDCtx(zstd_);
  }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  absl::StatusOr<std::string> Read() {
    std::string out(kInflatedChunkBytes, '\0');
    for (;;) {
      if (used_ == in_.size() && !may_have_output_) {
        ASSIGN_OR_RETURN(in_, input_());
        used_ = 0;
        if (in_.empty() && !is_complete_)
          return absl::DataLossError("the compressed data is truncated");
        if (in_.empty()) return std::string();
      }
      ASSIGN_OR_RETURN(const size_t size, zstd_ == nullptr ? StepGzip(out) : StepZstd(out));
      may_have_output_ = size == out.size() && !is_complete_;
      if (size == 0) continue;
      out.resize(size);
      return out;
    }
  }

 private:
  absl::StatusOr<size_t> StepGzip(std::string& out) {
    gzip_.next_in = reinterpret_cast<Bytef*>(in_.data() + used_);
    gzip_.avail_in = static_cast<uInt>(in_.size() - used_);
    gzip_.next_out = reinterpret_cast<Bytef*>(out.data());
    gzip_.avail_out = static_cast<uInt>(out.size());
    const int result = inflate(&gzip_, Z_NO_FLUSH);
    if (result != Z_OK && result != Z_STREAM_END && result != Z_BUF_ERROR)
      return absl::DataLossError("the gzip data is damaged");
    used_ = in_.size() - gzip_.avail_in;
    is_complete_ = result == Z_STREAM_END;
    if (is_complete_) inflateReset(&gzip_);
    return out.size() - gzip_.avail_out;
  }

  absl::StatusOr<size_t> StepZstd(std::string& out) {
    ZSTD_inBuffer from{in_.data(), in_.size(), used_};
    ZSTD_outBuffer to{out.data(), out.size(), 0};
    const size_t result = ZSTD_decompressStream(zstd_, &to, &from);
    if (ZSTD_isError(result) != 0)
      return absl::DataLossError(std::string("the Zstandard data cannot be read: ") +
                                 ZSTD_getErrorName(result));
    used_ = from.pos;
    is_complete_ = result == 0;
    return to.pos;
  }

  const ReadBytes input_;
  ZSTD_DCtx* const zstd_;
  z_stream gzip_ = {};
  std::string in_;
  size_t used_ = 0;
  bool is_complete_ = false;  // a member has just ended
  bool may_have_output_ = false;
};

}  // namespace

ReadBytes Decompressed(absl::string_view head, ReadBytes input) {
  const bool is_gzip = absl::StartsWith(head, "\x1f\x8b");
  // pzstd begins with a skippable frame, which has one of 16 magic numbers.
  const bool is_skippable =
      head.size() >= 4 && (head[0] & 0xf0) == 0x50 && head.substr(1, 3) == "\x2a\x4d\x18";
  if (!is_gzip && !is_skippable && !absl::StartsWith(head, "\x28\xb5\x2f\xfd")) return input;
  return [inflater = std::make_shared<Inflater>(std::move(input), is_gzip)] {
    return inflater->Read();
  };
}

// libdeflate is up to three times as fast as zlib, but cannot read a stream in parts.
std::string Gzip(absl::string_view text) {
  libdeflate_compressor* const compressor = libdeflate_alloc_compressor(/*compression_level=*/1);
  CHECK(compressor != nullptr);
  std::string out(libdeflate_gzip_compress_bound(compressor, text.size()), '\0');
  out.resize(
      libdeflate_gzip_compress(compressor, text.data(), text.size(), out.data(), out.size()));
  libdeflate_free_compressor(compressor);
  CHECK(!out.empty());
  return out;
}

}  // namespace ringleader::records
