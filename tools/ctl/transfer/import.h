// Writes the records of one file with bounded parallelism.
//
// A broken record or a failed write is reported as file:line and does not stop the others. Only one
// record of a key is written at a time, so the last one wins. Of those that wait meanwhile only the
// newest is written, and the others count as it does.
//
// A write that fails for overload or an outage is repeated for `patience`. After an overload it is
// also repeated once if it was in a widened WriteWindow, and whenever other writes have succeeded
// meanwhile.
#ifndef RINGLEADER_CTL_TRANSFER_IMPORT_H_
#define RINGLEADER_CTL_TRANSFER_IMPORT_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "common/env/clock.h"
#include "jobs/formats/record_reader.h"
#include "ringleader/client.h"

namespace ringleader::ctl {

struct ImportCounts {
  uint64_t written = 0;
  uint64_t deleted = 0;
  uint64_t broken = 0;              // records that are no item
  uint64_t failed = 0;              // writes that failed, unknown outcomes included
  uint64_t failed_transiently = 0;  // those of them that met overload or an outage
  ErrorKind transient_kind = ErrorKind::kUnavailable;  // of the last one
};

struct ImportOptions {
  std::string file_name;  // as it is named in messages
  uint32_t outstanding_max = 256;
  std::function<void(const model::Item& item, bool deletes, Callback<WriteResult> done)>
      write;  // may call back on another thread
  std::function<void(absl::string_view message)>
      report;  // called on any thread, one call at a time
  std::function<void(const ImportCounts& counts)> progress = [](const ImportCounts&) {};
  std::chrono::milliseconds slow_after{1000};
  model::TableSchema schema = {};  // of the target
  Duration patience{0};
  // These two are called like `report`: with the first error for which the import waits, and with
  // the key of each item that was written.
  std::function<void(const absl::Status& cause)> on_waiting = [](const absl::Status&) {};
  std::function<void(absl::string_view key)> on_written = [](absl::string_view) {};
};

// Reads all records, waits for every write, and adds to `counts`. Returns the reader's error, if
// any.
absl::Status ImportRecords(records::RecordReader& reader, const ImportOptions& options,
                           ImportCounts& counts);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_TRANSFER_IMPORT_H_
