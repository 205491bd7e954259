// Creates the tables and items that --tables and --seed name. It blocks.
#ifndef RINGLEADER_STANDALONE_FIRST_DATA_H_
#define RINGLEADER_STANDALONE_FIRST_DATA_H_

#include "absl/status/status.h"
#include "standalone/start_settings.h"

namespace ringleader::standalone {

absl::Status PrepareData(const StartSettings& settings);

}  // namespace ringleader::standalone

#endif  // RINGLEADER_STANDALONE_FIRST_DATA_H_
