// Creates the tables and items that --tables and --seed name. It blocks.
#ifndef RINGLEADER_STANDALONE_FIRST_DATA_H_
#define RINGLEADER_STANDALONE_FIRST_DATA_H_

#include <string>

#include "absl/status/status.h"
#include "standalone/start_settings.h"

namespace ringleader::standalone {

// Reads the files of --tables into `settings.first_tables`.
absl::Status ReadFirstTables(StartSettings& settings);

// `directory` holds the data of the process. `prefix` is put before the name of each table.
absl::Status PrepareData(const StartSettings& settings, const std::string& directory,
                         const std::string& prefix = "");

}  // namespace ringleader::standalone

#endif  // RINGLEADER_STANDALONE_FIRST_DATA_H_
