#include "access/audit/fair_eviction.h"

#include <simdjson.h>

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"

namespace ringleader::access {
namespace {

using BytesByOwner = std::map<std::string, uint64_t>;

// A user owns the events of all its sessions, and a role those of its web identities. Session names
// and subjects are not used, because a caller could multiply them. Torn lines have the owner "".
std::string OwnerOf(simdjson::dom::parser& parser, absl::string_view line) {
  simdjson::dom::element event;
  if (parser.parse(line.data(), line.size()).get(event) != simdjson::SUCCESS) return "";
  std::string_view source;
  const bool is_session =
      event["eventSource"].get(source) == simdjson::SUCCESS && source.starts_with("sts.");
  for (const char* pointer :
       {"/userIdentity/sessionContext/sourceUserName",
        "/userIdentity/sessionContext/sessionIssuer/arn", "/userIdentity/identityProvider",
        "/userIdentity/userName", "/userIdentity/arn"}) {
    if (std::string_view name; event.at_pointer(pointer).get(name) == simdjson::SUCCESS) {
      return absl::StrCat(is_session ? "sessions of " : "", std::string(name));
    }
  }
  return "";
}

// Returns how much each owner has beyond the common limit.
BytesByOwner ExcessOf(BytesByOwner owners, uint64_t bytes_max) {
  std::vector<uint64_t> sizes;
  for (const auto& [owner, bytes] : owners) sizes.push_back(bytes);
  std::ranges::sort(sizes);
  uint64_t limit = bytes_max;
  for (size_t at = 0; at < sizes.size(); ++at) {
    limit = bytes_max / (sizes.size() - at);
    if (sizes[at] > limit) break;
    bytes_max -= sizes[at];
  }
  for (auto& [owner, bytes] : owners) bytes -= std::min(bytes, limit);
  return owners;
}

// Returns the lines that stay, and subtracts the others from `excess`.
std::string KeepLines(const std::string& content, BytesByOwner& excess, uint64_t& evicted) {
  simdjson::dom::parser parser;
  std::string kept;
  for (const absl::string_view line : absl::StrSplit(content, '\n', absl::SkipEmpty())) {
    uint64_t& bytes = excess[OwnerOf(parser, line)];
    if (bytes == 0) {
      absl::StrAppend(&kept, line, "\n");
    } else {
      bytes -= std::min<uint64_t>(bytes, line.size() + 1);
      ++evicted;
    }
  }
  return kept;
}

absl::StatusOr<std::string> ReadWhole(FileSystem& file_system, const std::string& path) {
  ASSIGN_OR_RETURN(const uint64_t size, file_system.FileSize(path));
  return ReadFile(file_system, path, size);
}

}  // namespace

absl::StatusOr<uint64_t> EvictFairly(FileSystem& file_system, const std::vector<std::string>& paths,
                                     uint64_t bytes_max, uint64_t file_bytes_max) {
  BytesByOwner owners;
  simdjson::dom::parser parser;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(const std::string content, ReadWhole(file_system, path));
    for (const absl::string_view line : absl::StrSplit(content, '\n', absl::SkipEmpty())) {
      owners[OwnerOf(parser, line)] += line.size() + 1;
    }
  }
  BytesByOwner excess = ExcessOf(std::move(owners), bytes_max);
  uint64_t evicted = 0;
  std::string earlier_path;
  std::string earlier;
  for (const std::string& path : paths) {
    ASSIGN_OR_RETURN(const std::string content, ReadWhole(file_system, path));
    std::string kept = KeepLines(content, excess, evicted);
    // Searches read the newest file first, so they cannot miss lines that move to an older one.
    if (kept.empty() || (!earlier.empty() && earlier.size() + kept.size() <= file_bytes_max)) {
      earlier += kept;
      if (!kept.empty()) RETURN_IF_ERROR(ReplaceFile(file_system, earlier_path, earlier));
      RETURN_IF_ERROR(file_system.RemoveFile(path));
      continue;
    }
    if (kept != content) RETURN_IF_ERROR(ReplaceFile(file_system, path, kept));
    earlier_path = path;
    earlier = std::move(kept);
  }
  return evicted;
}

}  // namespace ringleader::access
