// CopyTarget is the table of this cluster that a copy writes. It waits out throttling and outages.
// Methods block. Thread-safe.
#ifndef RINGLEADER_CTL_COPY_TARGET_H_
#define RINGLEADER_CTL_COPY_TARGET_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "ctl/transfer/write_window.h"
#include "ringleader/client.h"

namespace ringleader::ctl {

class CopyTarget {
 public:
  // `client` must outlive the object. `outstanding_max` bounds the writes of all threads together.
  CopyTarget(Client& client, TableDescription table, uint32_t outstanding_max)
      : client_(client),
        table_(std::move(table)),
        outstanding_max_(outstanding_max),
        window_({.id = table_.id, .key = table_.key}, outstanding_max) {}

  const TableDescription& table() const { return table_; }
  uint64_t written() const { return written_; }
  uint64_t deleted() const { return deleted_; }
  Item KeyOf(const Item& item) const;

  // `admit` gets an item that the table has refused, and returns true if it has removed the cause.
  void OnRefusal(std::function<absl::StatusOr<bool>(const Item&)> admit) {
    admit_ = std::move(admit);
  }

  // Returns the present description, or an error if the table has been deleted or replaced.
  absl::StatusOr<TableDescription> Describe();
  // Makes the update that `plan` derives from the description, if it derives one.
  absl::Status Update(
      const std::function<std::optional<TableUpdate>(const TableDescription&)>& plan);
  // The entries must have distinct keys, because they are applied in any order.
  absl::Status Write(std::vector<BatchEntry> entries);
  absl::StatusOr<std::vector<ReadResult>> Read(const std::vector<Item>& keys);
  absl::StatusOr<QueryPage> Scan(const QueryOptions& options);

 private:
  // Stops sending at the first failure. Returns the outcomes of the entries that it has sent.
  std::vector<absl::Status> Send(const std::vector<BatchEntry>& entries);
  // Keeps the entries that have failed or were not sent.
  absl::Status WriteOnce(std::vector<BatchEntry>& entries);

  Client& client_;
  const TableDescription table_;
  const uint32_t outstanding_max_;
  WriteWindow window_;
  std::function<absl::StatusOr<bool>(const Item&)> admit_ = [](const Item&) { return false; };
  std::atomic<uint64_t> written_ = 0;
  std::atomic<uint64_t> deleted_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_COPY_TARGET_H_
