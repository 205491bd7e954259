// CopyTarget is the table of this cluster that a copy writes. It waits out throttling and outages.
// Methods block. Thread-safe.
#ifndef RINGLEADER_CTL_COPY_TARGET_H_
#define RINGLEADER_CTL_COPY_TARGET_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "ringleader/client.h"

namespace ringleader::ctl {

class CopyTarget {
 public:
  // `client` must outlive the object. One call has at most `batch_max` requests outstanding.
  CopyTarget(Client& client, TableDescription table, size_t batch_max)
      : client_(client), table_(std::move(table)), batch_max_(batch_max) {}

  const TableDescription& table() const { return table_; }
  uint64_t written() const { return written_; }
  uint64_t deleted() const { return deleted_; }
  Item KeyOf(const Item& item) const;

  // The entries must have distinct keys, because they are applied in any order.
  absl::Status Write(const std::vector<BatchEntry>& entries);
  absl::StatusOr<std::vector<ReadResult>> Read(const std::vector<Item>& keys);
  absl::StatusOr<QueryPage> Scan(const QueryOptions& options);

 private:
  // Repeats `attempt` while its error may pass.
  static absl::Status Insist(const std::function<absl::Status()>& attempt);
  // Keeps the entries that have failed.
  absl::Status WriteOnce(std::vector<BatchEntry>& entries);

  Client& client_;
  const TableDescription table_;
  const size_t batch_max_;
  std::atomic<uint64_t> written_ = 0;
  std::atomic<uint64_t> deleted_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_TARGET_H_
