// Creates the tables and items that --tables and --seed name. It blocks.
#ifndef RINGLEADER_STANDALONE_FIRST_DATA_H_
#define RINGLEADER_STANDALONE_FIRST_DATA_H_

#include <string>

#include "absl/status/status.h"
#include "standalone/start_settings.h"

namespace ringleader::standalone {

// `directory` holds the data of the process.
absl::Status PrepareData(const StartSettings& settings, const std::string& directory);

}  // namespace ringleader::standalone

#endif  // RINGLEADER_STANDALONE_FIRST_DATA_H_
