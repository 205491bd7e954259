// The options that tell a coordinator where the keys of OpenID Connect issuers come from. An
// administrator of IAM can register any issuer, but only the operator decides which files and URLs
// a coordinator reads.
#ifndef RINGLEADER_ACCESS_OIDC_KEY_SOURCES_H_
#define RINGLEADER_ACCESS_OIDC_KEY_SOURCES_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/env/file_system.h"
#include "common/options/options.h"

namespace ringleader::oidc {

// Returns the key set of an issuer as JSON. It blocks for 20 seconds at most.
using KeySetLoader = std::function<absl::StatusOr<std::string>(const std::string& issuer)>;

struct KeySources {
  std::vector<std::string> key_files;  // ISSUER=PATH
  std::vector<std::string> url_prefixes;
  std::vector<std::string> key_urls;     // ISSUER=URL
  std::vector<std::string> token_files;  // ISSUER=PATH
  std::string authority_file;
  bool trusts_system = false;  // beside the authorities of the file

  void Define(OptionSet& options);
  // Checks the options and the files. Errors name the option. `files` outlives the loader.
  absl::StatusOr<KeySetLoader> Open(FileSystem& files) const;
};

}  // namespace ringleader::oidc

#endif  // RINGLEADER_ACCESS_OIDC_KEY_SOURCES_H_
