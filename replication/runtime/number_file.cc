#include "replication/runtime/number_file.h"

#include "absl/strings/str_cat.h"
#include "common/base/checksummed.h"
#include "common/base/coding.h"
#include "common/base/status.h"

namespace ringleader::replication {
namespace {

constexpr char kNumberFileFormat = 1;
constexpr uint64_t kNumberFileBytesMax = 16 << 20;

}  // namespace

absl::Status SaveNumbers(FileSystem& file_system, const std::string& path,
                         const std::vector<uint64_t>& numbers) {
  std::string bytes(1, kNumberFileFormat);
  for (const uint64_t number : numbers) PutVarint(number, bytes);
  return ReplaceFile(file_system, path, AddChecksum(std::move(bytes)));
}

absl::StatusOr<std::vector<uint64_t>> LoadNumbers(FileSystem& file_system,
                                                  const std::string& path) {
  const absl::StatusOr<std::string> bytes = ReadFile(file_system, path, kNumberFileBytesMax);
  if (absl::IsNotFound(bytes.status())) return std::vector<uint64_t>();
  RETURN_IF_ERROR(bytes.status());
  const absl::Status damaged = absl::DataLossError(absl::StrCat(path, " is damaged"));
  const auto content = StripChecksum(*bytes, 1);
  if (!content.has_value() || content->front() != kNumberFileFormat) return damaged;
  Decoder decoder(content->substr(1));
  std::vector<uint64_t> numbers;
  while (decoder.ok() && decoder.remaining() > 0) numbers.push_back(decoder.Varint());
  if (!decoder.ok()) return damaged;
  return numbers;
}

}  // namespace ringleader::replication
