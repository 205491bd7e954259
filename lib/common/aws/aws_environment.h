// AwsEnvironment is the configuration that AWS's SDKs take from variables and profiles
// (docs/operations/aws.md). Thread-safe.
#ifndef RINGLEADER_COMMON_AWS_AWS_ENVIRONMENT_H_
#define RINGLEADER_COMMON_AWS_AWS_ENVIRONMENT_H_

#include <string>

namespace ringleader {

struct AwsEnvironment {
  // Variables with this prefix have precedence over those that begin with AWS_.
  std::string prefix = "AWS_";
  bool uses_instance_role = false;

  // Returns `prefix` if its variables name an identity, and otherwise AWS_. The two are never
  // mixed.
  std::string IdentityPrefix() const;
  // Returns the variable PREFIX_NAME, or else AWS_NAME.
  std::string Variable(const std::string& name) const;
  // Returns the region for which calls of the endpoint are signed. `endpoint` may be empty.
  std::string Region(const std::string& endpoint) const;
  // Returns the file of further certificate authorities, or an empty text.
  std::string AuthorityFile() const;
};

// Returns the region in the URL of an endpoint of AWS, and an empty text for any other URL.
std::string RegionOfEndpoint(const std::string& url);
// Returns the public endpoint of a service, such as "sts".
std::string AwsEndpoint(const std::string& service, const std::string& region);

}  // namespace ringleader

#endif  // RINGLEADER_COMMON_AWS_AWS_ENVIRONMENT_H_
