// Finds and reads .env files as the Serverless Framework does. Thread-safe.
#ifndef RINGLEADER_CTL_APPLY_DOTENV_H_
#define RINGLEADER_CTL_APPLY_DOTENV_H_

#include <string>
#include <vector>

#include "ctl/apply/template_file.h"

namespace ringleader::ctl {

// Returns the existing files that the framework reads for the service in `folder`. Of two values
// for one variable, that of the earlier file counts.
std::vector<std::string> DotenvFilesOf(const YAML::Node& service, const std::string& folder,
                                       const std::string& stage);

// Adds the variables that `variables` lacks, from the result of ReadTemplateText. Their references
// are not replaced yet.
void AddDotenv(absl::string_view text, TemplateParameters& variables);

// Replaces $NAME, ${NAME} and ${NAME:-DEFAULT} from the environment, or else from `variables`.
// Adds its cost to `work`, and fails beyond kTemplateWorkMax, as for a variable that needs itself.
absl::StatusOr<std::string> ExpandDotenv(std::string value, const TemplateParameters& variables,
                                         size_t& work);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_DOTENV_H_
