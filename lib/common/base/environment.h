// Reads the process's environment variables.
#ifndef RINGLEADER_COMMON_BASE_ENVIRONMENT_H_
#define RINGLEADER_COMMON_BASE_ENVIRONMENT_H_

#include <cstdlib>
#include <string>

namespace ringleader {

// Returns the variable, or `fallback` if it is unset or empty.
inline std::string EnvironmentValue(const std::string& name, const std::string& fallback = "") {
  const char* const value = std::getenv(name.c_str());
  return value == nullptr || *value == 0 ? fallback : value;
}

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_BASE_ENVIRONMENT_H_
