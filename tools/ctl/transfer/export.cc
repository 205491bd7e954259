#include "ctl/transfer/export.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "ringleader/error.h"

namespace ringleader::ctl {
namespace {

// What is wrong with one partition, or with the moment; everything else is wrong with the request.
bool MayBeOnePartitions(const absl::Status& error) {
  switch (KindOf(error)) {
    case ErrorKind::kThrottled:
    case ErrorKind::kUnknownOutcome:
    case ErrorKind::kDeadline:
    case ErrorKind::kUnavailable:
    case ErrorKind::kInternal:
      return true;
    default:
      return false;
  }
}

// The tokens from a position on that are still to be read.
struct UnreadRange {
  ScanPosition from;
  model::Token last_token = 0;
  MissingPartition cause = {};
};

// Adds the rest of each partition that fails to `unread`.
absl::Status ReadRange(const UnreadRange& range, std::chrono::milliseconds timeout,
                       const ScanPartition& scan, const WriteItems& write,
                       std::vector<UnreadRange>& unread) {
  for (ScanPosition position = range.from;;) {
    PartitionPage page = scan(position, timeout);
    if (!page.status.ok() && !MayBeOnePartitions(page.status)) return page.status;
    if (!page.status.ok()) {
      unread.push_back(
          {position, page.last_token, {page.partition, !position.after.empty(), page.status}});
    } else if (absl::Status written = write(page.items); !written.ok()) {
      return written;
    }
    if (page.next.after.empty() && page.last_token >= range.last_token) return absl::OkStatus();
    position = page.next.after.empty() ? ScanPosition{page.last_token + 1} : std::move(page.next);
  }
}

}  // namespace

ExportResult ExportTable(const ExportOptions& options, const ScanPartition& scan,
                         const WriteItems& write) {
  ExportResult result;
  std::vector<UnreadRange> unread = {{{}, UINT64_MAX}};
  for (const std::chrono::milliseconds timeout : {options.brief_timeout, options.timeout}) {
    for (const UnreadRange& range : std::exchange(unread, {})) {
      result.status = ReadRange(range, timeout, scan, write, unread);
      if (!result.status.ok()) return result;
    }
  }
  for (const UnreadRange& range : unread) result.missing.push_back(range.cause);
  return result;
}

std::string MissingText(const ExportResult& result, size_t partitions) {
  std::vector<std::string> names;
  for (const MissingPartition& missing : result.missing) {
    names.push_back(absl::StrCat(missing.id, missing.is_begun ? " (partly exported)" : ""));
  }
  return absl::StrCat(
      result.missing.size(), " of ", partitions,
      " partitions could not be read: ", absl::StrJoin(names, ", "),
      ". Last error: ", result.missing.empty() ? "" : result.missing.back().why.message());
}

}  // namespace ringleader::ctl
