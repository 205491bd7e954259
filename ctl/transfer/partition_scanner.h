// PartitionScanner reads the pages of single partitions for ExportTable. Thread-compatible.
#ifndef RINGLEADER_CTL_TRANSFER_PARTITION_SCANNER_H_
#define RINGLEADER_CTL_TRANSFER_PARTITION_SCANNER_H_

#include <string>
#include <utility>

#include "ctl/frame/context.h"
#include "ctl/transfer/export.h"

namespace ringleader::ctl {

// Returns the table's schema. It needs no metadata leader, and only the right to scan the table.
absl::StatusOr<model::TableSchema> FindScannedSchema(const Context& context,
                                                     client::Connection& connection,
                                                     const std::string& table);

class PartitionScanner {
 public:
  // `connection` must have a map, and outlive the object.
  PartitionScanner(client::Connection& connection, model::TableSchema schema, bool is_eventual)
      : connection_(connection), schema_(std::move(schema)), is_eventual_(is_eventual) {}

  // Is a ScanPartition.
  PartitionPage operator()(const ScanPosition& from, std::chrono::milliseconds timeout);

  // Returns a hash of all items that it has read, whatever their order.
  uint64_t digest() const { return digest_; }
  // Returns the number of partitions at its last read.
  size_t partitions() const { return partitions_; }

 private:
  absl::Status Take(const data::v1::Response& response, PartitionPage& page);

  client::Connection& connection_;
  const model::TableSchema schema_;
  const bool is_eventual_;
  uint64_t digest_ = 0;
  size_t partitions_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_PARTITION_SCANNER_H_
