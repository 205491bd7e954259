#include "node/lease/kept_blocks.h"

#include <algorithm>
#include <string>

#include "common/base/checksummed.h"
#include "common/base/logging.h"
#include "ringleader/cache/v1/holders.pb.h"

namespace ringleader {
namespace {

constexpr absl::string_view kBlocksFile = "cache-blocks";
constexpr char kBlocksFormat = 1;
constexpr size_t kBlocksHeaderBytes = 1 + sizeof(uint64_t);
constexpr uint64_t kBlocksFileBytesMax = 1 << 20;

}  // namespace

absl::Status SaveBlocks(FileSystem& file_system, absl::string_view directory, int64_t now_us,
                        const CacheClients& clients) {
  cache::v1::HoldersResponse list;
  clients.ListBlocks(list);
  std::string bytes(1, kBlocksFormat);
  PutFixed64(static_cast<uint64_t>(now_us), bytes);
  return ReplaceFile(file_system, JoinPath(directory, kBlocksFile),
                     AddChecksum(bytes + list.SerializeAsString()));
}

void LoadBlocks(FileSystem& file_system, absl::string_view directory, int64_t now_us,
                CacheClients& clients) {
  const std::string path = JoinPath(directory, kBlocksFile);
  const absl::StatusOr<std::string> bytes = ReadFile(file_system, path, kBlocksFileBytesMax);
  if (absl::IsNotFound(bytes.status())) return;
  const auto content = bytes.ok() ? StripChecksum(*bytes, kBlocksHeaderBytes) : std::nullopt;
  cache::v1::HoldersResponse list;
  if (!content.has_value() || content->front() != kBlocksFormat ||
      !list.ParseFromString(std::string(content->substr(kBlocksHeaderBytes)))) {
    LogWarning(
        path,
        " cannot be read, so no caching client is blocked here; repeat `ringctl cache block`: ",
        bytes.ok() ? "it is damaged" : bytes.status().message());
    return;
  }
  const auto saved_us = static_cast<int64_t>(LoadFixed64(content->data() + 1));
  const std::chrono::microseconds passed(std::max<int64_t>(now_us - saved_us, 0));
  for (const cache::v1::Block& block : list.blocks()) {
    const Duration left = std::chrono::seconds(block.seconds()) - passed;
    if (left > Duration(0)) clients.Block(block.client(), left).IgnoreError();
  }
}

}  // namespace ringleader
