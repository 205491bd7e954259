// Finds the header of a CSV file, and with it the delimiter and the types of the columns.
#ifndef RINGLEADER_JOBS_FORMATS_CSV_HEADER_H_
#define RINGLEADER_JOBS_FORMATS_CSV_HEADER_H_

#include <optional>
#include <string>
#include <vector>

#include "jobs/formats/record_reader.h"
#include "jobs/formats/text_input.h"

namespace ringleader::records {

struct CsvColumn {
  std::string title;                              // as the header has it
  std::string name = {};                          // of its attribute
  std::optional<model::AttributeType> type = {};  // that its title states
};

struct CsvHeader {
  enum class Origin : uint8_t {
    kOther,
    kExport,        // as in csv_export.h; a spreadsheet may have saved it again
    kQuotedExport,  // of release 0.11 or earlier, in which only quotes tell text from other types
  };

  std::vector<CsvColumn> columns = {};
  Origin origin = Origin::kOther;
  char delimiter = ',';
  bool is_padded = false;                 // with spaces beside each delimiter
  std::vector<std::string> renamed = {};  // the known columns whose names had another letter case

  bool Has(absl::string_view name) const;
};

// If the first row names the partition key in any letter case, consumes and returns it.
std::optional<CsvHeader> TakeCsvHeader(TextInput& text, const ReadOptions& options);
// Returns the header that the options give to a file without one.
CsvHeader GivenCsvHeader(TextInput& text, const ReadOptions& options);
// Consumes the lines above a header and returns true, if each has too few cells to be a row. One
// may have more if an empty line precedes the header.
bool SkipCsvTitle(TextInput& text, const ReadOptions& options);
// Returns the likely reason why TakeCsvHeader has failed, and the next step.
std::string WhyNoCsvHeader(TextInput& text, const ReadOptions& options);

// Removes the apostrophe by which a quoted export has guarded a formula.
void RemoveApostrophe(std::string& text);

}  // namespace ringleader::records

#endif  // RINGLEADER_JOBS_FORMATS_CSV_HEADER_H_
