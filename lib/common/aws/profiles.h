// AwsProfiles reads the profiles of AWS's files `credentials` and `config`. Immutable and
// thread-safe.
#ifndef RINGLEADER_COMMON_AWS_PROFILES_H_
#define RINGLEADER_COMMON_AWS_PROFILES_H_

#include <string>

#include "absl/status/statusor.h"
#include "common/base/ini_file.h"

namespace ringleader {

// Returns the profile that the variables with this prefix select, or else `fallback`.
std::string SelectedAwsProfile(const std::string& prefix, const std::string& fallback = "");

class AwsProfiles {
 public:
  // `prefix` replaces AWS_ in the names of the variables that select the files.
  explicit AwsProfiles(const std::string& prefix = "AWS_");

  // Returns the settings of both files, with names in lower case, or NOT_FOUND. The file
  // `credentials` has precedence, and the keys all come from one file.
  absl::StatusOr<IniSection> Read(const std::string& name) const;

 private:
  std::string credentials_file_;
  std::string config_file_;
};

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_PROFILES_H_
