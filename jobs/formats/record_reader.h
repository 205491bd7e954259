// RecordReader reads the items of a file in any of the formats of docs/operations/import-export.md,
// which it recognizes by content. Its memory is bounded by the longest record. Not thread-safe.
#ifndef RINGLEADER_JOBS_FORMATS_RECORD_READER_H_
#define RINGLEADER_JOBS_FORMATS_RECORD_READER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jobs/formats/compression.h"
#include "model/item.h"
#include "model/json.h"
#include "model/table_schema.h"

namespace ringleader::records {

enum class Notation : uint8_t { kAuto, kPlain, kDynamoDb };

struct ReadOptions {
  std::string partition_key =
      {};  // of the target table; tells an item from an envelope, and a CSV header from other text
  std::map<std::string, model::AttributeType> column_types = {};  // other CSV columns are strings
  Notation notation = Notation::kAuto;
  char csv_delimiter = 0;                    // 0: detected
  std::vector<std::string> csv_header = {};  // if set, the file is CSV and has no header of its own
  size_t record_bytes_max = model::kJsonBytesMax;
  std::function<void(uint64_t line, absl::string_view message)> warn = [](uint64_t,
                                                                          absl::string_view) {};
  std::string table = {};         // selects one of the tables of a NoSQL Workbench model
  uint32_t skipped_lines = 0;     // at the start of the file
  bool trims_cells = false;       // of CSV; a header that is padded with spaces sets it
  bool has_next_page = false;     // another file continues this page of a scan
  bool requires_records = false;  // text without any record is an error
  std::vector<std::string> expected_columns = {};  // a CSV header that lacks one gets a warning
  std::string sort_key = {};                       // of the target table
  bool reports_duplicates = false;    // warns if a record repeats the key of one near the start
  bool expects_ion = false;           // the text is Ion unless it is JSON or CSV
  std::string expiry_attribute = {};  // its CSV column holds numbers, unless it has another type
  std::string encoding = "UTF-8";
  // A CSV cell such as '+1 in a column without a stated type breaks its record, because its
  // apostrophe may only guard it from a spreadsheet.
  bool doubts_apostrophes = false;
  // Outside an export, this CSV column may have any letter case, and its empty cell is a string.
  std::string value_column = {};
  bool trusts_base64 = false;  // decodes a value of Consul that could also be plain text

  // Sets the names of the keys and of the expiry attribute, and the types of all key columns.
  void UseKeysOf(const model::TableSchema& schema);
};

// How the value of a key of Consul was read. kNone is any other record.
enum class ConsulValue : uint8_t { kNone, kDecoded, kPlain };

struct Record {
  uint64_t line = 0;
  absl::StatusOr<model::Item>
      item;              // an error: this record is broken, and the others may still be read
  bool deletes = false;  // `item` is the key of an item to delete
  ConsulValue consul_value = ConsulValue::kNone;
};

class RecordReader {
 public:
  virtual ~RecordReader() = default;
  // Returns nothing at the end. After an error, the rest of the file cannot be read.
  virtual absl::StatusOr<std::optional<Record>> Next() = 0;
};

// Reads the beginning of the file. Returns INVALID_ARGUMENT if it has no known format.
absl::StatusOr<std::unique_ptr<RecordReader>> OpenRecords(ReadBytes input, ReadOptions options);

// Reads the whole file, and returns INVALID_ARGUMENT if it is not text in `encoding`. It leaves
// other errors to OpenRecords, which returns the records before them.
absl::Status CheckIsText(ReadBytes input, const std::string& encoding);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_RECORD_READER_H_
