// TableWriter writes files of records into one table and sums up the result, for `ringctl import`.
#ifndef RINGLEADER_CTL_TRANSFER_TABLE_WRITER_H_
#define RINGLEADER_CTL_TRANSFER_TABLE_WRITER_H_

#include <cstdint>
#include <string>
#include <utility>

#include "ctl/frame/context.h"
#include "ctl/frame/progress_bar.h"
#include "ctl/transfer/distinct_keys.h"
#include "ctl/transfer/export_set.h"
#include "ctl/transfer/import.h"

namespace ringleader::ctl {

// Creates the table, or returns the existing one if that has the same key.
absl::StatusOr<TableDescription> CreateUnlessPresent(Client& client, const std::string& name,
                                                     const KeySchema& key,
                                                     const TableOptions& options);

class TableWriter {
 public:
  // `context` and `connection` must outlive the object. `bytes_total` is the size of all inputs, or
  // 0.
  TableWriter(const Context& context, client::Connection& connection, std::string table,
              uint32_t parallel, Duration patience, uint64_t bytes_total)
      : context_(context),
        connection_(connection),
        table_(std::move(table)),
        parallel_(parallel),
        patience_(patience),
        bar_(bytes_total) {}

  // Returns the table's schema, or an error that says how to create the table.
  absl::StatusOr<model::TableSchema> FindSchema();
  // Reports each problem on standard error.
  void Write(const DataFile& file, records::ReadBytes input, records::ReadOptions options);
  // Prints the summary, or returns it if anything was not written.
  absl::Status Finish();

  // The inputs add to it.
  uint64_t* bytes_read() { return &bytes_read_; }

 private:
  const Context& context_;
  client::Connection& connection_;
  const std::string table_;
  const uint32_t parallel_;
  const Duration patience_;
  model::TableSchema schema_;  // set by FindSchema
  ProgressBar bar_;
  ImportCounts counts_;
  DistinctKeys written_keys_;
  uint64_t bytes_read_ = 0;
  uint64_t unread_files_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_TABLE_WRITER_H_
