// Reads and writes CSV as in RFC 4180, with any of several delimiters and either line end.
#ifndef RINGLEADER_JOBS_FORMATS_CSV_H_
#define RINGLEADER_JOBS_FORMATS_CSV_H_

#include <memory>
#include <string>

#include "jobs/formats/record_reader.h"
#include "jobs/formats/text_input.h"

namespace ringleader::records {

// If the first row names the partition key in any letter case, consumes it, stores its names,
// types, delimiter and padding in `options`, and returns true.
bool TakeCsvHeader(TextInput& text, ReadOptions& options);
// Consumes the lines above a header and returns true, if each has too few cells to be a row. One
// may have more if an empty line precedes the header.
bool SkipCsvTitle(TextInput& text, const ReadOptions& options);
// Returns the likely reason why TakeCsvHeader has failed, and the next step.
std::string WhyNoCsvHeader(TextInput& text, const ReadOptions& options);
// `options` must have a header. An empty cell gives no attribute, unless an export quoted it.
std::unique_ptr<RecordReader> NewCsvReader(TextInput text, ReadOptions options);

// Returns a quoted cell. Text that a spreadsheet would run as a formula gets a leading apostrophe.
// So does such text after apostrophes of its own, which lets an import remove exactly one.
std::string CsvCell(absl::string_view text);
// Numbers, booleans and binary values are not quoted, so an import can tell them from text.
// Documents and sets are plain JSON.
std::string CsvCell(const model::AttributeValue& value);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_CSV_H_
