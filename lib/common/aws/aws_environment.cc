#include "common/aws/aws_environment.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/aws/profiles.h"
#include "common/base/environment.h"
#include "common/http/url_prefixes.h"

namespace ringleader {
namespace {

// Regions have names such as eu-west-1 and us-gov-east-1.
bool IsAwsRegion(absl::string_view label) {
  const std::vector<absl::string_view> parts = absl::StrSplit(label, '-', absl::SkipEmpty());
  return parts.size() >= 3 && std::ranges::all_of(parts.front(), absl::ascii_isalpha) &&
         std::ranges::all_of(parts.back(), absl::ascii_isdigit);
}

// The profile comes after the variables that have selected it, and before the other variables.
std::string AwsSetting(const AwsEnvironment& environment, const std::vector<std::string>& variables,
                       const std::string& setting) {
  for (const std::string& prefix : {environment.prefix, std::string("AWS_")}) {
    for (const std::string& name : variables) {
      if (std::string value = EnvironmentValue(prefix + name); !value.empty()) return value;
    }
    if (prefix != "AWS_" && (prefix != environment.IdentityPrefix() ||
                             !EnvironmentValue(prefix + "ACCESS_KEY_ID").empty()))
      continue;
    const absl::StatusOr<IniSection> profile =
        AwsProfiles(prefix).Read(SelectedAwsProfile(prefix, "default"));
    if (profile.ok() && profile->contains(setting)) return profile->at(setting);
  }
  return "";
}

}  // namespace

std::string AwsEnvironment::IdentityPrefix() const {
  for (const char* name : {"ACCESS_KEY_ID", "SECRET_ACCESS_KEY", "PROFILE", "DEFAULT_PROFILE",
                           "SHARED_CREDENTIALS_FILE", "CONFIG_FILE", "WEB_IDENTITY_TOKEN_FILE"}) {
    if (!EnvironmentValue(prefix + name).empty()) return prefix;
  }
  return "AWS_";
}

std::string AwsEnvironment::Variable(const std::string& name) const {
  return EnvironmentValue(prefix + name, EnvironmentValue("AWS_" + name));
}

// An endpoint of AWS refuses signatures for any other region than its own.
std::string AwsEnvironment::Region(const std::string& endpoint) const {
  std::string region = RegionOfEndpoint(endpoint);
  if (region.empty()) region = AwsSetting(*this, {"REGION", "DEFAULT_REGION"}, "region");
  return region.empty() ? "us-east-1" : region;
}

std::string AwsEnvironment::AuthorityFile() const {
  const std::string file = AwsSetting(*this, {"CA_BUNDLE"}, "ca_bundle");
  return file.empty() ? EnvironmentValue("SSL_CERT_FILE") : file;
}

std::string RegionOfEndpoint(const std::string& url) {
  const std::string host = HostOfUrl(url);
  if (host == "s3.amazonaws.com" || host == "sts.amazonaws.com") return "us-east-1";
  const bool is_of_aws = host.ends_with(".amazonaws.com") || host.ends_with(".amazonaws.com.cn") ||
                         host.ends_with(".api.aws");
  // Load balancers and instances have such names too, and run their owners' servers.
  if (!is_of_aws || host.find(".elb.") != std::string::npos || host.starts_with("ec2-")) return "";
  std::string region;
  for (absl::string_view label : absl::StrSplit(host, '.')) {
    absl::ConsumePrefix(&label, "s3-");
    if (IsAwsRegion(label)) region = std::string(label);
  }
  return region;
}

std::string AwsEndpoint(const std::string& service, const std::string& region) {
  return absl::StrCat("https://", service, ".", region, ".amazonaws.com",
                      region.starts_with("cn-") ? ".cn" : "");
}

}  // namespace ringleader
