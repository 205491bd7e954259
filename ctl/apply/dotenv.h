// Reads a .env file as the Serverless Framework does. Thread-safe.
#ifndef RINGLEADER_CTL_APPLY_DOTENV_H_
#define RINGLEADER_CTL_APPLY_DOTENV_H_

#include "ctl/apply/template_file.h"

namespace ringleader::ctl {

// Adds the variables of the text that `variables` lacks. Their references are not replaced yet.
void AddDotenv(absl::string_view text, TemplateParameters& variables);

// Replaces $NAME, ${NAME} and ${NAME:-DEFAULT} from the environment, or else from `variables`.
// Adds its cost to `work`, and fails beyond kTemplateWorkMax, as for a variable that needs itself.
absl::StatusOr<std::string> ExpandDotenv(std::string value, const TemplateParameters& variables,
                                         size_t& work);

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_DOTENV_H_
