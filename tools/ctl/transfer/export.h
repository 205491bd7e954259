// Reads a whole table partition by partition, for an export without a snapshot. A partition that is
// unavailable costs its own items and no others, however unevenly splits have divided the ring.
//
// Each partition is asked for briefly at first; those that did not answer then are asked once more
// at the end, for longer, from where their last page ended.
#ifndef RINGLEADER_CTL_TRANSFER_EXPORT_H_
#define RINGLEADER_CTL_TRANSFER_EXPORT_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "model/item.h"
#include "model/token.h"

namespace ringleader::ctl {

struct ExportOptions {
  // Of one page: at first, and when those that are missing are asked again.
  std::chrono::milliseconds brief_timeout{2000};
  std::chrono::milliseconds timeout{10000};
};

struct ScanPosition {
  model::Token token = 0;  // of `after`, or else the first of a partition
  std::string after = {};  // the encoded key after which the scan continues
};

struct PartitionPage {
  // These two describe the partition that was asked, also after an error.
  uint64_t partition = 0;
  model::Token last_token = 0;
  absl::Status status = {};
  std::vector<model::Item> items = {};
  ScanPosition next = {};  // without `after` at the end of the partition
};

// Reads a page of the partition that has the position's token now.
using ScanPartition = std::function<PartitionPage(const ScanPosition&, std::chrono::milliseconds)>;
// Takes the items in no particular order. An error ends the export with it.
using WriteItems = std::function<absl::Status(const std::vector<model::Item>&)>;

struct MissingPartition {
  uint64_t id = 0;
  bool is_begun = false;  // some of its items are written
  absl::Status why;
};

struct ExportResult {
  std::vector<MissingPartition> missing;
  // Not OK: it ended early, by an error of writing or one that no other partition would spare.
  absl::Status status;
};

ExportResult ExportTable(const ExportOptions& options, const ScanPartition& scan,
                         const WriteItems& write);

// What an operator is told: which partitions are missing, and why.
std::string MissingText(const ExportResult& result, size_t partitions);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_EXPORT_H_
