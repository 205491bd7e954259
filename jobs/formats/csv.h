// Reads the rows of a CSV file as items.
#ifndef RINGLEADER_JOBS_FORMATS_CSV_H_
#define RINGLEADER_JOBS_FORMATS_CSV_H_

#include <memory>

#include "jobs/formats/csv_header.h"

namespace ringleader::records {

// `text` begins after the header. An empty cell gives no attribute, unless a quoted export has
// quoted it.
std::unique_ptr<RecordReader> NewCsvReader(TextInput text, CsvHeader header, ReadOptions options);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_CSV_H_
