// TemplateValues evaluates the parts of a CloudFormation template that need no deployment:
// parameters, conditions, mappings and the functions on text. Not thread-safe.
#ifndef RINGLEADER_CTL_APPLY_TEMPLATE_VALUES_H_
#define RINGLEADER_CTL_APPLY_TEMPLATE_VALUES_H_

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "yaml-cpp/yaml.h"

namespace ringleader::ctl {

using TemplateParameters = std::map<std::string, std::string>;

// Parses JSON or YAML, in UTF-8 or UTF-16.
absl::StatusOr<YAML::Node> ParseTemplate(const std::string& text);
// Returns a null node unless `node` is a map with that member.
YAML::Node MemberOf(const YAML::Node& node, const std::string& name);

class TemplateValues {
 public:
  // `parameters` override the template's defaults.
  TemplateValues(const YAML::Node& root, TemplateParameters parameters)
      : root_(root), parameters_(std::move(parameters)) {}

  // Returns a copy without functions, and without the members whose value is AWS::NoValue.
  absl::StatusOr<YAML::Node> Resolve(const YAML::Node& node);
  // Returns an empty text for a null node.
  absl::StatusOr<std::string> Text(const YAML::Node& node);
  absl::StatusOr<bool> Condition(const std::string& name);

 private:
  absl::StatusOr<YAML::Node> Expand(const YAML::Node& node);
  absl::StatusOr<YAML::Node> Call(const std::string& function, const YAML::Node& argument);
  absl::StatusOr<YAML::Node> Combine(const std::string& function, const YAML::Node& list);
  absl::StatusOr<YAML::Node> Reference(const std::string& name);
  absl::StatusOr<YAML::Node> Substitute(const YAML::Node& argument);

  const YAML::Node root_;
  const TemplateParameters parameters_;
  // Aliases and conditions can refer to themselves, or multiply.
  int depth_ = 0;
  size_t work_ = 0;
};

}  // namespace ringleader::ctl

#endif  // RINGLEADER_CTL_APPLY_TEMPLATE_VALUES_H_
